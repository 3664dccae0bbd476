// Run short jobs under the npm package redis-lock.
const { now, sleep, workWhile } = require("./work");

const client = require("redis").createClient(process.env.REDIS_URL, { retry_strategy: () => 100 });
client.on("error", () => {});
// The package does not say when it asked for the lock, and a lease counts from then
let asked;
for (const command of ["set", "setnx", "getset"]) {
  const send = client[command].bind(client);
  client[command] = (...words) => ((asked = now()), send(...words));
}
const lock = require("redis-lock")(client);

(async () => {
  for (;;) {
    const release = await new Promise((resolve) => lock("job", 2000, resolve));
    await workWhile(() => now() < asked + 1200);
    await new Promise((resolve) => release(resolve));
    await sleep(200);
  }
})();
