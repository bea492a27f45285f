/** A dead voter's broker is decommissioned under load, against an ordinary failover of the controller. */
import { setTimeout as sleep } from "node:timers/promises";
import { Admin, Producer } from "../../src/client/index.ts";
import { startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import type { Figure } from "../report.ts";

const PERIOD_MS = 5;
const SETTLE_MS = 3_000;

export async function replaceVoter(runs: number): Promise<Figure[]> {
  const results: Result[] = [];
  for (let run = 0; run < runs; run++) results.push(await measure());
  const of = (name: string, unit: string, pick: (result: Result) => number): Figure => ({
    name,
    unit,
    values: results.map(pick),
  });
  return [
    of("failed writes during a replacement", "writes", (each) => each.failedCount),
    of("restarts of other nodes", "restarts", (each) => each.restartsCount),
    of(
      "longest time without a controller, kill -9 of the controller",
      "ms",
      (each) => each.failoverMs,
    ),
    of("the same, replacing that voter", "ms", (each) => each.replacementMs),
    of("the same, moving the running controller's vote", "ms", (each) => each.handoverMs),
    of("replacing against the failover", "x", (each) => each.replacementMs / each.failoverMs),
  ];
}

type Result = Awaited<ReturnType<typeof measure>>;

async function measure() {
  await using cluster = await startCluster({ brokers: 5, voters: 3 });
  const { bootstrapServers } = cluster;
  await using admin = new Admin({ bootstrapServers });
  await admin.createTopics([{ name: "load", partitions: 10, replicationFactor: 3 }]);
  await using producer = new Producer({ bootstrapServers });
  const sends: Promise<boolean>[] = [];
  const load = setInterval(() => {
    const record = { topic: "load", partition: sends.length % 10, value: new Uint8Array(1_000) };
    sends.push(producer.send(record).then(Boolean, () => false));
  }, PERIOD_MS);
  try {
    await sleep(SETTLE_MS);
    const before = await admin.describeCluster();
    const dead = before.controllerId;
    const failoverMs = await longestGapMs(admin, () => cluster.killBroker(dead));
    const replacementMs = await longestGapMs(admin, async () => {
      await admin.executeReassignment(await admin.planDecommission(dead));
      await eventually("the job has completed", async () => {
        return (await admin.describeReassignment())?.state === "completed";
      });
    });
    const { brokers, controllerId, quorum } = await admin.describeCluster();
    if (quorum?.voters.some(({ id }) => id === dead) !== false)
      throw new Error("no voter was replaced");
    const others = brokers.map(({ id }) => id).filter((id) => id !== controllerId);
    const handoverMs = await longestGapMs(admin, () => admin.changeVoters(others));
    clearInterval(load);
    const epochs = before.brokers.map(({ brokerEpoch }) => brokerEpoch);
    const after = (await admin.describeCluster()).brokers;
    return {
      failedCount: (await Promise.all(sends)).filter((isDone) => !isDone).length,
      restartsCount: after.filter(({ brokerEpoch }) => !epochs.includes(brokerEpoch)).length,
      failoverMs,
      replacementMs,
      handoverMs,
    };
  } finally {
    clearInterval(load);
  }
}

/** The longest time between two answers of an active controller, during the action and after it. */
async function longestGapMs(admin: Admin, act: () => Promise<unknown>): Promise<number> {
  let isOver = false;
  let [lastMs, longestMs] = [performance.now(), 0];
  const asking = (async () => {
    for (; !isOver; await sleep(PERIOD_MS)) {
      if ((await admin.describeCluster()).quorum === null) continue;
      longestMs = Math.max(longestMs, performance.now() - lastMs);
      lastMs = performance.now();
    }
  })();
  await act()
    .then(() => sleep(SETTLE_MS))
    .finally(() => {
      isOver = true;
    });
  await asking;
  return longestMs;
}
