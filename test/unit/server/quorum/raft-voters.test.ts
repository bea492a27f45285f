/** What becomes of the quorum when `controller.quorum.voters` names others than it did. */
import { expect, test } from "vitest";
import { type Host, RaftCluster } from "./raft-cluster.ts";

const idsOf = ({ driver }: Host): string =>
  driver
    .status()
    .voters.map(({ id }) => id)
    .join();

/** Until a broker that is to vote leads a quorum of exactly those that are to. */
async function untilVoters(cluster: RaftCluster): Promise<void> {
  const wanted = cluster.voterIds.join();
  await cluster.time.until(() => {
    const leader = cluster.leader();
    return leader !== undefined && cluster.voterIds.includes(leader.id) && idsOf(leader) === wanted;
  }, 20_000);
}

async function restart(cluster: RaftCluster, ids: readonly number[]): Promise<void> {
  for (const id of ids) cluster.crash(id);
  for (const id of ids) await cluster.start(id);
}

test("voters that the configuration names no more leave the quorum", async () => {
  const cluster = new RaftCluster([1, 2, 3, 4, 5]);
  await cluster.startAll();
  await cluster.say("a");
  cluster.voterIds = [1, 2, 3];
  await restart(cluster, [1, 2, 3, 4, 5]);
  await untilVoters(cluster);
  await cluster.say("b");
  await cluster.untilAllSaid(["a", "b"]);
  expect(cluster.host(4).driver.status().role).toBe("observer");
  // Two of three are a majority again.
  for (const id of [4, 5, 3]) cluster.crash(id);
  await cluster.say("c");
});

test("voters leave while brokers are restarted one by one", async () => {
  const cluster = new RaftCluster([1, 2, 3, 4, 5]);
  await cluster.startAll();
  cluster.voterIds = [1, 2, 3];
  const words: string[] = [];
  for (const id of [1, 2, 3, 4, 5]) {
    await restart(cluster, [id]);
    words.push(`after ${id}`);
    await cluster.say(`after ${id}`);
  }
  await untilVoters(cluster);
  await cluster.untilAllSaid(words);
});

test("a voter is replaced while brokers are restarted one by one, the new one last", async () => {
  const cluster = new RaftCluster([1, 2, 3]);
  await cluster.startAll();
  for (const id of [4, 5]) await cluster.start(id);
  cluster.voterIds = [1, 2, 5];
  const words: string[] = [];
  for (const id of [1, 2, 3, 4, 5]) {
    await restart(cluster, [id]);
    words.push(`after ${id}`);
    await cluster.say(`after ${id}`);
    await cluster.untilAllSaid(words);
  }
  await untilVoters(cluster);
  cluster.crash(3);
  await cluster.say("without 3");
});

test("a quorum moves to other brokers, all but one at once", async () => {
  const cluster = new RaftCluster([1, 2, 3]);
  await cluster.startAll();
  for (const id of [4, 5]) await cluster.start(id);
  await cluster.say("a");
  await cluster.untilAllSaid(["a"]);
  cluster.voterIds = [3, 4, 5];
  await restart(cluster, [1, 2, 3, 4, 5]);
  await untilVoters(cluster);
  await cluster.say("b");
  await cluster.untilAllSaid(["a", "b"]);
  const events = [1, 2, 3, 4, 5].flatMap((id) => cluster.host(id).machine.events);
  expect(events.filter((event) => event.startsWith("replaced"))).toEqual([]);
  for (const id of [1, 2]) cluster.crash(id);
  await cluster.say("c");
  await cluster.untilAllSaid(["a", "b", "c"]);
});

test("who votes no more still brings what it alone holds of the committed log", async () => {
  const cluster = new RaftCluster([1, 2, 3, 4, 5]);
  await cluster.startAll();
  await cluster.say("a");
  await cluster.untilAllSaid(["a"]);
  for (const id of [2, 3]) cluster.crash(id);
  await cluster.say("b");
  await cluster.untilAllSaid(["a", "b"]);
  for (const id of [1, 4, 5]) cluster.crash(id);
  cluster.voterIds = [1, 2, 3];
  for (const id of [2, 3, 4, 5]) await cluster.start(id);
  await cluster.time.until(() => [2, 3].includes(cluster.leader()?.id ?? 0), 10_000);
  await cluster.say("c");
  await cluster.untilAllSaid(["a", "b", "c"]);
});

test("whoever leads by a configuration that names too few takes nobody's vote", async () => {
  const cluster = new RaftCluster([1, 2, 3]);
  await cluster.startAll();
  await cluster.say("a");
  cluster.voterIds = [1];
  await restart(cluster, [1]);
  await cluster.untilAllSaid(["a"]);
  await cluster.time.until(() => {
    const leader = cluster.leader();
    if (leader !== undefined && leader.id !== 1) leader.driver.transferLeadership();
    return leader?.id === 1;
  }, 20_000);
  await cluster.time.pass(5_000);
  expect(idsOf(cluster.host(1))).toBe("1,2,3");
  // Nor while one of them restarts; who stays away is let go.
  cluster.crash(3);
  await cluster.time.pass(60_000);
  expect(cluster.leader()?.id).toBe(1);
  expect(idsOf(cluster.host(1))).toBe("1,2,3");
  await cluster.time.until(() => idsOf(cluster.host(1)) === "1,2", 300_000);
});

test("no voter leaves that a majority still needs", async () => {
  const cluster = new RaftCluster([1, 2, 3, 4, 5]);
  await cluster.startAll();
  await cluster.say("a");
  await cluster.untilAllSaid(["a"]);
  for (const id of [1, 2, 3, 4, 5]) cluster.crash(id);
  cluster.voterIds = [1, 2, 3];
  for (const id of [1, 4, 5]) await cluster.start(id);
  await cluster.time.until(() => cluster.leader()?.id === 1, 10_000);
  await cluster.time.pass(5_000);
  await cluster.say("b");
  expect(idsOf(cluster.host(1))).toBe("1,2,3,4,5");
  await cluster.start(2);
  await untilVoters(cluster);
});
