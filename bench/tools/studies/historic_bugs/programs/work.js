// What the JavaScript programs of this study share: the work of a leader, and a clean exit.
const channel = require("dgram").createSocket("udp4");
const [host, port] = process.env.ELECTION_BENCH_ACT.split(":");
process.on("SIGTERM", () => process.exit());

exports.now = () => Number(process.hrtime.bigint()) / 1e6;
exports.sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

// Report an operation to `try` every 20 ms, for as long as `leads()` holds.
exports.workWhile = async (leads, token = "") => {
  while (leads()) {
    channel.send(token, Number(port), host);
    await exports.sleep(20);
  }
};
