import { beforeEach, describe, expect, test } from "vitest";
import { readBatchHeader, writeBatchHeader } from "../../../../src/core/record/batch.ts";
import { ACKNOWLEDGE } from "../../../../src/core/share-partition/acknowledgements.ts";
import type { SimMeter } from "../../../../src/simulation/world/sim-meter.ts";
import { makeBatch } from "../../../support/storage.ts";
import { batchesOf } from "../../../support/transaction-batches.ts";
import { image, partition, TOPIC, TOPIC_ID } from "../replication/cluster-image.ts";
import { ShareFixture } from "./share-fixture.ts";

const { accept, reject, release, renew } = ACKNOWLEDGE;
const LONG = { maxWaitMs: 50_000 };

let share: ShareFixture;
let a: ReturnType<ShareFixture["member"]>;
let b: typeof a;

beforeEach(async () => {
  share = await ShareFixture.start();
  a = share.member("a");
  b = share.member("b");
});

function set(change: Partial<ShareFixture["settings"]>): void {
  share.settings = { ...share.settings, ...change };
}

function elect(leader: number): Promise<void> {
  return share.broker.publish(image([partition({ leader, leaderEpoch: 2, partitionEpoch: 2 })]));
}

test("a fetch for 0 bytes acquires nothing", async () => {
  await share.produce(2);
  expect(await a.fetch({ maxBytes: 0 })).toBe("");
  expect(await b.fetch({ maxBytes: 1 })).toBe("0-1#1");
});

test("a queue's series ends with its last partition, after a scrape has shown it", async () => {
  const meter = share.broker.ports.meter as SimMeter;
  const scrape = async () => {
    await share.settle(meter.collectAll());
    return meter.series('ottla_share_queue_exhausted_total{group="g"}');
  };
  set({ deliveryCountLimit: 1 });
  await share.produce(1);
  await a.fetch();
  expect([await scrape(), await scrape()]).toEqual([0, 0]);
  await a.acknowledge(0, 0, release);
  await share.run(65_000);
  expect([await scrape(), await scrape()]).toEqual([1, undefined]);
});

describe("a waiting fetch", () => {
  test("wakes at the high watermark, a release, a moving window and a closed connection", async () => {
    const first = a.start(LONG);
    await share.produce(110);
    expect(await share.settle(first)).toBe("0-99#1");
    for (const [act, expected] of [
      [() => a.send(0, 1, release), "0-1#2"],
      [() => a.send(2, 6, accept), "100-104#1"],
      [() => a.connection.close(), "7-99#2"],
    ] as const) {
      const waiting = b.start({ maxWaitMs: 1_000 });
      await share.run(100);
      act();
      expect(await share.settle(waiting)).toBe(expected);
    }
  });

  test("gets a record whose lock expired, but not one that was renewed", async () => {
    await share.produce(2);
    await a.fetch();
    await share.run(20_000);
    expect(await a.acknowledge(1, 1, renew)).toBe("");
    expect(await b.fetch(LONG)).toBe("0-0#2");
    expect(await a.acknowledge(0, 1, accept)).toBe("INVALID_RECORD_STATE");
    expect(await a.acknowledge(1, 1, accept)).toBe("");
  });

  test("acquires nothing once its connection has closed", async () => {
    const waiting = a.start(LONG);
    await share.run(100);
    a.connection.close();
    await share.produce(1);
    expect([await share.settle(waiting), await b.fetch()]).toEqual(["", "0-0#1"]);
  });

  test("is sent to the new leader", async () => {
    const waiting = a.start(LONG);
    await share.run(100);
    await elect(2);
    expect(await share.settle(waiting)).toBe("NOT_LEADER_OR_FOLLOWER");
  });
});

test("a stall uses up no lock", async () => {
  await share.produce(1);
  await a.fetch();
  share.stalledMs = 120_000;
  expect(await b.fetch({ maxWaitMs: 1_000 })).toBe("");
  expect(await a.acknowledge(0, 0, accept)).toBe("");
});

test("a stall counts towards a retry's delay", async () => {
  set({ retryBackoffMs: 125_000 });
  await share.produce(1);
  await a.fetch();
  await a.acknowledge(0, 0, release);
  share.stalledMs = 120_000;
  expect(await b.fetch({ maxWaitMs: 4_000 })).toBe("");
  expect(await b.fetch({ maxWaitMs: 2_000 })).toBe("0-0#2");
});

describe("the stored state", () => {
  test("takes acknowledgements that arrive during a write in one more write", async () => {
    await share.produce(10);
    await a.fetch();
    share.writesCount = 0;
    const sent = [0, 1, 2, 3, 4].map((offset) => a.send(offset, offset, accept));
    expect(await share.settle(Promise.all(sent))).toEqual(["", "", "", "", ""]);
    expect([share.writesCount, share.state.startOffset]).toEqual([2, 5]);
  });

  test("is written again after a timeout, and nothing is delivered until then", async () => {
    await share.produce(2);
    await a.fetch({ maxRecords: 1 });
    share.writeError = "COORDINATOR_NOT_AVAILABLE";
    expect(await a.acknowledge(0, 0, accept)).toBe("REQUEST_TIMED_OUT");
    expect(await a.fetch()).toBe("");
    share.writeError = undefined;
    expect(await a.fetch(LONG)).toBe("1-1#1");
    expect(share.state.startOffset).toBe(1);
  });

  test("has the first start offset before the first delivery", async () => {
    set({ autoOffsetReset: "latest" });
    await share.produce(3);
    share.writeError = "REQUEST_TIMED_OUT";
    await a.fetch();
    await share.produce(1);
    expect(await a.fetch()).toBe("");
    share.writeError = undefined;
    expect([await a.fetch(LONG), share.state.startOffset]).toEqual(["3-3#1", 3]);
  });

  test("does not start after recent jobs because an unconfirmed clock is ahead", async () => {
    set({ autoOffsetReset: 3_600_000 });
    await share.produce(3);
    const aheadMs = share.clock.wallMs() + 365 * 86_400_000;
    Object.assign(share.clock, { isUnconfirmed: true, wallMs: () => aheadMs });
    expect(await a.fetch()).toBe("0-2#1");
  });

  test("does not take the end from a leader whose high watermark is catching up", async () => {
    set({ autoOffsetReset: "latest" });
    share.broker.cluster.log(2).autoSync = false;
    await share.append(batchesOf("- -"));
    await elect(1);
    await a.fetch();
    expect(share.state.startOffset).toBe(-1);
    share.broker.cluster.log(2).sync();
    await a.fetch({ maxWaitMs: 2_000 });
    expect(share.state.startOffset).toBe(2);
  });

  test("gives a new leader the delivery counts, but no locks", async () => {
    await share.produce(3);
    await a.fetch();
    await a.acknowledge(0, 0, release);
    await a.acknowledge(1, 1, accept);
    await elect(1);
    expect(await a.acknowledge(2, 2, accept)).toBe("INVALID_RECORD_STATE");
    expect(await b.fetch()).toBe("0-0#2 2-2#1");
  });

  test("is read again for a new member after a reset", async () => {
    await share.produce(3);
    await a.fetch({ maxRecords: 2 });
    await a.acknowledge(0, 1, accept);
    share.state = { startOffset: 0, ranges: [] };
    share.stateEpoch++;
    expect(await b.fetch()).toBe("0-2#1");
  });
});

describe("the log", () => {
  test("read_committed skips aborted records and markers, and stops at an open transaction", async () => {
    set({ isolationLevel: "read_committed" });
    await share.append(batchesOf("1 2 a1 c2 - 3 -"));
    expect(await a.fetch()).toBe("1-1#1 4-4#1");
    await a.acknowledge(1, 1, accept);
    expect(share.state.startOffset).toBe(4);
  });

  test("read_uncommitted skips only markers", async () => {
    await share.append(batchesOf("1 a1 2"));
    expect(await a.fetch()).toBe("0-0#1 2-2#1");
  });

  test("only the records of a compacted batch are acquired", async () => {
    const { bytes, header } = makeBatch({ baseOffset: 0, recordsCount: 2 });
    writeBatchHeader(
      bytes,
      { ...header, lastOffsetDelta: 9_999 },
      share.broker.ports.codecs.crc32c,
    );
    await share.append([{ bytes, header: readBatchHeader(bytes) }]);
    await share.produce(1);
    expect(await a.fetch()).toBe("0-1#1 10000-10000#1");
  });
});

describe("a paused group", () => {
  test("gets no records until it is resumed, and can settle those it holds", async () => {
    await share.produce(2);
    await a.fetch();
    set({ isPaused: true });
    await a.acknowledge(0, 0, release);
    expect(await a.fetch()).toBe("");
    set({ isPaused: false });
    expect(await a.fetch()).toBe("0-0#2");
  });
});

describe("dead letters", () => {
  beforeEach(async () => {
    set({ deadLetterTopic: TOPIC, deliveryCountLimit: 2 });
    await share.produce(3);
    await a.fetch();
  });

  test("carry the record, its origin and the reason", async () => {
    await a.acknowledge(1, 1, reject, "no address");
    await a.acknowledge(0, 0, release);
    await a.fetch();
    await a.acknowledge(0, 0, release, "timeout");
    await share.run(100);
    const origin = { topic: TOPIC, partition: "0", group: "g", target: TOPIC };
    const exhausted = "delivery count limit reached: timeout";
    expect(share.letters).toEqual([
      { ...origin, value: "job 1", offset: "1", "delivery.count": "1", message: "no address" },
      { ...origin, value: "job 0", offset: "0", "delivery.count": "2", message: exhausted },
    ]);
    expect(share.state.startOffset).toBe(2);
  });

  test("are not written before the rejection is committed", async () => {
    share.writeError = "REQUEST_TIMED_OUT";
    await a.acknowledge(0, 0, reject);
    expect(share.letters).toEqual([]);
  });

  test("are written by the next leader", async () => {
    share.produceError = () => "NOT_ENOUGH_REPLICAS";
    await a.acknowledge(0, 2, reject, "bad");
    await elect(1);
    expect(share.state.ranges).toMatchObject([{ state: "archiving" }]);
    share.produceError = () => undefined;
    expect(await b.fetch()).toBe("");
    expect(share.letters.map(({ message }) => message)).toEqual(["bad", "bad", "bad"]);
    expect(share.state).toMatchObject({ startOffset: 3, ranges: [] });
  });

  test("wait for a missing topic", async () => {
    set({ deadLetterTopic: "missing" });
    await a.acknowledge(0, 2, reject);
    await share.run(5_000);
    expect(share.state.startOffset).toBe(0);
    set({ deadLetterTopic: TOPIC });
    await share.run(5_000);
    expect(share.letters).toHaveLength(3);
  });

  test("wait while the topic finds one too large, and lose no content", async () => {
    share.produceError = (batch) =>
      new TextDecoder().decode(batch).includes("job 1") ? "MESSAGE_TOO_LARGE" : undefined;
    await a.acknowledge(0, 2, reject);
    await share.run(200);
    expect(share.letters.map(({ value }) => value)).toEqual(["job 0"]);
    expect(share.state.startOffset).toBe(1);
    share.produceError = () => undefined;
    await share.run(5_000);
    expect(share.letters.map(({ value }) => value)).toEqual(["job 0", "job 1", "job 2"]);
  });
});

describe("a session", () => {
  test("refuses wrong epochs and invalid requests with Kafka's errors", async () => {
    const acknowledgements = [{ firstOffset: 0, lastOffset: 0, types: [accept] }];
    const partitions = [{ topicId: TOPIC_ID, partition: 0, acknowledgements }];
    expect(await a.acknowledge(0, 0, accept)).toBe("INVALID_SHARE_SESSION_EPOCH");
    expect(await a.fetch()).toBe("SHARE_SESSION_NOT_FOUND");
    expect(await a.fetch({ sessionEpoch: 0, partitions })).toBe("INVALID_REQUEST");
    expect(await a.fetch({ sessionEpoch: 0, groupId: "" })).toBe("INVALID_REQUEST");
    expect(await a.fetch({ sessionEpoch: 0, isRenewal: true })).toBe("INVALID_REQUEST");
    await b.fetch();
    expect(await b.acknowledge(0, 0, 9)).toBe("INVALID_REQUEST");
    const unknown = [
      { topicId: "other", partition: 0, acknowledgements: [] },
      { topicId: TOPIC_ID, partition: 7, acknowledgements: [] },
    ];
    expect(await b.fetch({ partitions: unknown })).toBe(
      "UNKNOWN_TOPIC_ID UNKNOWN_TOPIC_OR_PARTITION",
    );
    expect(await b.fetch({ sessionEpoch: 9 })).toBe("INVALID_SHARE_SESSION_EPOCH");
  });

  test("is limited in number", async () => {
    for (const id of ["1", "2", "3", "4"]) await share.member(id).fetch();
    expect(await a.fetch()).toBe("SHARE_SESSION_LIMIT_REACHED");
  });

  test("keeps its locks when it is opened again, and releases them at its last request", async () => {
    await share.produce(2);
    await a.fetch();
    const again = share.member("a");
    await again.fetch();
    a.connection.close();
    expect(await again.acknowledge(0, 0, accept)).toBe("");
    await again.fetch({ sessionEpoch: -1 });
    expect(await b.fetch()).toBe("1-1#2");
  });

  test("and its locks belong to one principal", async () => {
    await share.produce(1);
    await a.fetch();
    const other = share.member("a", "User:bob");
    await other.fetch();
    expect(await other.acknowledge(0, 0, accept)).toBe("INVALID_RECORD_STATE");
    expect(await a.acknowledge(0, 0, accept)).toBe("");
  });

  test("has its topics checked even if the request names none", async () => {
    await a.fetch();
    await share.produce(1);
    const checkTopic = () => ({ code: "TOPIC_AUTHORIZATION_FAILED", message: "" }) as const;
    expect(await a.fetch({ partitions: [], checkTopic })).toBe("TOPIC_AUTHORIZATION_FAILED");
    expect(await b.fetch()).toBe("0-0#1");
  });

  test("cannot renew if the group forbids it", async () => {
    set({ isRenewalEnabled: false });
    await share.produce(1);
    await a.fetch();
    expect(await a.acknowledge(0, 0, renew)).toBe("INVALID_RECORD_STATE");
  });
});
