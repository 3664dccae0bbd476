// Run a job under a mutex of redis-semaphore, then rest. Each operation carries a fencing token.
const Redis = require("ioredis");
const { Mutex } = require("redis-semaphore");
const { sleep, workWhile } = require("./work");

const client = new Redis(process.env.REDIS_URL, { commandTimeout: 500 });
client.on("error", () => {});
const options = { lockTimeout: 2000, refreshInterval: 500, retryInterval: 100, onLockLost() {} };

(async () => {
  for (;;) {
    const mutex = new Mutex(client, "job", options);
    if (await mutex.tryAcquire()) {
      const token = String(await client.incr("token"));
      let steps = 150;
      await workWhile(() => mutex.isAcquired && steps-- > 0, token);
      await mutex.release();
      await sleep(8000);
    }
  }
})();
