/** A group's record must fit a message, whatever its members come back with. */
import { expect, it } from "vitest";
import type { Answer, JoinGroup } from "../../../../src/core/group/calls.ts";
import { GroupShard } from "../../../../src/core/group/shard.ts";
import { LIMITS } from "../../../../src/core/model/limits.ts";

const NOW = { monotonicMs: 0, wallMs: 1 };
const MEMBERS = 6;
const CONFIG = {
  initialRebalanceDelayMs: 0,
  minSessionTimeoutMs: 1,
  maxSessionTimeoutMs: 60_000,
  maxSize: 100,
  offsetMetadataMaxBytes: 4_096,
  offsetsRetentionMs: 1_000,
  commitTimeoutMs: 1_000,
};
const CONFIG_OF_MANY = { ...CONFIG, maxSize: 3_000 };

function joining(memberId: string, metadata: Uint8Array, unique: string): JoinGroup {
  return {
    groupId: "g",
    memberId,
    groupInstanceId: null,
    clientId: "c",
    clientHost: "h",
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 60_000,
    protocolType: "any",
    protocols: [{ name: "p", metadata }],
    requireKnownMemberId: false,
    canSkipAssignment: false,
    unique,
  };
}

it("members that come back with more than there is room for are turned away, and the others go on", () => {
  const shard = new GroupShard(CONFIG);
  const outcomes = new Map<number, string>();
  let largest = 0;
  const settle = () => {
    for (;;) {
      const proposal = shard.proposals.take();
      if (proposal === undefined) break;
      for (const { value } of proposal.proposals.flat())
        largest = Math.max(largest, value?.length ?? 0);
      shard.proposals.onCommitted(proposal.sequence);
    }
    for (const { result, token } of shard.proposals.takeAnswers() as readonly Answer[]) {
      outcomes.set(token, result.error?.code ?? "ok");
    }
  };
  const join = (token: number, memberId: string, bytes: number) => {
    shard.join(token, joining(memberId, new Uint8Array(bytes), String(token)), NOW);
    settle();
  };
  for (let member = 1; member <= MEMBERS; member++) join(member, "", 1);
  for (let member = 1; member <= MEMBERS; member++) {
    join(10 + member, `c-${member}`, LIMITS.groupMetadataBytes / 4);
  }
  // The first one is asked again: the others have come since.
  join(11, "c-1", LIMITS.groupMetadataBytes / 4);
  const codes = [...outcomes].flatMap(([token, code]) => (token > 10 ? [code] : []));
  expect(codes.filter((code) => code === "LIMIT_EXCEEDED")).toHaveLength(2);
  expect(codes.filter((code) => code === "ok")).toHaveLength(MEMBERS - 2);
  expect(largest).toBeLessThan(LIMITS.groupMetadataBytes + 1_024);
  expect(shard.measure("g")?.membersCount).toBe(MEMBERS - 2);
});

// As after the fall of their coordinator. Each record names them all.
it("members that join again together are confirmed by one record", () => {
  const shard = new GroupShard(CONFIG);
  const commit = () => {
    const proposal = shard.proposals.take();
    if (proposal !== undefined) shard.proposals.onCommitted(proposal.sequence);
    return proposal?.proposals.flat().length;
  };
  const members = Array.from({ length: MEMBERS }, (_, index) => String(index));
  const metadata = new Uint8Array(1);
  for (const id of members) shard.join(0, joining("", metadata, id), NOW);
  for (const id of members) shard.join(0, joining(`c-${id}`, metadata, id), NOW);
  while (commit() !== undefined);
  shard.proposals.takeAnswers();
  for (const id of members) shard.join(0, joining(`c-${id}`, metadata, id), NOW);
  expect(shard.proposals.takeAnswers()).toEqual([]);
  expect(commit()).toBe(1);
  expect(shard.proposals.takeAnswers()).toHaveLength(MEMBERS);
});

it("a group is full when the ids of its members fill its record", () => {
  const shard = new GroupShard(CONFIG_OF_MANY);
  // Three bytes in the record for each character, and the member's id begins with it.
  const clientId = "\u20ac".repeat(LIMITS.groupIdCharacters);
  const codes = new Set<string | undefined>();
  let largest = 0;
  const join = (memberId: string, unique: string) => {
    const metadata = new Uint8Array(1);
    shard.join(0, { ...joining(memberId, metadata, unique), clientId }, NOW);
    for (let made = shard.proposals.take(); made !== undefined; made = shard.proposals.take()) {
      for (const { value } of made.proposals.flat())
        largest = Math.max(largest, value?.length ?? 0);
      shard.proposals.onCommitted(made.sequence);
    }
    for (const { result } of shard.proposals.takeAnswers()) codes.add(result.error?.code);
  };
  for (let member = 0; member < CONFIG_OF_MANY.maxSize; member++) join("", String(member));
  // All others wait for the first.
  join(`${clientId}-0`, "");
  expect(codes).toEqual(new Set([undefined, "GROUP_MAX_SIZE_REACHED"]));
  expect(largest).toBeGreaterThan(LIMITS.groupIdentitiesBytes / 2);
  expect(largest).toBeLessThan(LIMITS.groupIdentitiesBytes + LIMITS.groupMetadataBytes);
});
