import { expect, test } from "vitest";
import type { ControllerRequestName } from "../../../src/core/metadata/commands.ts";
import type { MetadataRecord, PartitionState } from "../../../src/core/metadata/records.ts";
import { partitionMetadata } from "../../../tools/sim/invariants/controller/c-partition-metadata.ts";
import { isrMembers } from "../../../tools/sim/invariants/controller/c3-isr-members.ts";
import { cleanElection } from "../../../tools/sim/invariants/controller/c7-clean-election.ts";
import { alterPartition } from "../../../tools/sim/invariants/controller/c8-alter-partition.ts";
import { registration as registrationInvariant } from "../../../tools/sim/invariants/controller/c10-registration.ts";
import { topicIdentity } from "../../../tools/sim/invariants/controller/c14-topic-identity.ts";
import { activeController } from "../../../tools/sim/invariants/controller/c16-active-controller.ts";
import {
  entry,
  type Fixture,
  KEY,
  noOp,
  partitionState,
  play,
  raftNode,
  registration,
  TOPIC,
  TOPIC_ID,
} from "../../../tools/sim/invariants/fixture.ts";
import { controllerHistory } from "../../../tools/sim/invariants/raft/r20-controller-history.ts";
import { uniqueIds } from "../../../tools/sim/invariants/raft/r21-unique-ids.ts";
import type { ControllerRequest } from "../../../tools/sim/observers/run-context.ts";

// Each statement about the controller and its metadata is broken once on purpose, and once almost.

const change = (fields: object): MetadataRecord => ({
  type: "partition-change",
  topicId: TOPIC_ID,
  partition: 0,
  ...fields,
});

const fence = (brokerId: number, fenced: boolean): MetadataRecord => ({
  type: "broker-change",
  brokerId,
  brokerEpoch: brokerId,
  fenced,
});

function request(fixture: Fixture, name: ControllerRequestName, body: unknown): ControllerRequest {
  const from = { node: "broker-2", boot: 1 };
  return { from, to: "broker-1", name, body, image: fixture.image };
}

const changed =
  (before: Partial<PartitionState>, ...records: readonly object[]) =>
  async (fixture: Fixture) => {
    await fixture.cluster3(partitionState(before));
    for (const fields of records) await fixture.commit(change(fields));
  };

test("C1: ISR and ELR outside the replicas, overlapping, or without the leader", async () => {
  expect(await play(partitionMetadata, changed({}, { isr: [2, 3] }))).toMatch(/^C1/);
  expect(await play(partitionMetadata, changed({}, { isr: [1, 4] }))).toMatch(/^C1/);
  expect(await play(partitionMetadata, changed({}, { isr: [1], elr: [1] }))).toMatch(/^C1/);
  expect(await play(partitionMetadata, changed({}, { isr: [1], elr: [2] }))).toBeUndefined();
});

test("C2: nobody is known to hold the data", async () => {
  const empty = { isr: [], elr: [], leader: -1 };
  expect(await play(partitionMetadata, changed({}, empty))).toMatch(/^C2/);
  const known = { ...empty, lastKnownLeader: 1 };
  expect(await play(partitionMetadata, changed({}, known))).toBeUndefined();
});

test("C5: an epoch that falls", async () => {
  // The replay itself asserts this much; here the image is as if it did not.
  const again = (changes: Partial<PartitionState>) => async (fixture: Fixture) => {
    await fixture.cluster3(partitionState({ leaderEpoch: 3, partitionEpoch: 5 }));
    const before = fixture.image;
    const state = partitionState(changes);
    const topic = { id: TOPIC_ID, name: TOPIC, partitions: [state] };
    const after = { ...before, topics: new Map([[TOPIC_ID, topic]]) };
    const record = { type: "partition", topicId: TOPIC_ID, partition: 0, ...state } as const;
    const step = { index: 9, term: 1, records: [record], before, after };
    await fixture.emit(1, "onMetadata", step);
  };
  const broken = [
    { leaderEpoch: 2, partitionEpoch: 6 },
    { leaderEpoch: 3, partitionEpoch: 5 },
    { leader: 2, leaderEpoch: 3, partitionEpoch: 6 },
  ];
  for (const each of broken) expect(await play(partitionMetadata, again(each))).toMatch(/^C5/);
  const lawful = { leader: 2, leaderEpoch: 4, partitionEpoch: 6 };
  expect(await play(partitionMetadata, again(lawful))).toBeUndefined();
});

test("C6: two leaders of one epoch", async () => {
  const script = (leaderEpoch: number) => async (fixture: Fixture) => {
    await fixture.cluster3(partitionState());
    await fixture.commit({ type: "remove-topic", topicId: TOPIC_ID });
    await fixture.commit(
      { type: "topic", topicId: TOPIC_ID, name: TOPIC },
      {
        type: "partition",
        topicId: TOPIC_ID,
        partition: 0,
        ...partitionState({ leader: 2, leaderEpoch }),
      },
    );
  };
  expect(await play(partitionMetadata, script(0))).toMatch(/^C6/);
  expect(await play(partitionMetadata, script(1))).toBeUndefined();
});

test("C9: a life without a higher broker epoch", async () => {
  const script = (epoch: number) => async (fixture: Fixture) => {
    await fixture.cluster3();
    const before = fixture.image;
    const known = before.brokers.get(1);
    if (known === undefined) throw new Error("broker 1 is registered");
    const brokers = new Map(before.brokers).set(1, { ...known, epoch, incarnationId: "new" });
    const step = { index: 9, term: 1, records: [], before, after: { ...before, brokers } };
    await fixture.emit(1, "onMetadata", step);
  };
  expect(await play(partitionMetadata, script(1))).toMatch(/^C9/);
  expect(await play(partitionMetadata, script(4))).toBeUndefined();
});

test("C11: an image that its records do not make", async () => {
  const script = (isr: readonly number[]) => async (fixture: Fixture) => {
    await fixture.cluster3();
    const before = fixture.image;
    const state = partitionState({ isr: [1, 2], partitionEpoch: 1 });
    const topic = { id: TOPIC_ID, name: TOPIC, partitions: [state] };
    const after = { ...before, topics: new Map([[TOPIC_ID, topic]]) };
    const step = { index: 9, term: 1, records: [change({ isr })], before, after };
    await fixture.emit(1, "onMetadata", step);
  };
  expect(await play(partitionMetadata, script([1, 3]))).toMatch(/^C11/);
  expect(await play(partitionMetadata, script([1, 2]))).toBeUndefined();
});

test("C3: a fenced member of an ISR", async () => {
  const script = (isr: readonly number[]) => async (fixture: Fixture) => {
    await fixture.cluster3();
    await fixture.commit(change({ isr }));
    await fixture.commit(fence(3, true));
  };
  expect(await play(isrMembers, script([1, 3]))).toMatch(/^C3/);
  expect(await play(isrMembers, script([1, 2]))).toBeUndefined();
});

test("C4: an ELR beside a large enough ISR", async () => {
  expect(await play(isrMembers, changed({}, { isr: [1, 2], elr: [3] }))).toMatch(/^C4/);
  expect(await play(isrMembers, changed({}, { isr: [1], elr: [3] }))).toBeUndefined();
});

test("C4: a member whose storage fails beside a small ISR is forgotten", async () => {
  const fails = (isr: readonly number[], fields: object = {}) =>
    changed({ isr: [...isr, 3] }, { isr, directories: ["D1", "D2", ""], ...fields });
  expect(await play(isrMembers, fails([1]))).toMatch(/^C4 whose storage fails/);
  expect(await play(isrMembers, fails([1], { failed: [3] }))).toBeUndefined();
  expect(await play(isrMembers, fails([1, 2]))).toBeUndefined();
});

test("C7: an election from outside ISR and ELR", async () => {
  const before = { isr: [1], elr: [2] };
  const elect = (fields: object) => changed(before, fields);
  expect(await play(cleanElection, elect({ leader: 3, isr: [3], elr: [] }))).toMatch(/^C7/);
  expect(await play(cleanElection, elect({ leader: 2, isr: [2], elr: [] }))).toBeUndefined();
  const unclean = { leader: 3, isr: [3], elr: [], unclean: true };
  expect(await play(cleanElection, elect(unclean))).toMatch(/^C7/);
  const asked = async (fixture: Fixture) => {
    await fixture.cluster3(partitionState(before));
    const body = { type: "unclean", partitions: null };
    await fixture.emit(2, "onControllerRequest", request(fixture, "elect-leaders", body));
    await fixture.commit(change(unclean));
  };
  expect(await play(cleanElection, asked)).toBeUndefined();
  const gone = { isr: [], elr: [], leader: -1, lastKnownLeader: 1 };
  const back = (leader: number) => changed(gone, { leader, isr: [leader], lastKnownLeader: -1 });
  expect(await play(cleanElection, back(2))).toMatch(/^C7/);
  expect(await play(cleanElection, back(1))).toBeUndefined();
});

interface Proposed {
  readonly leaderEpoch?: number;
  readonly partitionEpoch?: number;
  readonly epochOf3?: number;
}

interface Joining {
  readonly fetchEpoch?: number;
  readonly durable?: number;
  readonly held?: number;
  readonly highWatermark?: number;
  /** Committed, and known to all but the leader; broker 3 has then emptied its log. */
  readonly unheard?: MetadataRecord | readonly MetadataRecord[];
}

/** Broker 1 leads, broker 3 is to join; its fetch and its disk are as told. */
const joins =
  (proposed: Proposed, follower: Joining = {}) =>
  async (fixture: Fixture) => {
    await fixture.cluster3(partitionState({ isr: [1, 2], leaderEpoch: 2, partitionEpoch: 4 }));
    const { fetchEpoch = 2, durable = 2, held = 2, highWatermark = 2, unheard } = follower;
    for (const id of [1, 2, 3]) {
      await fixture.batch(id, { base: 0, epoch: 1 });
      if (id !== 3 || held > 1) await fixture.batch(id, { base: 1, epoch: 2 });
    }
    const shown = { node: "broker-1", boot: 1, key: KEY, leaderEpoch: 2, highWatermark };
    await fixture.emit(1, "onHighWatermark", shown);
    const fetching = {
      follower: { node: "broker-3", boot: 1 },
      followerId: 3,
      brokerEpoch: 3,
      leader: "broker-1",
      key: KEY,
      start: {
        handle: 1,
        topicId: TOPIC_ID,
        partition: 0,
        leaderEpoch: fetchEpoch,
        fetchOffset: 0,
        lastFetchedEpoch: -1,
        logStartOffset: 0,
      },
      stream: {},
    };
    await fixture.emit(3, "onFetchStart", fetching);
    const progress = { handle: 1, receivedEnd: 2, durableEnd: durable, logStartOffset: 0 };
    await fixture.emit(3, "onProgress", fetching, progress);
    if (unheard !== undefined) {
      const { image } = fixture;
      await fixture.commit(...[unheard].flat());
      fixture.knows(1, image);
      for (const offset of [1, 0]) await fixture.dropBatch(3, offset);
    }
    const { leaderEpoch = 2, partitionEpoch = 4, epochOf3 = 3 } = proposed;
    const newIsr = [1, 2, 3].map((brokerId) => ({
      brokerId,
      brokerEpoch: brokerId === 3 ? epochOf3 : brokerId,
    }));
    const body = {
      brokerId: 1,
      brokerEpoch: 1,
      partitions: [{ topicId: TOPIC_ID, partition: 0, leaderEpoch, partitionEpoch, newIsr }],
    };
    await fixture.emit(1, "onControllerRequest", {
      ...request(fixture, "alter-partition", body),
      from: { node: "broker-1", boot: 1 },
    });
    if (unheard === undefined) await fixture.commit(change({ isr: [1, 2, 3] }));
  };

test("C8: an ISR that grows although nobody may have proposed it", async () => {
  const unasked = changed({ isr: [1, 2] }, { isr: [1, 2, 3] });
  expect(await play(alterPartition, unasked)).toMatch(/^C8/);
  expect(await play(alterPartition, joins({ leaderEpoch: 1 }))).toMatch(/^C8|^P8/);
  expect(await play(alterPartition, joins({ partitionEpoch: 3 }))).toMatch(/^C8/);
  expect(await play(alterPartition, joins({ epochOf3: 2 }))).toMatch(/^C8|^P8/);
  expect(await play(alterPartition, joins({}))).toBeUndefined();
  expect(await play(alterPartition, changed({}, { isr: [1, 2] }))).toBeUndefined();
});

test("P8: a member that is proposed before it has caught up", async () => {
  expect(await play(alterPartition, joins({}, { fetchEpoch: 1 }))).toMatch(/^P8/);
  expect(await play(alterPartition, joins({}, { durable: 1 }))).toMatch(/^P8/);
  expect(await play(alterPartition, joins({}, { held: 1 }))).toMatch(/^P8/);
  const nothing = { highWatermark: 0, durable: 0 };
  expect(await play(alterPartition, joins({}, nothing))).toMatch(/^P8/);
});

test("P8: a member that has let go of its log by metadata that the leader has not heard", async () => {
  const deleted: MetadataRecord = { type: "remove-topic", topicId: TOPIC_ID };
  const moved = change({ replicas: [1, 2], directories: ["D1", "D2"] });
  for (const unheard of [deleted, moved]) {
    expect(await play(alterPartition, joins({}, { unheard }))).toBeUndefined();
    expect(await play(alterPartition, joins({}, { unheard, durable: 1 }))).toMatch(/^P8/);
  }
  const back = change({ replicas: [1, 2, 3], directories: ["D1", "D2", ""], adding: [3] });
  expect(await play(alterPartition, joins({}, { unheard: [moved, back] }))).toBeUndefined();
  const deposed = { unheard: change({ leader: 2 }) };
  expect(await play(alterPartition, joins({}, deposed))).toMatch(/^P8/);
  const uncommitted = { ...deposed, highWatermark: 0 };
  expect(await play(alterPartition, joins({}, uncommitted))).toBeUndefined();
  expect(await play(alterPartition, joins({}, { ...uncommitted, durable: 0 }))).toMatch(/^P8/);
  const shrunk = { unheard: change({ isr: [1] }), highWatermark: 0 };
  expect(await play(alterPartition, joins({}, shrunk))).toMatch(/^P8/);
});

test("C10: who lost a directory or a tail stays eligible", async () => {
  const script =
    (directories: readonly string[], lostReplicas: readonly object[], elr: readonly number[]) =>
    async (fixture: Fixture) => {
      await fixture.cluster3(partitionState({ isr: [1] }));
      const body = { incarnationId: "life-4", lostReplicas };
      await fixture.emit(3, "onControllerRequest", request(fixture, "register-broker", body));
      await fixture.commit(change({ elr }), registration(3, 4, directories));
    };
  const lost = [{ topicId: TOPIC_ID, partition: 0 }];
  expect(await play(registrationInvariant, script(["D3"], lost, [3]))).toMatch(/^C10/);
  expect(await play(registrationInvariant, script(["new"], [], [3]))).toMatch(/^C10/);
  const failed = async (fixture: Fixture) => {
    await fixture.cluster3(partitionState({ isr: [1], directories: ["D1", "D2", ""] }));
    await fixture.commit(change({ elr: [3] }), registration(3, 4, ["new"]));
  };
  expect(await play(registrationInvariant, failed)).toMatch(/^C10/);
  expect(await play(registrationInvariant, script(["D3"], lost, [2]))).toBeUndefined();
  expect(await play(registrationInvariant, script(["D3"], [], [3]))).toBeUndefined();
  const unfenced = (joins: boolean) => async (fixture: Fixture) => {
    await script(["D3"], lost, [2])(fixture);
    if (joins) await fixture.commit(change({ isr: [1, 3], elr: [] }));
    await fixture.commit(change({ isr: [1], elr: [3] }));
    await fixture.commit({ ...fence(3, false), brokerEpoch: 4 } as MetadataRecord);
  };
  expect(await play(registrationInvariant, unfenced(false))).toMatch(/^C10/);
  expect(await play(registrationInvariant, unfenced(true))).toBeUndefined();
  const relaxed = (cleanShutdownEpoch: number) => async (fixture: Fixture) => {
    await fixture.cluster3(partitionState({ isr: [1], elr: [3] }));
    const [key, value] = ["flush.messages", "10"];
    await fixture.commit({ type: "config", resource: "topic", name: TOPIC, key, value });
    const body = { incarnationId: "life-4", lostReplicas: [], cleanShutdownEpoch };
    await fixture.emit(3, "onControllerRequest", request(fixture, "register-broker", body));
    await fixture.commit(registration(3, 4));
  };
  expect(await play(registrationInvariant, relaxed(-1))).toMatch(/^C10/);
  expect(await play(registrationInvariant, relaxed(3))).toBeUndefined();
});

test("C14: a deleted topic id that returns", async () => {
  const script = (topicId: string) => async (fixture: Fixture) => {
    await fixture.cluster3();
    await fixture.commit({ type: "remove-topic", topicId: TOPIC_ID });
    await fixture.commit(
      { type: "topic", topicId, name: TOPIC },
      { type: "partition", topicId, partition: 0, ...partitionState() },
    );
  };
  expect(await play(topicIdentity, script(TOPIC_ID))).toMatch(/^C14/);
  expect(await play(topicIdentity, script("BAAAAAAAAAAAAAAAAAAAAA"))).toBeUndefined();
});

test("C15: replicas that are not as many, or not distinct", async () => {
  const more = (replicas: readonly number[]) => async (fixture: Fixture) => {
    await fixture.cluster3();
    const directories = replicas.map((id) => `D${id}`);
    await fixture.commit({
      type: "partition",
      topicId: TOPIC_ID,
      partition: 1,
      ...partitionState({ replicas, directories, isr: [1] }),
    });
  };
  expect(await play(topicIdentity, more([1, 2]))).toMatch(/^C15/);
  expect(await play(topicIdentity, more([1, 2, 2]))).toMatch(/^C15/);
  expect(await play(topicIdentity, more([1, 3, 2]))).toBeUndefined();
  const answered = (replicationFactor: number) => async (fixture: Fixture) => {
    await fixture.cluster3();
    const body = { topics: [{ name: TOPIC, replicationFactor }], validateOnly: false };
    const result = { name: TOPIC, error: null, topicId: TOPIC_ID, replicationFactor };
    await fixture.emit(1, "onControllerReply", {
      request: request(fixture, "create-topics", body),
      from: { node: "broker-1", boot: 1 },
      body: { topics: [result] },
      error: null,
    });
  };
  expect(await play(topicIdentity, answered(2))).toMatch(/^C15/);
  expect(await play(topicIdentity, answered(3))).toBeUndefined();
});

test("C16: a record before the term's own entry is committed", async () => {
  const script = (commitIndex: number) => async (fixture: Fixture) => {
    const from = raftNode(1);
    const message = { type: "append-request", from, to: raftNode(2), term: 2 } as const;
    const rest = { previousIndex: 0, previousTerm: 0, commitIndex: 0 };
    await fixture.status(1, { role: "leader", term: 2, commitIndex });
    await fixture.send(1, { ...message, ...rest, entries: [noOp(1, 2)] });
    await fixture.send(1, { ...message, ...rest, entries: [entry(2, 2)] });
  };
  expect(await play(activeController, script(0))).toMatch(/^C16/);
  expect(await play(activeController, script(1))).toBeUndefined();
});

const replied = (asked: ControllerRequest, body: unknown) => ({
  request: asked,
  from: { node: "broker-1", boot: 1 },
  body,
  error: null,
});

test("R20: an answer that the log does not bear out", async () => {
  const created = (topicId: string, early: boolean) => async (fixture: Fixture) => {
    const before = request(fixture, "create-topics", { topics: [], validateOnly: false });
    await fixture.cluster3();
    const after = request(fixture, "create-topics", { topics: [], validateOnly: false });
    const result = { name: TOPIC, error: null, topicId };
    const reply = replied(early ? before : after, { topics: [result] });
    await fixture.emit(1, "onControllerReply", reply);
  };
  expect(await play(controllerHistory, created("other", true))).toMatch(/^R20/);
  expect(await play(controllerHistory, created(TOPIC_ID, false))).toMatch(/^R20/);
  expect(await play(controllerHistory, created(TOPIC_ID, true))).toBeUndefined();
  const exists = (name: string) => async (fixture: Fixture) => {
    await fixture.cluster3();
    const asked = request(fixture, "create-topics", { topics: [], validateOnly: false });
    const error = { code: "TOPIC_ALREADY_EXISTS", message: "" };
    const body = { topics: [{ name, error, topicId: "" }] };
    await fixture.emit(1, "onControllerReply", replied(asked, body));
  };
  expect(await play(controllerHistory, exists("other"))).toMatch(/^R20/);
  expect(await play(controllerHistory, exists(TOPIC))).toBeUndefined();
  const deleted = (really: boolean) => async (fixture: Fixture) => {
    await fixture.cluster3();
    const asked = request(fixture, "delete-topics", { topics: [{ name: TOPIC }] });
    if (really) await fixture.commit({ type: "remove-topic", topicId: TOPIC_ID });
    const body = { topics: [{ name: TOPIC, topicId: TOPIC_ID, error: null }] };
    await fixture.emit(1, "onControllerReply", replied(asked, body));
  };
  expect(await play(controllerHistory, deleted(false))).toMatch(/^R20/);
  expect(await play(controllerHistory, deleted(true))).toBeUndefined();
  const altered = (value: string) => async (fixture: Fixture) => {
    await fixture.cluster3();
    const operations = [{ key: "min.insync.replicas", operation: "set", value }];
    const resources = [{ resource: "topic", name: TOPIC, operations }];
    const asked = request(fixture, "alter-configs", { resources, validateOnly: false });
    const body = { resources: [{ resource: "topic", name: TOPIC, error: null }] };
    await fixture.emit(1, "onControllerReply", replied(asked, body));
  };
  expect(await play(controllerHistory, altered("1"))).toMatch(/^R20/);
  expect(await play(controllerHistory, altered("2"))).toBeUndefined();
});

test("R21: ids that are given out twice", async () => {
  const blocks = (start: number) => async (fixture: Fixture) => {
    const asked = request(fixture, "allocate-producer-ids", {});
    for (const first of [0, start]) {
      const reply = replied(asked, { start: first, count: 1_000 });
      await fixture.emit(1, "onControllerReply", reply);
    }
  };
  expect(await play(uniqueIds, blocks(999))).toMatch(/^R21/);
  expect(await play(uniqueIds, blocks(1_000))).toBeUndefined();
  const epochs = (incarnationId: string, brokerEpoch: number) => async (fixture: Fixture) => {
    await fixture.cluster3();
    const asked = request(fixture, "register-broker", { incarnationId });
    await fixture.emit(1, "onControllerReply", replied(asked, { brokerEpoch }));
  };
  expect(await play(uniqueIds, epochs("another", 3))).toMatch(/^R21/);
  expect(await play(uniqueIds, epochs("life-3", 4))).toMatch(/^C9/);
  expect(await play(uniqueIds, epochs("life-3", 3))).toBeUndefined();
});

test("C9: a process that was unregistered may register with a new epoch", async () => {
  const script = async (fixture: Fixture): Promise<void> => {
    await fixture.cluster3();
    await fixture.commit({ type: "unregister-broker", brokerId: 3 });
    const asked = request(fixture, "register-broker", { incarnationId: "life-3" });
    await fixture.emit(1, "onControllerReply", replied(asked, { brokerEpoch: 4 }));
  };
  expect(await play(uniqueIds, script)).toBeUndefined();
});
