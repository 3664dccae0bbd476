// Lead for as long as node-redlock extends the lock.
const Redlock = require("redlock");
const { now, sleep, workWhile } = require("./work");

const client = require("redis").createClient(process.env.REDIS_URL, { retry_strategy: () => 100 });
client.on("error", () => {});
// The constructor changed between the two releases
const isOld = require("redlock/package.json").version.startsWith("0.2");
const redlock = isOld ? new Redlock({}, client) : new Redlock([client], {});
const orNull = (call) => new Promise((resolve) => call((error, lock) => resolve(error ? null : lock)));

(async () => {
  for (;;) {
    let asked = now();
    let lock = await orNull((done) => redlock.lock("job", 2000, done));
    while (lock) {
      await workWhile(() => now() < asked + 700);
      asked = now();
      lock = await orNull((done) => lock.extend(2000, done));
    }
    await sleep(100);
  }
})();
