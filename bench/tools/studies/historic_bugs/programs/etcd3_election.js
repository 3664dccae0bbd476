// Lead from the event "elected" of an etcd3 campaign until its "error".
const { Etcd3 } = require("etcd3");
const { sleep, workWhile } = require("./work");

const election = new Etcd3({ hosts: process.env.ETCD.split(",") }).election("job", 3);

(async () => {
  for (;;) {
    const campaign = election.campaign(String(Math.random()));
    let isOver = false;
    campaign.on("elected", () => workWhile(() => !isOver));
    await new Promise((resolve) => campaign.on("error", resolve));
    isOver = true;
    await sleep(1000);
  }
})();
