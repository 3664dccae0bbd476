// A worker in Node, with a lock in Redis and a clock of its own.
const net = require("net");
const { hostname, port, password } = new URL(process.env.REDIS_URL);
const me = `${require("os").hostname()}-${process.pid}`; // in a container the number is always 1
const TTL = 2000;
const MINE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('PEXPIRE', KEYS[1], ARGV[2]) end return 0";
let until = 0;

function ask(...words) {
  return new Promise((resolve) => {
    const client = net.connect(port, hostname, () => client.write(`AUTH ${password}\r\n`));
    client.once("data", () => {
      client.write(words.map((it) => `"${it}"`).join(" ") + "\r\n");
      client.on("data", (data) => resolve(String(data).trim()) || client.destroy());
    });
    client.on("error", () => resolve(""));
    client.on("close", () => resolve(""));
    client.setTimeout(500, () => resolve("") || client.destroy());
  });
}

function stop() {
  if (until && performance.now() > until) {
    until = 0;
    console.log("lost leadership");
  }
}

async function compete() {
  const began = performance.now();
  if (until) {
    if ((await ask("EVAL", MINE, 1, "leader", me, TTL)) === ":1") until = began + TTL;
  } else if ((await ask("SET", "leader", me, "NX", "PX", TTL)) === "+OK") {
    until = began + TTL;
    console.log("became leader");
  }
  setTimeout(compete, 100);
}

setInterval(stop, 10);
compete();
