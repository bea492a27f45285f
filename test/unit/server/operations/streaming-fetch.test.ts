import { beforeEach, describe, expect, test } from "vitest";
import { compareText } from "../../../../src/core/base/text.ts";
import { OttlaError } from "../../../../src/core/model/errors.ts";
import { AnswerMemory } from "../../../../src/server/operations/answer-memory.ts";
import type {
  PartitionStreamStart,
  StreamedPartition,
} from "../../../../src/server/operations/fetch/fetch-api.ts";
import type { StreamingFetch } from "../../../../src/server/operations/fetch/streaming-fetch.ts";
import { BrokerFixture } from "../broker/broker-fixture.ts";
import { image, partition, TOPIC, TOPIC_ID } from "../replication/cluster-image.ts";

let fixture: BrokerFixture;
let fetched: StreamedPartition[];
let fetch: StreamingFetch;

beforeEach(async () => {
  fixture = await BrokerFixture.start(image([partition(), partition()]));
  fetched = [];
  fetch = fixture.openFetch((responses) => {
    fetched.push(...responses);
  });
});

function start(handle: number, change: Partial<PartitionStreamStart> = {}): PartitionStreamStart {
  return {
    handle,
    topic: TOPIC,
    partition: 0,
    offset: 0,
    currentLeaderEpoch: -1,
    maxBytes: 1024 * 1024,
    ...change,
  };
}

function offsets(handle: number): number[] {
  return fetched
    .filter((one) => one.handle === handle)
    .flatMap(({ batches }) => batches.map(({ header }) => header.baseOffset));
}

function errors(): string[] {
  return fetched.flatMap(({ handle, error }) =>
    error === undefined ? [] : [`${handle} ${error.code}`],
  );
}

describe("an open fetch", () => {
  test("sends what is committed, and the rest once it is", async () => {
    await fixture.produce(fixture.batch("a"));
    fetch.start(start(1));
    fetch.credit(1_000_000);
    await fixture.cluster.until(() => offsets(1).length === 1);
    fixture.cluster.log(2).autoSync = false;
    fixture.cluster.append(1, "b");
    await fixture.cluster.run(100);
    expect(offsets(1)).toEqual([0]);
    fixture.cluster.log(2).sync();
    await fixture.cluster.until(() => offsets(1).length === 2);
    expect(fetched.at(-1)?.highWatermark).toBe(2);
  });

  test("tells the high watermark at once, though there is nothing to send", async () => {
    fetch.start(start(1));
    fetch.credit(1);
    await fixture.cluster.until(() => fetched.length === 1);
    expect(fetched[0]).toMatchObject({
      handle: 1,
      error: undefined,
      highWatermark: 0,
      batches: [],
    });
    await fixture.cluster.run(1_000);
    expect(fetched).toHaveLength(1);
  });

  test("keeps within its credit", async () => {
    for (let index = 0; index < 20; index++)
      await fixture.produce(fixture.batch("x".repeat(10_000)));
    fetch.start(start(1, { maxBytes: 15_000 }));
    fetch.credit(25_000);
    await fixture.cluster.run(100);
    expect(offsets(1)).toHaveLength(3);
    fetch.credit(1_000_000);
    await fixture.cluster.until(() => offsets(1).length === 20);
    expect(offsets(1)).toEqual(Array.from({ length: 20 }, (_, index) => index));
  });

  test("keeps a partition within its limit, and serves the others", async () => {
    for (let index = 0; index < 10; index++) {
      await fixture.produce(fixture.batch("x".repeat(10_000)));
      await fixture.produce(fixture.batch("x".repeat(10_000)), { partition: 1 });
    }
    fetch.start(start(1));
    fetch.limit(1, 25_000);
    fetch.start(start(2, { partition: 1 }));
    fetch.credit(1_000_000);
    await fixture.cluster.run(100);
    expect([offsets(1).length, offsets(2).length]).toEqual([3, 10]);
    // The third batch has passed this limit too.
    fetch.limit(1, 30_000);
    await fixture.cluster.run(100);
    expect(offsets(1)).toHaveLength(3);
    fetch.limit(1, 1_000_000);
    await fixture.cluster.until(() => offsets(1).length === 10);
    expect(offsets(1)).toEqual(offsets(2));
  });

  test("waits for its sink before it sends on, and partitions take turns", async () => {
    for (let index = 0; index < 10; index++) {
      await fixture.produce(fixture.batch("x".repeat(200_000)));
      await fixture.produce(fixture.batch("x".repeat(200_000)), { partition: 1 });
    }
    let open: () => void = () => undefined;
    const slow = fixture.openFetch((responses) => {
      fetched.push(...responses);
      return new Promise((resolve) => {
        open = resolve;
      });
    });
    slow.start(start(1));
    slow.start(start(2, { partition: 1 }));
    slow.credit(100_000_000);
    await fixture.cluster.run(100);
    const before = fetched.length;
    expect(before).toBeGreaterThan(0);
    await fixture.cluster.run(1_000);
    expect(fetched).toHaveLength(before);
    expect(new Set(fetched.map(({ handle }) => handle))).toEqual(new Set([1, 2]));
    while (offsets(1).length + offsets(2).length < 20) {
      open();
      await fixture.cluster.run(10);
    }
    expect(offsets(1)).toEqual(Array.from({ length: 10 }, (_, index) => index));
  });

  test("sends its client on if the log is closed while it reads from disk", async () => {
    await fixture.produce(fixture.batch("a"));
    const log = fixture.cluster.log(1);
    log.cold = true;
    log.seek = () => Promise.reject(new OttlaError("CLOSED", "the log was closed"));
    fetch.start(start(1));
    fetch.credit(1_000_000);
    await fixture.cluster.until(() => fetched.length > 0);
    expect(fetched).toMatchObject([{ handle: 1, error: { code: "NOT_LEADER_OR_FOLLOWER" } }]);
  });

  test("reads from disk too, and drops what was stopped meanwhile", async () => {
    for (let index = 0; index < 5; index++) await fixture.produce(fixture.batch("a"));
    fixture.cluster.log(1).cold = true;
    fetch.start(start(1));
    fetch.credit(1_000_000);
    await fixture.cluster.until(() => offsets(1).length === 5);
    fetch.start(start(2));
    await fixture.cluster.until(() => offsets(2).length > 0);
    fetch.stop(1);
    fetch.stop(2);
    const before = fetched.length;
    await fixture.produce(fixture.batch("b"));
    await fixture.cluster.run(100);
    expect(fetched).toHaveLength(before);
  });
});

describe("credit", () => {
  test("comes back for what was read ahead and dropped, because its handle was stopped", async () => {
    // A response is about a megabyte: two of these, and two more are read ahead.
    for (let index = 0; index < 4; index++)
      await fixture.produce(fixture.batch("x".repeat(600_000)));
    let release: () => void = () => undefined;
    const taken = new Promise<void>((resolve) => {
      release = resolve;
    });
    const slow = fixture.openFetch((responses) => {
      fetched.push(...responses);
      return taken;
    });
    slow.start(start(1));
    slow.credit(2_000_000);
    await fixture.cluster.until(() => offsets(1).length === 2);
    slow.stop(1);
    slow.start(start(2, { offset: 3 }));
    release();
    await fixture.cluster.until(() => offsets(2).length === 1);
    expect(offsets(1)).toEqual([0, 1]);
  });
});

describe("memory that is shared", () => {
  const LIMIT_BYTES = 400_000;

  async function unread(cold: boolean): Promise<void> {
    for (let index = 0; index < 40; index++)
      await fixture.produce(fixture.batch("x".repeat(10_000)));
    fixture.cluster.log(1).cold = cold;
    let unreadBytes = 0;
    const readers = () => [{ unreadBytes, unreadSinceMs: 0, evict: () => {} }];
    const memory = new AnswerMemory(fixture.ports.clock, readers, LIMIT_BYTES);
    const sizes: number[] = [];
    const deaf = Array.from({ length: 20 }, () =>
      fixture.openFetch((responses) => {
        const batches = responses.flatMap((one) => one.batches);
        sizes.push(batches.length);
        for (const { bytes } of batches) unreadBytes += bytes.length;
        return new Promise(() => undefined);
      }, memory),
    );
    for (const session of deaf) {
      session.start(start(1));
      session.credit(100_000_000);
    }
    await fixture.cluster.run(200);
    // The first take much, the last one batch each; all have as much again read ahead, at most.
    expect(sizes).toHaveLength(20);
    expect(sizes[0]).toBeGreaterThan(5);
    expect(sizes.at(-1)).toBe(1);
    expect(unreadBytes).toBeLessThan(LIMIT_BYTES + 20 * 11_000);
    expect(memory.freeBytes()).toBe(1);
    // Who reads gets all, if in smaller pieces.
    const reading = fixture.openFetch((responses) => {
      fetched.push(...responses);
    }, memory);
    reading.start(start(2));
    reading.credit(100_000_000);
    await fixture.cluster.until(() => offsets(2).length === 40);
    reading.close();
    for (const session of deaf) session.close();
    unreadBytes = 0;
    await fixture.cluster.run(100);
    expect(memory.freeBytes()).toBe(LIMIT_BYTES / 4);
  }

  test("is not taken by those who do not read, and comes back", () => unread(false));

  test("so is what is read from disk", () => unread(true));

  test("comes back from a read that ends after its session, and from a handle that stops", async () => {
    await fixture.produce(fixture.batch("a"));
    const log = fixture.cluster.log(1);
    log.cold = true;
    log.seek = () => fixture.ports.timers.sleep(100);
    const memory = new AnswerMemory(fixture.ports.clock, () => [], LIMIT_BYTES);
    const [closed, stopped] = [0, 1].map(() => fixture.openFetch(() => undefined, memory));
    for (const session of [closed, stopped]) {
      session?.start(start(1));
      session?.credit(1_000_000);
    }
    await fixture.cluster.run(50);
    expect(memory.freeBytes()).toBeLessThan(LIMIT_BYTES / 4);
    closed?.close();
    stopped?.stop(1);
    await fixture.cluster.run(200);
    expect(memory.freeBytes()).toBe(LIMIT_BYTES / 4);
  });
});

describe("a fetch that cannot be served", () => {
  test("out of range", async () => {
    await fixture.produce(fixture.batch("a"));
    fetch.start(start(1, { offset: 2 }));
    fetch.credit(1);
    await fixture.cluster.until(() => fetched.length === 1);
    expect(errors()).toEqual(["1 OFFSET_OUT_OF_RANGE"]);
  });

  test("beyond the end of a leader in doubt: gets nothing that comes meanwhile, others do", async () => {
    let pass: (passed: boolean) => void = () => undefined;
    fixture.passed = new Promise((resolve) => {
      pass = resolve;
    });
    fetch.start(start(1, { offset: 1 }));
    fetch.start(start(2));
    fetch.credit(1_000_000);
    await fixture.cluster.run(10);
    await fixture.produce(fixture.batch("a"));
    await fixture.produce(fixture.batch("b"));
    await fixture.cluster.until(() => offsets(2).length === 2);
    pass(false);
    await fixture.cluster.until(() => errors().length > 0);
    expect([errors(), offsets(1)]).toEqual([["1 NOT_LEADER_OR_FOLLOWER"], []]);
  });

  test("unknown names, other leader epochs", async () => {
    fetch.start(start(1, { topic: "nothing" }));
    fetch.start(start(2, { partition: 9 }));
    fetch.start(start(3, { currentLeaderEpoch: 0 }));
    fetch.start(start(4, { currentLeaderEpoch: 2 }));
    await fixture.cluster.until(() => fetched.length === 4);
    // Only the old epoch is refused without a look at the newest metadata.
    expect(errors()).toEqual([
      "3 FENCED_LEADER_EPOCH",
      "1 UNKNOWN_TOPIC_OR_PARTITION",
      "2 UNKNOWN_TOPIC_OR_PARTITION",
      "4 UNKNOWN_LEADER_EPOCH",
    ]);
  });

  test("of a history that the log does not have", async () => {
    await fixture.produce(fixture.batch("a"));
    await fixture.publish(image([partition({ leaderEpoch: 4, partitionEpoch: 2 }), partition()]));
    await fixture.produce(fixture.batch("b"));
    await fixture.produce(fixture.batch("c"));
    // Epoch 1 wrote offset 0, epoch 4 what follows.
    fetch.start(start(1, { offset: 1, lastFetchedEpoch: 1 }));
    fetch.start(start(2, { offset: 3, lastFetchedEpoch: 4 }));
    fetch.start(start(3, { offset: 2, lastFetchedEpoch: 1 }));
    fetch.start(start(4, { offset: 2, lastFetchedEpoch: 3 }));
    fetch.start(start(5, { offset: 9, lastFetchedEpoch: 4 }));
    fetch.start(start(6, { offset: 2, lastFetchedEpoch: -1 }));
    fetch.credit(1_000_000);
    await fixture.cluster.until(() => new Set(fetched.map(({ handle }) => handle)).size === 6);
    expect(new Set(errors())).toEqual(
      new Set(["3 OFFSET_OUT_OF_RANGE", "4 OFFSET_OUT_OF_RANGE", "5 OFFSET_OUT_OF_RANGE"]),
    );
    const divergedAt = new Map(fetched.map((one) => [one.handle, one.divergedAt]));
    expect([3, 4, 5].map((handle) => divergedAt.get(handle))).toEqual([1, 1, 3]);
    expect([offsets(1), offsets(2), offsets(6)]).toEqual([[1, 2], [], [2]]);
  });

  test("of a successor that the leader has not heard of", async () => {
    await fixture.produce(fixture.batch("a"));
    fetch.start(start(1, { offset: 3, lastFetchedEpoch: 2 }));
    await fixture.cluster.until(() => fetched.length === 1);
    expect([errors(), fetched[0]?.divergedAt]).toEqual([["1 UNKNOWN_LEADER_EPOCH"], undefined]);
  });

  test("ends with the new leader's name when the leader moves, also without credit", async () => {
    fetch.start(start(1));
    await fixture.cluster.run(20);
    await fixture.publish(
      image([partition({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 }), partition()]),
    );
    expect(errors()).toEqual(["1 NOT_LEADER_OR_FOLLOWER"]);
    expect(fetched.at(-1)?.leader).toEqual({ brokerId: 2, leaderEpoch: 2 });
  });

  test("goes on where the same broker leads in a new epoch", async () => {
    await fixture.produce(fixture.batch("a"));
    fetch.start(start(1));
    fetch.credit(1_000_000);
    await fixture.cluster.until(() => offsets(1).length === 1);
    await fixture.publish(image([partition({ leaderEpoch: 2, partitionEpoch: 2 }), partition()]));
    await fixture.produce(fixture.batch("b"));
    await fixture.cluster.until(() => offsets(1).length === 2);
    expect(errors()).toEqual([]);
  });

  test("goes on in no other topic of the same name", async () => {
    await fixture.produce(fixture.batch("a"));
    fetch.start(start(1, { topicId: TOPIC_ID, offset: 1 }));
    fetch.start(start(2, { topicId: "another" }));
    fetch.start(start(3, { offset: 1 }));
    fetch.credit(1_000_000);
    await fixture.cluster.until(() => fetched.length === 3);
    expect(errors()).toEqual(["2 UNKNOWN_TOPIC_ID"]);
    const anew = { id: "another", name: TOPIC, partitions: [partition(), partition()] };
    const topics = new Map([[anew.id, anew]]);
    await fixture.publish(image([], { topics, topicIds: new Map([[TOPIC, anew.id]]) }));
    await fixture.cluster.until(() => errors().length === 3);
    expect(errors().slice(1).sort(compareText)).toEqual([
      "1 UNKNOWN_TOPIC_ID",
      "3 UNKNOWN_TOPIC_ID",
    ]);
  });

  test("ends with the topic", async () => {
    fetch.start(start(1));
    await fixture.cluster.run(20);
    await fixture.publish(image([], { topics: new Map(), topicIds: new Map() }));
    expect(errors()).toEqual(["1 UNKNOWN_TOPIC_OR_PARTITION"]);
  });

  test("a sink that breaks closes the session", async () => {
    const broken = fixture.openFetch(() => Promise.reject(new Error("the client left")));
    broken.start(start(1));
    broken.credit(1_000_000);
    await fixture.cluster.run(100);
    await fixture.produce(fixture.batch("a"));
    expect(fixture.cluster.member(1).memory.fatals).toEqual([]);
  });
});
