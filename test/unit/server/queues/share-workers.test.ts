import { beforeEach, describe, expect, test } from "vitest";
import { ACKNOWLEDGE } from "../../../../src/core/share-partition/acknowledgements.ts";
import { OFFER_MS } from "../../../../src/core/share-partition/offers.ts";
import { UNHURRIED_MS } from "../../../../src/server/queues/share/share-partition.ts";
import { image, partition, TOPIC_ID } from "../replication/cluster-image.ts";
import { ShareFixture } from "./share-fixture.ts";

const WATCH = { isWatch: true, maxRecords: 1, maxWaitMs: 30_000 };

let share: ShareFixture;
const worker = (id: string) => share.member(id, "User:ann", true);

beforeEach(async () => {
  share = await ShareFixture.start();
});

test("one record wakes one watch, and another if the first member does not fetch", async () => {
  const told: number[] = [];
  const fetched: string[] = [];
  for (const member of ["a", "b", "c", "d"].map(worker)) {
    void member.start(WATCH).then(async (answer) => {
      if (told.push(share.broker.ports.clock.monotonicMs()) === 1) return;
      fetched.push(answer, await member.start({ maxWaitMs: 0 }));
    });
  }
  await share.run(2_000);
  await share.produce(1);
  await share.run(500);
  expect(fetched).toEqual(["1 ready", "0-0#1"]);
  expect(told[1]! - told[0]!).toBeGreaterThanOrEqual(OFFER_MS);
});

test("a watch is told when a pause ends", async () => {
  share.settings = { ...share.settings, isPaused: true };
  await share.produce(3);
  const watch = worker("a").start({ ...WATCH, maxRecords: 8 });
  await share.run(2_000);
  share.settings = { ...share.settings, isPaused: false };
  expect(await share.settle(watch)).toBe("3 ready");
});

test("a watch for no records waits for a leader change", async () => {
  const watch = worker("a").start({ ...WATCH, maxRecords: 0 });
  await share.produce(1);
  await share.run(100);
  await share.broker.publish(image([partition({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 })]));
  expect(await share.settle(watch)).toBe("NOT_LEADER_OR_FOLLOWER");
});

test("a worker may be blocked for the lock's duration from just before a renewal", async () => {
  await share.produce(2);
  const a = worker("a");
  await a.fetch();
  await share.run(1.25 * share.settings.lockDurationMs);
  expect(await a.acknowledge(0, 0, ACKNOWLEDGE.renew)).toBe("");
  expect(await worker("b").fetch({ maxWaitMs: 5_000 })).toBe("1-1#1");
});

test("a broker that stops without a successor stores its locks, and releases none", async () => {
  await share.produce(1);
  const a = worker("a");
  await a.fetch();
  await share.settle(share.service.handOver());
  a.connection.close();
  await share.run(100);
  expect(share.state).toMatchObject({
    lockingBrokerEpoch: undefined,
    ranges: [{ lock: { isStarted: false } }],
  });
});

test("only a worker starts records, and its id is short", async () => {
  const other = share.member("a");
  await other.fetch();
  expect(await other.acknowledge(0, 0, ACKNOWLEDGE.start)).toBe("INVALID_REQUEST");
  expect(await worker("x".repeat(129)).fetch()).toBe("INVALID_REQUEST");
});

test("a worker keeps its locks when the broker ends its stream", async () => {
  await share.produce(1);
  const [before, after] = [worker("a"), worker("a")];
  await before.fetch();
  before.connection.isEndedByBroker = true;
  before.connection.close();
  expect([await after.fetch(), await after.acknowledge(0, 0, ACKNOWLEDGE.accept)]).toEqual([
    "",
    "",
  ]);
});

test("watches between fetches take no partition's turn", async () => {
  await share.produce(2);
  const a = worker("a");
  const partitions = [0, 7].map((partition) => ({
    topicId: TOPIC_ID,
    partition,
    acknowledgements: [],
  }));
  await a.fetch(WATCH);
  const first = await a.fetch({ partitions, maxRecords: 1 });
  await a.fetch({ ...WATCH, maxRecords: 0 });
  const second = await a.fetch({ maxRecords: 1 });
  // A fetch reaches the missing partition only if it begins there.
  expect([first, second]).toEqual(["0-0#1", "1-1#1 UNKNOWN_TOPIC_OR_PARTITION"]);
});

test("a worker is told when it has taken the last ready record", async () => {
  await share.produce(2);
  const a = worker("a");
  const rankAfterFetch = async () => (await share.settle(a.result({ maxRecords: 1 }))).readyRank;
  expect([await rankAfterFetch(), await rankAfterFetch()]).toEqual([undefined, 1]);
});

describe("unhurried acknowledgements", () => {
  let a: ReturnType<typeof worker>;
  let writesBefore: number;

  beforeEach(async () => {
    await share.produce(4);
    a = worker("a");
    await a.fetch();
    await share.run(500);
    writesBefore = share.writesCount;
  });

  test("share one write, and are answered only when it is stored", async () => {
    const answers: Promise<number>[] = [];
    for (const offset of [0, 1, 2, 3]) {
      answers.push(a.acceptUnhurried(offset).then(() => share.state.startOffset));
      await share.run(UNHURRIED_MS / 5);
    }
    expect(await share.settle(Promise.all(answers))).toEqual([4, 4, 4, 4]);
    expect(share.writesCount - writesBefore).toBe(1);
  });

  test("do not delay an ordinary one", async () => {
    void a.acceptUnhurried(0);
    const startMs = share.clock.monotonicMs();
    expect(await a.acknowledge(1, 1, ACKNOWLEDGE.accept)).toBe("");
    expect(share.clock.monotonicMs() - startMs).toBeLessThan(UNHURRIED_MS);
    expect([share.state.startOffset, share.writesCount - writesBefore]).toEqual([2, 1]);
  });

  test("hold when their worker dies before the write", async () => {
    void a.acceptUnhurried(0);
    a.connection.close();
    expect(await worker("b").fetch()).toBe("1-3#1");
  });

  test("are stored by a broker that stops", async () => {
    const answer = a.acceptUnhurried(0);
    await share.settle(share.service.handOver());
    expect([await share.settle(answer), share.state.startOffset]).toEqual(["", 1]);
  });

  test("are written again after a failure", async () => {
    share.writeError = "COORDINATOR_NOT_AVAILABLE";
    const answer = a.acceptUnhurried(0);
    await share.run(100);
    share.writeError = undefined;
    expect([await share.settle(answer), share.state.startOffset]).toEqual(["", 1]);
  });
});
