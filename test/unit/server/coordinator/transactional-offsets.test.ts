import { afterEach, expect, test } from "vitest";
import type { GroupError, OffsetCommit, OffsetFetch } from "../../../../src/core/group/calls.ts";
import { NONE } from "../../../../src/core/model/ids.ts";
import { isControl, isTransactional } from "../../../../src/core/record/batch.ts";
import type { WriteMarker } from "../../../../src/core/replica/transaction-messages.ts";
import {
  COMMITTED,
  GroupCluster,
  groupImage,
  OFFSETS_ID,
  TOPIC,
  TOPIC_ID,
  withTopicName,
} from "./group-cluster.ts";

let groups: GroupCluster;
/** The broker that coordinates. */
let id: number;

async function start(properties: Readonly<Record<string, string>> = {}): Promise<void> {
  groups = await GroupCluster.start(properties);
  id = 1;
}

afterEach(() => {
  for (const { memory } of groups.cluster.members) {
    expect(memory.fatals).toEqual([]);
    memory.dispose();
  }
});

const sleep = (ms: number) => groups.settle(groups.cluster.member(1).memory.ports.timers.sleep(ms));

/** `name` is that of the topic from now on. */
async function failOver(name = TOPIC): Promise<void> {
  id++;
  groups.publish(withTopicName(name, { leader: id, leaderEpoch: id, partitionEpoch: id }));
  await sleep(500);
}

function commitOf(offset: number, producerId?: number, producerEpoch = 0): OffsetCommit {
  return {
    groupId: "g",
    generationId: NONE,
    memberId: "",
    groupInstanceId: null,
    offsets: [
      { topic: TOPIC, partition: 0, offset, leaderEpoch: NONE, metadata: "", retentionMs: NONE },
    ],
    transaction:
      producerId === undefined
        ? undefined
        : { transactionalId: "t", producerId, producerEpoch, version: 1 },
  };
}

async function commit(request: OffsetCommit): Promise<string | undefined> {
  return (await groups.settle(groups.coordinatorOf(id).offsetCommit(request))).error?.code;
}

function send(
  producerId: number,
  commits: boolean,
  change: Partial<WriteMarker> = {},
): Promise<{ readonly error: GroupError | undefined }> {
  const leader = groups.leaderOf(id);
  return groups.coordinatorOf(id).writeMarker(leader, {
    topicId: OFFSETS_ID,
    partition: 0,
    leaderEpoch: leader.leaderEpoch,
    producerId,
    producerEpoch: 0,
    commit: commits,
    coordinatorEpoch: 0,
    transactionVersion: 1,
    ...change,
  });
}

async function end(...args: Parameters<typeof send>): Promise<string | undefined> {
  return (await groups.settle(send(...args))).error?.code;
}

async function fetch(change: Partial<OffsetFetch> = {}): Promise<number | string | undefined> {
  const request = { ...COMMITTED, requireStable: true, waitsUntilStable: true, ...change };
  const { error, partitions } = await groups.settle(groups.coordinatorOf(id).offsetFetch(request));
  return error?.code ?? partitions[0]?.error?.code ?? partitions[0]?.offset;
}

test.each([
  [true, 20],
  [false, 10],
])(
  "offsets are unstable until their marker, also after a failover (commit: %s)",
  async (commits, offset) => {
    await start();
    await commit(commitOf(10));
    expect(await commit(commitOf(20, 7))).toBeUndefined();
    for (let round = 0; round < 2; round++) {
      expect(await fetch({ requireStable: false })).toBe(10);
      expect(await fetch()).toBe("UNSTABLE_OFFSET_COMMIT");
      expect(await fetch({ partitions: null })).toBe("UNSTABLE_OFFSET_COMMIT");
      if (round === 0) await failOver();
    }
    expect(await end(7, commits)).toBeUndefined();
    expect(await fetch()).toBe(offset);
    await failOver();
    expect(await fetch()).toBe(offset);
  },
);

test.each([
  [true, 20],
  [false, 10],
])(
  "offsets follow a renamed topic, also those of an open transaction (commit: %s)",
  async (commits, offset) => {
    const partitions = [{ topic: "renamed", partition: 0 }];
    await start();
    await commit(commitOf(10));
    await commit(commitOf(20, 7));
    await failOver("renamed");
    expect(await fetch({ partitions, requireStable: false })).toBe(10);
    expect(await fetch({ partitions })).toBe("UNSTABLE_OFFSET_COMMIT");
    expect(await end(7, commits)).toBeUndefined();
    expect([await fetch({ partitions }), await fetch()]).toEqual([offset, NONE]);
    await failOver("renamed");
    expect([await fetch({ partitions }), await fetch()]).toEqual([offset, NONE]);
  },
);

test("the later record wins, whichever marker comes last", async () => {
  await start();
  await commit(commitOf(1, 7));
  await commit(commitOf(2));
  await end(7, true);
  expect(await fetch()).toBe(2);
  await commit(commitOf(3, 7));
  await commit(commitOf(4, 8));
  await end(8, true);
  await end(7, true);
  expect(await fetch()).toBe(4);
  await commit(commitOf(5, 7));
  await commit(commitOf(6, 8));
  await end(8, false);
  await end(7, true);
  expect(await fetch()).toBe(5);
  await failOver();
  expect(await fetch()).toBe(5);
});

test("a marker does not overtake offsets that wait to be written", async () => {
  await start({ "offsets.topic.compression.codec": "1" });
  await commit(commitOf(1, 7));
  const coordinator = groups.coordinatorOf(id);
  const calls = [commitOf(2), commitOf(3, 7)].map((one) => coordinator.offsetCommit(one));
  await groups.settle(Promise.all([...calls, send(7, true)]));
  const { log } = groups.leaderOf(id);
  const batches = await log.read(0, { maxBytes: 10_000, upTo: log.logEndOffset });
  const kinds = batches.map(({ header }) => [
    header.producerId,
    isTransactional(header),
    isControl(header),
  ]);
  expect(kinds).toEqual([
    [7, true, false],
    [NONE, false, false],
    [7, true, false],
    [7, true, true],
  ]);
  expect(await fetch()).toBe(3);
});

test("only a transaction's first offsets are verified, and a refusal writes nothing", async () => {
  await start();
  const asked: unknown[] = [];
  let error: GroupError | undefined = { code: "TRANSACTION_ABORTABLE", message: "not added" };
  groups.askPermission = async (question) => {
    asked.push(question);
    return { error, coordinatorEpoch: 0 };
  };
  expect(await commit(commitOf(1, 7))).toBe("TRANSACTION_ABORTABLE");
  error = { code: "NOT_COORDINATOR", message: "moved" };
  expect(await commit(commitOf(1, 7))).toBe("COORDINATOR_LOAD_IN_PROGRESS");
  expect(groups.leaderOf(id).log.logEndOffset).toBe(0);
  error = undefined;
  await commit(commitOf(1, 7));
  await commit(commitOf(2, 7));
  expect(asked).toHaveLength(3);
  expect(asked[2]).toMatchObject({ topicId: OFFSETS_ID, partition: 0, producerId: 7 });
});

test("a marker that arrives during the verification voids it", async () => {
  await start();
  let isAborted = false;
  groups.askPermission = async () => {
    if (isAborted)
      return { error: { code: "TRANSACTION_ABORTABLE", message: "" }, coordinatorEpoch: 0 };
    await send(7, false);
    isAborted = true;
    return { error: undefined, coordinatorEpoch: 0 };
  };
  expect(await commit(commitOf(1, 7))).toBe("TRANSACTION_ABORTABLE");
  expect(await fetch()).toBe(NONE);
});

test("older producers and coordinators are fenced, also after a failover", async () => {
  await start();
  const marker = { producerEpoch: 1, coordinatorEpoch: 5, transactionVersion: 2 } as const;
  await commit(commitOf(1, 7));
  await end(7, true, marker);
  await failOver();
  expect(await commit(commitOf(2, 7))).toBe("INVALID_PRODUCER_EPOCH");
  expect(await end(7, false)).toBe("INVALID_PRODUCER_EPOCH");
  expect(await end(7, true, { ...marker, coordinatorEpoch: 4 })).toBe(
    "TRANSACTION_COORDINATOR_FENCED",
  );
  expect(await commit(commitOf(2, 7, 1))).toBe("COORDINATOR_LOAD_IN_PROGRESS");
  // A repeated marker is harmless only while no transaction is open.
  expect(await end(7, true, marker)).toBeUndefined();
  groups.askPermission = async () => ({ error: undefined, coordinatorEpoch: 5 });
  expect(await commit(commitOf(2, 7, 1))).toBeUndefined();
  expect(await end(7, true, marker)).toBe("INVALID_PRODUCER_EPOCH");
  expect(await fetch({ requireStable: false })).toBe(1);
});

test("a member's generation is checked, but no member need be named or assigned", async () => {
  await start();
  const { memberId } = await groups.join(id);
  const { generationId } = await groups.join(id, { memberId });
  expect(await commit({ ...commitOf(1), memberId, generationId })).toBe("REBALANCE_IN_PROGRESS");
  expect(await commit({ ...commitOf(1, 7), memberId, generationId })).toBeUndefined();
  expect(await commit(commitOf(1, 7))).toBeUndefined();
  expect(await commit({ ...commitOf(1, 7), memberId, generationId: 0 })).toBe("ILLEGAL_GENERATION");
  expect(await commit({ ...commitOf(1, 7), memberId: "x", generationId })).toBe(
    "UNKNOWN_MEMBER_ID",
  );
});

test("an open transaction keeps an offset from expiring", async () => {
  await start({ "offsets.retention.minutes": "1", "offsets.retention.check.interval.ms": "10000" });
  await commit(commitOf(1));
  await commit(commitOf(2, 7));
  for (let step = 0; step < 2; step++) await sleep(40_000);
  expect(await fetch({ requireStable: false })).toBe(1);
  await end(7, false);
  await sleep(11_000);
  expect(await fetch()).toBe(NONE);
});

test.each(["group", "offsets", "topic"])(
  "a commit does not restore offsets after deleting the %s",
  async (what) => {
    await start();
    await commit(commitOf(1, 7));
    const coordinator = groups.coordinatorOf(id);
    if (what === "group") await groups.settle(coordinator.deleteGroups(["g"]));
    else if (what === "offsets") await groups.settle(coordinator.deleteOffsets(COMMITTED));
    else {
      const image = groupImage();
      const topics = new Map([...image.topics].filter(([topicId]) => topicId !== TOPIC_ID));
      groups.publish({
        ...image,
        topics,
        topicIds: new Map([...image.topicIds].filter(([name]) => name !== TOPIC)),
      });
    }
    expect(await end(7, true)).toBeUndefined();
    expect(await fetch()).toBe(NONE);
    await failOver();
    expect(await fetch()).toBe(NONE);
  },
);

test.each([
  [{ producerId: -1 }, "producer.id is -1; expected 0 or more"],
  [{ producerEpoch: 32_768 }, "producer.epoch is 32768; expected 0 to 32767"],
  [{ transactionalId: "" }, 'transactional.id is ""; expected at least 1 character'],
])("refuses the transaction %j", async (change, message) => {
  await start();
  const transaction = {
    transactionalId: "t",
    producerId: 7,
    producerEpoch: 0,
    version: 2,
    ...change,
  } as const;
  const result = await groups.coordinatorOf(id).offsetCommit({ ...commitOf(1), transaction });
  expect(result.error).toMatchObject({ code: "INVALID_REQUEST", message });
});

/** An image in which a transactional producer has caused `__transaction_state` to be created. */
function withTransactions(state: Parameters<typeof groupImage>[0] = {}) {
  const image = groupImage(state, { metadataVersion: 13 });
  return { ...image, topicIds: new Map([...image.topicIds, ["__transaction_state", "state-id"]]) };
}

test("stable fetches share their write, and need none in a cluster without transactions", async () => {
  await start();
  await commit(commitOf(10));
  const writtenBy = async (change: Partial<OffsetFetch>): Promise<number> => {
    const { log } = groups.leaderOf(id);
    const before = log.logEndOffset;
    const request = { ...COMMITTED, requireStable: true, waitsUntilStable: true, ...change };
    const calls = Array.from({ length: 500 }, () => groups.coordinatorOf(id).offsetFetch(request));
    const answers = await groups.settle(Promise.all(calls));
    expect(new Set(answers.map(({ partitions }) => partitions[0]?.offset))).toEqual(new Set([10]));
    return log.logEndOffset - before;
  };
  expect(await writtenBy({})).toBe(0);
  groups.publish(withTransactions());
  expect(await writtenBy({ requireStable: false })).toBe(0);
  expect(await writtenBy({})).toBeOneOf([1, 2]);
});

test("below min.insync.replicas only stable fetches are refused, with a retriable error", async () => {
  await start();
  await commit(commitOf(10));
  groups.publish(withTransactions({ isr: [1], partitionEpoch: 2 }));
  await sleep(10);
  expect(await fetch()).toBe("COORDINATOR_NOT_AVAILABLE");
  expect(await fetch({ requireStable: false })).toBe(10);
  groups.publish(withTransactions({ partitionEpoch: 3 }));
  await sleep(10);
  expect(await fetch()).toBe(10);
});
