import { expect, test } from "vitest";
import { encodeAssignment } from "../../../src/core/group/classic/consumer-protocol.ts";
import {
  encodeGroupKey,
  encodeGroupValue,
  encodeOffsetKey,
} from "../../../src/core/group/offsets-topic/records.ts";
import { OFFSETS_TOPIC } from "../../../src/core/model/internal-topics.ts";
import { BatchBuilder } from "../../../src/core/record/records.ts";
import { crc32c } from "../../../src/simulation/world/sim-codecs.ts";
import { GroupLedger } from "../../../tools/sim/clients/group-ledger.ts";
import {
  type Fixture,
  type Make,
  partitionState,
  play,
  TOPIC,
  TOPIC_ID,
} from "../../../tools/sim/invariants/fixture.ts";
import { oneOwner } from "../../../tools/sim/invariants/groups/g1-one-owner.ts";
import { generations } from "../../../tools/sim/invariants/groups/g2-generations.ts";
import { fencedMembers } from "../../../tools/sim/invariants/groups/g3-fenced-members.ts";
import { offsets } from "../../../tools/sim/invariants/groups/o1-offsets.ts";
import { offsetsStay } from "../../../tools/sim/invariants/groups/o4-offsets-stay.ts";
import type { CallOf, GroupAnswered } from "../../../tools/sim/observers/requests/group-calls.ts";
import type { Invariant } from "../../../tools/sim/observers/run-context.ts";

// Each statement about groups is broken once on purpose, and once almost.

const GROUP = "billing";
const WHO = { groupId: GROUP, groupInstanceId: null } as const;
const CONSUMER = { protocolType: "consumer", protocolName: "range" } as const;

/** Broker 1 leads the only partition of the coordinators' topic. */
async function coordinated(fixture: Fixture): Promise<void> {
  await fixture.cluster3();
  const topicId = "BBBBBBBBBBBBBBBBBBBBBB";
  const partition = fixture.image.topics.get(TOPIC_ID)?.partitions[0];
  await fixture.commit({ type: "topic", topicId, name: "__consumer_offsets" }, {
    type: "partition",
    topicId,
    partition: 0,
    directories: ["D1", "D2", "D3"],
    ...partition,
  } as Parameters<Fixture["commit"]>[0]);
  for (let base = 0; base < 10; base++) await fixture.batch(1, { base, epoch: 0 });
}

interface Spoken {
  readonly call: object;
  readonly result?: object;
}

/** A broker is asked, or asked and answers at once. */
function ask<Name extends GroupAnswered["name"]>(
  name: Name,
  request: Partial<CallOf<Name>["request"]>,
  result: object,
  id = 1,
): Spoken & { readonly id: number } {
  const call = { node: `broker-${id}`, boot: 1, name, request };
  return { id, call, result: { error: undefined, ...result } };
}

async function speak(fixture: Fixture, { call, result }: Spoken, hook?: "call" | "answer") {
  const { name, request, node } = call as { name: string; request: object; node: string };
  const id = fixture.cluster.brokerIdOf(node);
  if (hook !== "answer") await fixture.emit(id, "onGroupCall", call as never);
  if (hook === "call") return;
  await fixture.emit(id, "onGroupAnswer", { call, name, request, result } as never);
}

function told(make: Make, ...spoken: readonly Spoken[]): Promise<string | undefined> {
  return play(make, async (fixture) => {
    await coordinated(fixture);
    for (const each of spoken) await speak(fixture, each);
  });
}

const join = (memberId: string, generationId: number, change: object = {}): Spoken =>
  ask(
    "join",
    { ...WHO, memberId, ...change },
    { ...CONSUMER, memberId, generationId, leader: "a" },
  );

function sync(memberId: string, partitions: readonly number[], generationId = 1): Spoken {
  const assignment = encodeAssignment({
    partitions: [{ topic: TOPIC, partitions }],
    userData: null,
  });
  const assignments = [{ memberId, assignment }];
  return ask("sync", { ...WHO, memberId, generationId, assignments }, { assignment });
}

function commit(offset: number, change: object = {}, error?: object): Spoken {
  const place = { topic: TOPIC, partition: 0 };
  const offsets = [{ ...place, offset, metadata: "", leaderEpoch: -1, retentionMs: -1 }];
  const request = { ...WHO, memberId: "a", generationId: 1, offsets, ...change };
  return ask("commit", request, { partitions: [{ ...place, error }] });
}

function fetch(offset: number, id = 1): Spoken {
  const partitions = [{ topic: TOPIC, partition: 0, offset, metadata: "", error: undefined }];
  return ask("fetch", { groupId: GROUP, partitions: null }, { partitions }, id);
}

test("G1: two owners of a partition, and an assignment that nobody made", async () => {
  expect(await told(oneOwner, sync("a", [0]), sync("b", [0]))).toMatch(/^G1/);
  expect(await told(oneOwner, sync("a", [0]), sync("b", [1]))).toBeUndefined();
  expect(await told(oneOwner, sync("a", [0]), sync("b", [0], 2))).toBeUndefined();
  expect(await told(oneOwner, sync("a", [0]), sync("a", [1]))).toMatch(/^G1/);
  const { call } = sync("a", [0]);
  const { result = {} } = sync("a", [1]);
  expect(await told(oneOwner, { call, result })).toMatch(/^G1/);
  // Told that it has no part, before its leader has said so and after.
  const nothing = { ...WHO, memberId: "b", generationId: 1, assignments: [] };
  const empty = ask("sync", nothing, { assignment: new Uint8Array(0) });
  expect(await told(oneOwner, empty)).toMatch(/^G1/);
  expect(await told(oneOwner, sync("a", [0]), empty)).toBeUndefined();
});

test("G2: a generation that falls, or has two leaders", async () => {
  expect(await told(generations, join("a", 2), join("b", 1))).toMatch(/^G2/);
  expect(await told(generations, join("a", 2), join("b", 2))).toBeUndefined();
  const other = join("b", 2);
  const led = { ...other, result: { ...other.result, leader: "b" } };
  expect(await told(generations, join("a", 2), led)).toMatch(/^G2/);
  const late = play(generations, async (fixture) => {
    await coordinated(fixture);
    await speak(fixture, join("b", 1), "call");
    const before = join("b", 1);
    await speak(fixture, before, "call");
    await speak(fixture, join("a", 2));
    await speak(fixture, before, "answer");
  });
  expect(await late).toBeUndefined();
});

test("G3: commits of an old generation, and of a stranger", async () => {
  expect(await told(fencedMembers, join("a", 1), commit(1))).toBeUndefined();
  expect(await told(fencedMembers, join("a", 1), join("a", 2), commit(1))).toMatch(/^G3 old/);
  expect(await told(fencedMembers, join("b", 1), commit(1))).toMatch(/^G3 strangers/);
  const error = { code: "ILLEGAL_GENERATION", message: "" };
  expect(
    await told(fencedMembers, join("a", 1), join("a", 2), commit(1, {}, error)),
  ).toBeUndefined();
});

test("G6: a static member that was replaced", async () => {
  const instance = { groupInstanceId: "one" };
  const back = join("b", 1, instance);
  const first = join("a", 1, instance);
  expect(await told(fencedMembers, first, commit(1, instance))).toBeUndefined();
  expect(await told(fencedMembers, first, back, commit(1, instance))).toMatch(/^G6/);

  // The answer of a coordinator whose disk hung, while its successor let "b" take the place.
  const joinedLate = (successor: Spoken, ...then: readonly Spoken[]) =>
    play(fencedMembers, async (fixture) => {
      await coordinated(fixture);
      await speak(fixture, first, "call");
      await speak(fixture, { ...successor, call: { ...successor.call, boot: 2 } });
      await speak(fixture, first, "answer");
      for (const each of then) await speak(fixture, each);
    });
  const next = { ...instance, memberId: "b", generationId: 2 };
  expect(await joinedLate(join("b", 2, instance), commit(1, next))).toBeUndefined();
  expect(await joinedLate(back, commit(1, { ...next, generationId: 1 }))).toBeUndefined();
  expect(await joinedLate(back, commit(1, instance))).toMatch(/^G6/);

  // Both were waiting as another member heard of the second generation.
  const twoAtOnce = (taken: Spoken) =>
    play(fencedMembers, async (fixture) => {
      await coordinated(fixture);
      const second = join("b", 2, instance);
      for (const each of [first, second]) await speak(fixture, each, "call");
      await speak(fixture, first, "answer");
      await speak(fixture, join("c", 2));
      await speak(fixture, second, "answer");
      await speak(fixture, taken);
    });
  expect(await twoAtOnce(commit(1, next))).toBeUndefined();
  expect(await twoAtOnce(commit(1, instance))).toMatch(/^G3/);
});

test("G7: an answer of who does not lead the group's partition", async () => {
  expect(await told(fencedMembers, fetch(-1, 1))).toBeUndefined();
  expect(await told(fencedMembers, fetch(-1, 2))).toMatch(/^G7/);
});

test("O1: an offset that is older than the last commit, or gone", async () => {
  expect(await told(offsets, commit(1), commit(2), fetch(2))).toBeUndefined();
  expect(await told(offsets, commit(1), commit(2), fetch(1))).toMatch(/^O1/);
  expect(await told(offsets, commit(1), fetch(-1))).toMatch(/^O1/);
  expect(await told(offsets, commit(1), fetch(1, 2))).toBeUndefined();
  const underWay = (...seen: readonly number[]) =>
    play(offsets, async (fixture) => {
      await coordinated(fixture);
      await speak(fixture, commit(1));
      await speak(fixture, commit(2), "call");
      for (const offset of seen) await speak(fixture, fetch(offset));
    });
  expect(await underWay(1, 2, 2)).toBeUndefined();
  expect(await underWay(1, 2, 1)).toMatch(/^O1/);
});

test("O6: an offset that nobody has", async () => {
  expect(await told(offsets, commit(10))).toBeUndefined();
  expect(await told(offsets, commit(11))).toMatch(/^O6/);
});

test("O5: a commit over what no member was given", async () => {
  const ledger =
    (...given: readonly (readonly [number, number])[]): Make =>
    (context): Invariant => {
      const made = new GroupLedger(context, [TOPIC]);
      for (const [from, to] of given) {
        made.delivered(GROUP, { topic: TOPIC, partition: 0 }, from, to);
      }
      return { onGroupAnswer: (answered) => made.onGroupAnswer(answered) };
    };
  expect(await told(ledger([0, 3], [5, 8]), commit(3))).toBeUndefined();
  expect(await told(ledger([0, 3], [5, 8]), commit(8))).toMatch(/^O5/);
  expect(await told(ledger([5, 8], [0, 3], [3, 5]), commit(8))).toBeUndefined();
});

test("O4: an offset that is removed while its group has members", async () => {
  const record = (key: Uint8Array, value: Uint8Array | null) => ({ key, value });
  const member = {
    memberId: "a",
    instanceId: null,
    clientId: "",
    clientHost: "",
    rebalanceTimeoutMs: 1,
    sessionTimeoutMs: 1,
    subscription: new Uint8Array(0),
    assignment: new Uint8Array(0),
  };
  const group = (members: readonly (typeof member)[]) =>
    record(
      encodeGroupKey(GROUP),
      encodeGroupValue({
        protocolType: "consumer",
        generation: 1,
        protocol: "range",
        leader: "a",
        stateTimestampMs: 1,
        completing: false,
        members,
      }),
    );
  const removed = (topic: string) => record(encodeOffsetKey(GROUP, topic, 0), null);
  const log =
    (...records: readonly ReturnType<typeof record>[]) =>
    async (fixture: Fixture): Promise<void> => {
      const topicId = "BBBBBBBBBBBBBBBBBBBBBB";
      await fixture.commit(
        { type: "feature-level", name: "metadata.version", level: 1 },
        { type: "topic", topicId, name: TOPIC },
        { type: "topic", topicId: TOPIC_ID, name: OFFSETS_TOPIC },
        { type: "partition", topicId: TOPIC_ID, partition: 0, ...partitionState() },
      );
      const builder = new BatchBuilder(1_000);
      for (const each of records) builder.append({ timestamp: 1, headers: [], ...each });
      const unsigned = { producerId: -1, producerEpoch: -1, baseSequence: -1 };
      await fixture.stored(1, builder.seal({ codec: "none", crc32c, ...unsigned }));
      await fixture.emit(1, "atEnd");
    };
  expect(await play(offsetsStay, log(group([member]), removed(TOPIC)))).toMatch(/^O4/);
  expect(await play(offsetsStay, log(group([member]), removed("deleted")))).toBeUndefined();
  expect(await play(offsetsStay, log(group([]), removed(TOPIC)))).toBeUndefined();
});

test("G9: two members that are given one partition's records", async () => {
  const script =
    (...received: readonly (readonly [string, number])[]): Make =>
    (context): Invariant => {
      const ledger = new GroupLedger(context, []);
      return {
        onGroupAnswer() {
          for (const [member, generationId] of received) {
            ledger.received(GROUP, { topic: TOPIC, partition: 0 }, { generationId, member });
          }
        },
      };
    };
  expect(await told(script(["a", 1], ["b", 1]), commit(1))).toMatch(/^G9/);
  expect(await told(script(["a", 1], ["a", 1], ["b", 2]), commit(1))).toBeUndefined();
});
