import { describe, expect, test } from "vitest";
import { encodeNotes } from "../../../../src/client/consumer/group/core/leader-notes.ts";
import { compareText } from "../../../../src/core/base/text.ts";
import type { GroupResults } from "../../../../src/core/group/calls.ts";
import { ConsumerGroups } from "../../../../src/core/group/consumer/consumer-groups.ts";
import {
  encodeDepartureKey,
  encodeGroupKey,
} from "../../../../src/core/group/offsets-topic/records.ts";
import {
  ClassicMember,
  ConsumerShard,
  compacted,
  converge,
  heartbeatOf,
  NewMember,
  RETENTION_MS,
} from "../../../support/consumer-shard.ts";
import { listedGroups } from "./listed-groups.ts";

const UNDER_MIN_ISR = { code: "COORDINATOR_NOT_AVAILABLE", message: "too few replicas" } as const;

/** Member `a` owns all four partitions, and `b` has just joined. */
function handover(): { world: ConsumerShard; a: NewMember; b: NewMember } {
  const world = new ConsumerShard();
  const a = new NewMember(world, "a");
  const b = new NewMember(world, "b");
  a.step();
  b.step();
  return { world, a, b };
}

function memberIds(world: ConsumerShard): string[] {
  return world.describe().members.map(({ memberId }) => memberId);
}

describe("heartbeats", () => {
  test("a new epoch alone does not repeat the assignment", () => {
    const world = new ConsumerShard();
    const a = new NewMember(world, "a");
    a.step();
    new NewMember(world, "b", { subscribedTopicNames: ["missing"] }).step();
    const result = world.heartbeat({ memberEpoch: a.epoch });
    expect(result).toMatchObject({ memberEpoch: a.epoch + 1, assignment: null });
  });

  test("a partition moves only after its owner has confirmed the revocation", () => {
    const { world, a, b } = handover();
    expect(a.owned).toEqual([0, 1, 2, 3]);
    expect(world.shard.takeRebalancing()).toEqual(["g"]);
    expect(world.shard.takeRebalancedCount()).toBe(2);
    const epoch = a.epoch;
    a.step();
    expect([a.epoch, a.owned.length]).toEqual([epoch, 2]);
    expect(b.step()).toMatchObject({ assignment: [], heartbeatIntervalMs: 100, isPending: true });
    expect(world.describe().state).toBe("Reconciling");
    world.advance(10);
    world.shard.takeRebalancing();
    a.step();
    world.advance(10);
    expect(world.shard.takeRebalancing()).toEqual(["g"]);
    expect(b.step()).toMatchObject({ heartbeatIntervalMs: 1_500, isPending: false });
    expect([...a.owned, ...b.owned].sort(compareText)).toEqual([0, 1, 2, 3]);
    expect(listedGroups(world.shard)).toMatchObject([{ type: "consumer", state: "Stable" }]);
  });

  test("an answer waits until its records are committed", () => {
    const world = new ConsumerShard();
    const a = new NewMember(world, "a");
    world.commits = false;
    expect(a.step()).toBeUndefined();
  });

  test("the previous epoch is accepted after a lost answer, unless the member owns too much", () => {
    const { world, a } = handover();
    a.step();
    const lost = world.heartbeat(a.request);
    expect(lost.memberEpoch).toBeGreaterThan(a.epoch);
    expect(world.heartbeat(a.request)).toEqual(lost);
    const ownedPartitions = [{ topicId: world.idOf("t"), partitions: [0, 1, 2, 3] }];
    const greedy = world.heartbeat({ ...a.request, ownedPartitions });
    expect(greedy.error?.code).toBe("FENCED_MEMBER_EPOCH");
    expect(world.heartbeat({ memberEpoch: 99 }).error?.code).toBe("FENCED_MEMBER_EPOCH");
    expect(world.heartbeat({ memberId: "x", memberEpoch: 2 }).error?.code).toBe(
      "UNKNOWN_MEMBER_ID",
    );
  });

  test("a partition that the member does not report is repeated only after a write", () => {
    const { world, a, b } = handover();
    converge(a, b);
    world.commits = false;
    expect(a.step().error).toBeUndefined();
    expect(world.heartbeat({ ...a.request, ownedPartitions: [] })).toBeUndefined();
  });

  test("without writes, an unchanged heartbeat succeeds and a refused one renews the session", () => {
    const { world, a, b } = handover();
    const written = world.log.length;
    for (let round = 0; round < 3; round++) {
      expect(world.heartbeat(a.request, UNDER_MIN_ISR).error).toBe(UNDER_MIN_ISR);
      expect(world.heartbeat(b.request, UNDER_MIN_ISR).error).toBeUndefined();
      world.advance(30_000);
    }
    expect(world.log).toHaveLength(written);
    expect(memberIds(world)).toEqual(["a", "b"]);
  });

  test.each([false, true])("a member that does not revoke is removed (failover: %s)", (fails) => {
    const { world, a, b } = handover();
    const stubborn = a.request;
    world.heartbeat(stubborn);
    if (fails) world.failOver();
    world.advance(19_000);
    expect(world.heartbeat(stubborn).error).toBeUndefined();
    world.advance(1_000);
    b.step();
    expect(b.owned).toEqual([0, 1, 2, 3]);
  });

  test("a new coordinator expires sessions", () => {
    const { world } = handover();
    world.failOver();
    world.advance(45_000);
    expect(world.describe().state).toBe("Empty");
  });

  test("a static member keeps its partitions while it is away", () => {
    const world = new ConsumerShard();
    const first = new NewMember(world, "first", { instanceId: "i" });
    const second = new NewMember(world, "second", { instanceId: "i" });
    const other = new NewMember(world, "other");
    converge(first, other);
    const { epoch, owned, request } = first;
    expect(second.step().error?.code).toBe("UNRELEASED_INSTANCE_ID");
    first.leave(-2);
    world.failOver();
    converge(other, second);
    expect([second.epoch, second.owned]).toEqual([epoch, owned]);
    expect(world.heartbeat(request).error?.code).toBe("FENCED_INSTANCE_ID");
  });

  test("a full group refuses a new member", () => {
    const { world } = handover();
    world.settings = { ...world.settings, maxSize: 2 };
    expect(new NewMember(world, "c").step().error?.code).toBe("GROUP_MAX_SIZE_REACHED");
  });
});

describe("targets", () => {
  test("new partitions and a re-created topic are assigned, also if no coordinator saw them", () => {
    const world = new ConsumerShard(1);
    const a = new NewMember(world, "a");
    a.step();
    world.createTopic("t", 2, world.idOf("t"));
    converge(a);
    expect(a.owned).toEqual([0, 1]);
    const { epoch } = a;
    world.failOver();
    converge(a);
    expect(a.epoch).toBe(epoch);
    world.createTopic("t", 2);
    world.failOver();
    converge(a);
    expect(a.assignment).toEqual([{ topic: "t", topicId: world.idOf("t"), partitions: [0, 1] }]);
  });

  test("the assignor runs at most once per interval", () => {
    const world = new ConsumerShard();
    world.settings = { ...world.settings, assignmentIntervalMs: 1_000 };
    converge(new NewMember(world, "a"), new NewMember(world, "b"));
    world.advance(999);
    expect(world.describe().state).toBe("Assigning");
    world.advance(1);
    expect(world.describe().state).toBe("Reconciling");
  });

  test("a pattern matches whole names that the caller may describe, and follows new topics", () => {
    const world = new ConsumerShard();
    for (const name of ["log-a", "log-secret", "catalog-a"]) world.createTopic(name, 1);
    const mayDescribe = (topic: string): boolean => topic !== "log-secret";
    const fields = { subscribedTopicNames: [], subscribedTopicRegex: "log-.*", mayDescribe };
    const a = new NewMember(world, "a", fields);
    const topics = (): string[] => a.assignment.map(({ topic }) => topic).sort();
    converge(a);
    expect(topics()).toEqual(["log-a"]);
    world.failOver();
    world.createTopic("log-b", 1);
    converge(a);
    expect(topics()).toEqual(["log-a", "log-b"]);
    a.leave();
    expect(compacted(world.log.flat())).toHaveLength(2);
  });

  test("a pattern follows the caller's rights after the refresh interval", () => {
    const world = new ConsumerShard(1);
    world.settings = { ...world.settings, patternRefreshMs: 10_000 };
    let isAllowed = false;
    const mayDescribe = (): boolean => isAllowed;
    const fields = { subscribedTopicNames: [], subscribedTopicRegex: "t", mayDescribe };
    const a = new NewMember(world, "a", fields);
    const ownedAfter = (ms: number): readonly number[] => {
      world.advance(ms);
      converge(a);
      return a.owned;
    };
    converge(a);
    isAllowed = true;
    expect([ownedAfter(9_999), ownedAfter(1)]).toEqual([[], [0]]);
  });

  test("a large target is computed in many steps, and proposed as one", () => {
    const world = new ConsumerShard(10_000);
    world.settings = { ...world.settings, assignmentIntervalMs: 1_000 };
    for (let index = 0; index < 1_000; index++) new NewMember(world, `m${index}`).step();
    const { shard } = world;
    world.nowMs += 1_000;
    shard.tick(world.now);
    let stepsCount = 0;
    for (; shard.hasWork; stepsCount++) {
      shard.work(world.now);
      if (stepsCount !== 15) continue;
      const leave = heartbeatOf({ memberId: "m7", memberEpoch: -1 });
      shard.kind(ConsumerGroups).heartbeat(0, leave, world.now);
    }
    world.settle();
    expect(stepsCount).toBeGreaterThan(20);
    expect(world.log.at(-1)?.length).toBeGreaterThanOrEqual(1_000);
    world.advance(1_000);
    const targets = world.describe().members.flatMap((one) => one.targetAssignment);
    expect(new Set(targets.flatMap(({ partitions }) => partitions)).size).toBe(10_000);
  });
});

describe("offsets", () => {
  test("an older epoch may commit only partitions that the member has had since", () => {
    const { world, a, b } = handover();
    const first = a.epoch;
    converge(a, b);
    const [kept, moved] = [a.owned[0] as number, b.owned[0] as number];
    b.leave();
    converge(a);
    world.failOver();
    const transaction = { transactionalId: "x", producerId: 1, producerEpoch: 0, version: 2 };
    expect(world.commit("a", first, kept)).toBeUndefined();
    expect(world.commit("a", first, moved)).toBe("STALE_MEMBER_EPOCH");
    expect(world.commit("a", a.epoch + 1, kept)).toBe("STALE_MEMBER_EPOCH");
    expect(world.commit("a", a.epoch, moved)).toBeUndefined();
    expect(world.commit("", -1, kept)).toBe("UNKNOWN_MEMBER_ID");
    expect(world.commit("a", first, moved, { transaction })).toBe("ILLEGAL_GENERATION");
    const recent = { transaction, knowsGroupErrors: true };
    expect(world.commit("a", first, moved, recent)).toBe("STALE_MEMBER_EPOCH");
    expect(world.commit("a", first, kept, { ...recent, groupId: "h" })).toBe("GROUP_ID_NOT_FOUND");
    expect(world.commit("a", first, kept, { transaction, groupId: "h" })).toBe(
      "ILLEGAL_GENERATION",
    );
    expect(world.commit("a", first, kept, { transaction })).toBeUndefined();
    expect(world.commit("", -1, kept, { transaction })).toBeUndefined();
  });

  test("a fetch that names a member needs its epoch", () => {
    const { world, a } = handover();
    const codeOf = (member?: { memberId: string; memberEpoch: number }) =>
      world.shard.fetch({ groupId: "g", partitions: null, requireStable: false, member }).error
        ?.code;
    expect(codeOf()).toBeUndefined();
    expect(codeOf({ memberId: "a", memberEpoch: a.epoch })).toBeUndefined();
    expect(codeOf({ memberId: "a", memberEpoch: 1 })).toBe("STALE_MEMBER_EPOCH");
    expect(codeOf({ memberId: "x", memberEpoch: 1 })).toBe("UNKNOWN_MEMBER_ID");
  });

  test("offsets of subscribed topics stay, and an empty group expires after the retention", () => {
    const world = new ConsumerShard();
    world.settings = { ...world.settings, sessionTimeoutMs: 2 * RETENTION_MS };
    const a = new NewMember(world, "a");
    a.step();
    for (const topic of ["t", "old"]) world.commit("a", a.epoch, 0, {}, topic);
    const deleted = world.start<GroupResults["delete-offsets"]>((shard, token, now) =>
      shard.deleteOffsets(token, { groupId: "g", partitions: [{ topic: "t", partition: 0 }] }, now),
    )();
    expect(deleted.partitions[0]?.error?.code).toBe("GROUP_SUBSCRIBED_TO_TOPIC");
    const keptAfter = (ms: number): string[] => {
      world.advance(ms);
      world.start((shard, _, now) => shard.expire("g", now));
      const all = world.shard.fetch({ groupId: "g", partitions: null, requireStable: false });
      return all.partitions.map(({ topic }) => topic);
    };
    expect(keptAfter(RETENTION_MS)).toEqual(["t"]);
    a.leave();
    world.failOver();
    expect(keptAfter(RETENTION_MS - 1)).toEqual(["t"]);
    expect(keptAfter(1)).toEqual([]);
    expect(compacted(world.log.flat())).toEqual([]);
  });

  test("only an empty group can be deleted, and nothing of it stays", () => {
    const { world, a, b } = handover();
    world.commit("a", a.epoch, 0);
    const remove = () =>
      world.start<GroupResults["delete-group"]>((shard, token, now) =>
        shard.deleteGroup(token, "g", now),
      )().error?.code;
    expect(remove()).toBe("NON_EMPTY_GROUP");
    a.leave();
    b.leave();
    expect(remove()).toBeUndefined();
    expect([listedGroups(world.shard), compacted(world.log.flat())]).toEqual([[], []]);
  });
});

describe("replay", () => {
  test("the order of the records does not matter, and classic tombstones change nothing", () => {
    const { world, a } = handover();
    a.step();
    const { members, ...before } = world.describe();
    const classic = [encodeGroupKey("g"), encodeDepartureKey("g", "a")];
    const records = compacted(world.log.flat()).reverse();
    world.failOver([...records, ...classic.map((key) => ({ key, value: null }))]);
    expect(world.describe()).toEqual({ ...before, members: expect.arrayContaining([...members]) });
  });

  test("a member whose tombstones were missed loses its partitions to the higher epoch", () => {
    const { world, a, b } = handover();
    a.leave();
    converge(b);
    world.failOver(world.log.flat().filter(({ value }) => value !== null));
    const owned = world.describe().members.map((one) => [one.memberId, one.assignment.length]);
    expect(Object.fromEntries(owned)).toEqual({ a: 0, b: 1 });
  });
});

describe("migration", () => {
  function classicGroup(userData: Uint8Array | null = null) {
    const world = new ConsumerShard(6);
    const [x, y] = [new ClassicMember(world, "x"), new ClassicMember(world, "y")];
    x.userData = y.userData = userData;
    converge(x, y);
    return { world, x, y, a: new NewMember(world, "a") };
  }

  test("a group that the SDK leads converts and converts back, and keeps its offsets", () => {
    const { world, x, y, a } = classicGroup(encodeNotes({ partial: false, counts: new Map() }));
    world.commit(x.id, x.generation, 0);
    const ids = [x.id, y.id];
    a.step();
    expect(a.owned).toEqual([]);
    expect(world.commit(x.id, x.generation, 0)).toBeUndefined();
    world.failOver();
    converge(x, y, a);
    expect([x, y, a].map(({ owned }) => owned.length)).toEqual([2, 2, 2]);
    expect(world.commit(x.id, x.generation + 1, 0)).toBe("ILLEGAL_GENERATION");
    const { epoch } = a;
    a.leave();
    converge(x, y);
    world.failOver();
    expect(listedGroups(world.shard)).toMatchObject([{ type: "classic", state: "Stable" }]);
    expect([x.id, y.id, x.owned.length, y.owned.length]).toEqual([...ids, 3, 3]);
    expect(x.generation).toBeGreaterThan(epoch);
    const all = world.shard.fetch({ groupId: "g", partitions: null, requireStable: false });
    expect(all.partitions).toMatchObject([{ offset: 7 }]);
  });

  test("the join that converts a group raises its epoch by one", () => {
    const { world, x, a } = classicGroup();
    a.step();
    const epoch = x.generation + 1;
    expect(world.describe()).toMatchObject({ groupEpoch: epoch, assignmentEpoch: epoch });
    expect(a.epoch).toBe(epoch);
  });

  test("a group with other user data, or under another policy, is not converted", () => {
    expect(classicGroup(Uint8Array.of(1)).a.step().error?.code).toBe("GROUP_ID_NOT_FOUND");
    const { world, a } = classicGroup();
    world.settings = { ...world.settings, migrationPolicy: "disabled" };
    expect(a.step().error?.code).toBe("GROUP_ID_NOT_FOUND");
    expect(world.describe().error?.code).toBe("GROUP_ID_NOT_FOUND");
  });

  test("a rebalancing group converts later, and a partition being revoked keeps its owner", () => {
    const { world, x, y, a } = classicGroup();
    const z = new ClassicMember(world, "z");
    for (const member of [z, z, x, x, y, y]) member.step();
    expect(a.step().error?.code).toBe("COORDINATOR_LOAD_IN_PROGRESS");
    x.step();
    x.step();
    expect(a.step().error).toBeUndefined();
    const described = world.describe().members.find(({ memberId }) => memberId === y.id);
    expect(described?.revoking).toMatchObject([{ partitions: [3, 5] }]);
    converge(a);
    expect(a.owned.filter((partition) => y.owned.includes(partition))).toEqual([]);
  });

  test("a classic member gets its id before its subscription is checked", () => {
    const { world } = handover();
    const request = {
      groupId: "g",
      groupInstanceId: null,
      clientId: "x",
      clientHost: "host",
      sessionTimeoutMs: 45_000,
      rebalanceTimeoutMs: 20_000,
      protocolType: "consumer",
      protocols: [{ name: "range", metadata: new Uint8Array() }],
      requireKnownMemberId: true,
      canSkipAssignment: true,
      unique: "1",
    };
    const join = (memberId: string) =>
      world.start<GroupResults["join"]>((shard, token, now) =>
        shard.join(token, { ...request, memberId }, now),
      )();
    const { error, memberId } = join("");
    expect(error?.code).toBe("MEMBER_ID_REQUIRED");
    const refusal = { error: { code: "INCONSISTENT_GROUP_PROTOCOL" }, memberId: "" };
    expect([join(memberId), join("unknown")]).toMatchObject([refusal, refusal]);
    expect(memberIds(world)).toEqual(["a", "b"]);
  });

  test("a converted group is listed once, before the classic groups", () => {
    const { world, a } = classicGroup();
    world.commit("", -1, 0, { groupId: "older" });
    world.heartbeat({ ...a.request, groupId: "newer" });
    a.step();
    expect(listedGroups(world.shard).map(({ groupId }) => groupId)).toEqual([
      "newer",
      "g",
      "older",
    ]);
  });

  test("an empty group takes the protocol of its next member", () => {
    const world = new ConsumerShard();
    world.commit("", -1, 0);
    const a = new NewMember(world, "a");
    a.step();
    expect([world.shard.typeOf("g"), a.owned]).toEqual(["consumer", [0, 1, 2, 3]]);
    a.leave();
    converge(new ClassicMember(world, "x"));
    expect(listedGroups(world.shard)).toMatchObject([{ type: "classic", state: "Stable" }]);
  });
});
