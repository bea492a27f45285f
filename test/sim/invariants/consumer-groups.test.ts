import { describe, expect, test } from "vitest";
import { encodeKey, encodeValue } from "../../../src/core/group/consumer/records.ts";
import { encodeGroupKey, encodeGroupValue } from "../../../src/core/group/offsets-topic/records.ts";
import { OFFSETS_TOPIC } from "../../../src/core/model/internal-topics.ts";
import { BatchBuilder } from "../../../src/core/record/records.ts";
import { crc32c } from "../../../src/simulation/world/sim-codecs.ts";
import {
  type Fixture,
  type Make,
  partitionState,
  play,
  TOPIC,
  TOPIC_ID,
} from "../../../tools/sim/invariants/fixture.ts";
import { memberEpochs } from "../../../tools/sim/invariants/groups/g10-member-epochs.ts";
import {
  consumerGroupLog,
  whatIsUnassigned,
} from "../../../tools/sim/invariants/groups/g14-consumer-group-log.ts";

// Each statement about consumer groups is broken once on purpose, and once almost.

const groupId = "billing";
const topicId = "BBBBBBBBBBBBBBBBBBBBBA";

interface LogRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
}
type Step = (fixture: Fixture) => Promise<void>;

/** Writes the records as one batch to the ISR, or to `brokers`, and then takes the steps. */
function run(
  make: Make,
  records: readonly LogRecord[],
  steps: readonly Step[],
  brokers = [1, 2, 3],
) {
  return play(make, async (fixture) => {
    await fixture.commit(
      { type: "feature-level", name: "metadata.version", level: 1 },
      { type: "topic", topicId, name: TOPIC },
      { type: "topic", topicId: TOPIC_ID, name: OFFSETS_TOPIC },
      { type: "partition", topicId: TOPIC_ID, partition: 0, ...partitionState() },
    );
    const builder = new BatchBuilder(2_000);
    for (const each of records) builder.append({ timestamp: 1, headers: [], ...each });
    const unsigned = { producerId: -1, producerEpoch: -1, baseSequence: -1 };
    const bytes = builder.seal({ codec: "none", crc32c, ...unsigned });
    for (const id of brokers) await fixture.stored(id, bytes);
    for (const step of steps) await step(fixture);
  });
}

function member(
  id: string,
  epoch: number,
  partitions: readonly number[],
  instanceId: string | null = null,
): LogRecord[] {
  const metadata = encodeValue("member", {
    instanceId,
    rackId: null,
    clientId: id,
    clientHost: "/",
    topics: [TOPIC],
    pattern: "",
    rebalanceTimeoutMs: 1,
    assignor: null,
    classic: undefined,
  });
  const assigned = new Map([[topicId, new Map(partitions.map((index) => [index, epoch]))]]);
  const current = {
    epoch,
    previousEpoch: 0,
    state: "stable",
    assigned,
    revoking: new Map(),
  } as const;
  return [
    { key: encodeKey("member", groupId, id), value: metadata },
    { key: encodeKey("current", groupId, id), value: encodeValue("current", current) },
  ];
}

const removed = (id: string): LogRecord => ({ key: encodeKey("member", groupId, id), value: null });

function epochs(epoch: number, target = epoch): LogRecord[] {
  return [
    { key: encodeKey("group", groupId), value: encodeValue("group", { epoch, metadataHash: 0 }) },
    {
      key: encodeKey("targetEpoch", groupId),
      value: encodeValue("targetEpoch", { epoch: target, timestampMs: 0 }),
    },
  ];
}

function answered(name: string, request: object, result: object): Step {
  return async (fixture) => {
    const call = { node: "broker-1", boot: 1, name, request: { groupId, ...request } };
    await fixture.emit(1, "onGroupCall", call as never);
    await fixture.emit(1, "onGroupAnswer", { ...call, call, result } as never);
  };
}

/** A member that owns `owned` in epoch `from` is told `assigned` and epoch `to`. */
function beat(memberId: string, [from, to]: [number, number], owned: number[], assigned: number[]) {
  return answered(
    "consumer-heartbeat",
    {
      memberId,
      memberEpoch: from,
      instanceId: null,
      ownedPartitions: [{ topicId, partitions: owned }],
    },
    { memberId, memberEpoch: to, assignment: [{ topicId, partitions: assigned }] },
  );
}

function commit(
  memberId: string,
  generationId: number,
  partition: number,
  groupInstanceId: string | null = null,
): Step {
  const request = { memberId, generationId, groupInstanceId };
  return answered("commit", request, { partitions: [{ topic: TOPIC, partition }] });
}

const aJoins = beat("a", [0, 2], [], [0]);
const bJoins = beat("b", [0, 3], [], [0]);
const moved = [...member("a", 2, [0]), ...member("a", 3, []), ...member("b", 3, [0])];

test("G10: two members that are told of one partition in one epoch", async () => {
  const told = (epoch: number) =>
    run(memberEpochs, moved, [aJoins, beat("b", [epoch, epoch], [0], [0])]);
  expect(await told(2)).toMatch(/^G10/);
  expect(await told(3)).toBeUndefined();
});

describe("G11", () => {
  test("an assignment that is not in the log, or not replicated", async () => {
    expect(await run(memberEpochs, member("a", 2, [1]), [aJoins])).toMatch(/^G11/);
    expect(await run(memberEpochs, moved, [aJoins], [1, 2])).toMatch(/^G11/);
    expect(await run(memberEpochs, moved, [aJoins])).toBeUndefined();
  });

  test("a partition whose owner has neither released it nor been removed", async () => {
    const releases = beat("a", [2, 3], [], []);
    const fenced = [...member("a", 2, [0]), removed("a"), ...member("b", 3, [0])];
    expect(await run(memberEpochs, moved, [aJoins, bJoins])).toMatch(/^G11/);
    expect(await run(memberEpochs, moved, [aJoins, releases, bJoins])).toBeUndefined();
    expect(await run(memberEpochs, fenced, [aJoins, bJoins])).toBeUndefined();
  });
});

test("G12: an epoch below the member's own, or below the group's for a new member", async () => {
  const told = (step: Step) => run(memberEpochs, moved, [aJoins, step]);
  expect(await told(beat("a", [2, 1], [], []))).toMatch(/^G12/);
  expect(await told(beat("b", [0, 1], [], []))).toMatch(/^G12/);
  expect(await told(beat("b", [0, 2], [], []))).toBeUndefined();
});

test("G13: a commit from before the assignment, or from a former owner", async () => {
  const grown = [...member("a", 2, [0]), ...member("a", 3, [0, 1])];
  const grows = [aJoins, beat("a", [2, 3], [0], [0, 1])];
  expect(await run(memberEpochs, grown, [...grows, commit("a", 2, 1)])).toMatch(/^G13/);
  expect(await run(memberEpochs, grown, [...grows, commit("a", 2, 0)])).toBeUndefined();
  const fenced = [...member("a", 2, [0]), removed("a"), ...member("b", 3, [0])];
  expect(await run(memberEpochs, fenced, [aJoins, bJoins, commit("a", 2, 0)])).toMatch(/^G13/);
});

test("G13: a restarted static member has owned what its predecessor owned", async () => {
  const after = (predecessor: string, partition: number) =>
    run(
      memberEpochs,
      [...member("a", 2, [0], predecessor), removed("a"), ...member("b", 3, [0, 1], "one")],
      [beat("b", [0, 3], [], [0, 1]), commit("b", 2, partition, "one")],
    );
  expect(await after("one", 0)).toBeUndefined();
  expect(await after("one", 1)).toMatch(/^G13/);
  expect(await after("two", 0)).toMatch(/^G13/);
});

test("G14: two owners, epochs out of order, and half a conversion", async () => {
  const logged = (...records: readonly LogRecord[][]) =>
    run(consumerGroupLog, records.flat(), [(fixture) => fixture.emit(1, "atEnd")]);
  const classic = {
    key: encodeGroupKey(groupId),
    value: encodeGroupValue({
      protocolType: "consumer",
      generation: 1,
      protocol: null,
      leader: null,
      stateTimestampMs: 1,
      completing: false,
      members: [],
    }),
  };
  expect(await logged(epochs(3), member("a", 2, [0]), member("b", 3, [0]))).toMatch(/^G14/);
  expect(await logged(epochs(3, 2), member("a", 3, [0]))).toMatch(/^G14/);
  expect(await logged(epochs(2, 3))).toMatch(/^G14/);
  expect(await logged([classic], epochs(2))).toMatch(/^G14/);
  expect(await logged(member("a", 2, [0]))).toMatch(/^G14/);
  expect(await logged(epochs(3), moved)).toBeUndefined();
});

test("G15: a partition without an owner, and a member that is behind", async () => {
  const lack = async (records: readonly LogRecord[]) => {
    let found: string | undefined = "not asked";
    const ask: Step = async ({ cluster }) => {
      found = whatIsUnassigned(cluster, groupId, [`${topicId}-0`]);
    };
    await run(consumerGroupLog, [...epochs(3), ...records], [ask]);
    return found;
  };
  expect(await lack(member("a", 3, []))).toMatch(/no owner/);
  expect(await lack(member("a", 2, [0]))).toMatch(/epoch 2 of 3/);
  expect(await lack(moved)).toBeUndefined();
});
