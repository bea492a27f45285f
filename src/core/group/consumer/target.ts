/**
 * Brings a group's target up to date: matches its patterns, compares its topics with the metadata, and
 * runs the assignor. This is a generator, so that a large group does not stall the event loop. The
 * group may change between two steps. The result is then the target of an earlier group epoch, and
 * another run follows.
 */

import { compareText } from "../../base/text.ts";
import { PROPOSAL_MAX_BYTES, recordBytes } from "../../coordinator/proposal-queue.ts";
import { isDefaultLetterTopic } from "../../model/dead-letters.ts";
import type { TopicId } from "../../model/ids.ts";
import { LIMITS } from "../../model/limits.ts";
import type { Now } from "../calls.ts";
import type { TopicCatalog } from "../kind.ts";
import type { Assignment, AssignorInput, AssignorMember, ServerAssignor } from "./assignor.ts";
import type { ConsumerEnvironment } from "./environment.ts";
import type { ConsumerGroup, ConsumerMember } from "./group.ts";
import { areEqual, countOf, NO_PARTITIONS } from "./partitions.ts";
import { encodeKey, encodeValue } from "./records.ts";

export type Steps<Result = void> = Generator<void, Result, void>;

/** The pause after a target that was too large. */
const TOO_LARGE_PAUSE_MS = 600_000;
/** About how many partitions or topic names one step handles. */
const STEP_ITEMS = 1_000;
/** The cost of a member in a step, apart from its partitions and topics. */
const MEMBER_ITEMS = 10;
/** Leaves room in the proposal for the records of the heartbeat that caused the assignment. */
const TARGET_MAX_BYTES = PROPOSAL_MAX_BYTES / 2;

export function* updateTarget(
  group: ConsumerGroup,
  environment: ConsumerEnvironment,
  now: () => Now,
): Steps {
  yield* matchPatterns(group, environment, now);
  let { epoch } = group;
  const members = [...group.members.values()];
  const input = yield* inputOf(group, members, environment.topics);
  if (group.epoch === epoch) {
    const metadataHash = hashOf(input.partitionCounts);
    if (metadataHash !== group.metadataHash) {
      group.metadataHash = metadataHash;
      if (epoch === group.targetEpoch) epoch++;
      group.setEpoch(epoch);
    }
  }
  if (epoch === group.targetEpoch || now().monotonicMs < group.nextAssignmentMs) return;
  const { assignmentIntervalMs, assignors } = environment.settingsOf(group.id);
  const targets = yield* preferredAssignor(group, assignors).assign(input);
  const changes = [];
  let bytes = 0;
  let items = 0;
  for (const [index, member] of members.entries()) {
    const { memberId } = input.members[index] as AssignorMember;
    const target: Assignment = targets.get(memberId) ?? NO_PARTITIONS;
    if (!areEqual(target, member.target)) {
      const key = encodeKey("target", group.id, memberId);
      const record = { key, value: encodeValue("target", target) };
      bytes += recordBytes(record);
      changes.push({ member, memberId, target, record });
    }
    items += MEMBER_ITEMS + countOf(target);
    if (items < STEP_ITEMS) continue;
    items = 0;
    yield;
  }
  group.nextAssignmentMs = now().monotonicMs + assignmentIntervalMs;
  if (bytes > TARGET_MAX_BYTES) {
    group.nextAssignmentMs += TOO_LARGE_PAUSE_MS;
    return;
  }
  for (const { member, memberId, record, target } of changes) {
    if (group.members.get(member.id) !== member) continue;
    member.target = target;
    if (member.id === memberId) group.unwritten.push(record);
    else group.write("target", member.id, target);
  }
  group.setTargetEpoch(epoch, now().wallMs);
}

/** The assignor that most members ask for, or the default. */
export function preferredAssignor(
  group: ConsumerGroup,
  assignors: readonly ServerAssignor[],
): ServerAssignor {
  const votes = new Map<string | null, number>();
  for (const { metadata } of group.members.values()) {
    votes.set(metadata.assignor, (votes.get(metadata.assignor) ?? 0) + 1);
  }
  const votesOf = ({ name }: ServerAssignor): number => votes.get(name) ?? 0;
  return assignors.reduce((best, other) => (votesOf(other) > votesOf(best) ? other : best));
}

export function areSameNames(left: readonly string[], right: readonly string[]): boolean {
  return left === right || (left.length === right.length && left.every((n, i) => n === right[i]));
}

function* matchPatterns(
  group: ConsumerGroup,
  environment: ConsumerEnvironment,
  now: () => Now,
): Steps {
  for (const [pattern, subscribed] of [...group.patterns]) {
    const { mayDescribe } = subscribed;
    if (mayDescribe === undefined || subscribed.staleAtMs > now().monotonicMs) continue;
    subscribed.staleAtMs = now().monotonicMs + environment.settingsOf(group.id).patternRefreshMs;
    const matches = environment.compilePattern(pattern);
    const topics: string[] = [];
    let bytes = 0;
    for (const topic of [...environment.topics.names()]) {
      // One name can take milliseconds with the largest pattern.
      yield;
      if (isDefaultLetterTopic(topic) || !matches(topic) || !mayDescribe(topic)) continue;
      bytes += topic.length;
      if (bytes <= LIMITS.groupSubscriptionBytes) topics.push(topic);
    }
    topics.sort(compareText);
    if (group.patterns.get(pattern) !== subscribed) continue;
    if (subscribed.topics !== undefined && areSameNames(subscribed.topics, topics)) continue;
    subscribed.topics = topics;
    group.write("pattern", pattern, { topics, timestampMs: now().wallMs });
    group.setEpoch(group.epoch + 1);
  }
}

function* inputOf(
  group: ConsumerGroup,
  members: readonly ConsumerMember[],
  catalog: TopicCatalog,
): Steps<AssignorInput> {
  const partitionCounts = new Map<TopicId, number>();
  const subscriptions = new Map<string, ReadonlySet<TopicId>>();
  // A static member may take another member's former id between two steps.
  const ids = members.map(({ id }) => id);
  const inputs: AssignorMember[] = [];
  let items = 0;
  for (const [index, { metadata, target }] of members.entries()) {
    const { instanceId, pattern, rackId } = metadata;
    const key = JSON.stringify([pattern, metadata.topics]);
    let topics = subscriptions.get(key);
    if (topics === undefined) {
      const found = new Set<TopicId>();
      for (const name of metadata.topics.concat(group.patterns.get(pattern)?.topics ?? [])) {
        const topic = catalog.byName(name);
        if (topic !== undefined) {
          found.add(topic.id);
          partitionCounts.set(topic.id, topic.partitionsCount);
        }
        if (++items % STEP_ITEMS === 0) yield;
      }
      topics = found;
      subscriptions.set(key, topics);
    }
    inputs.push({ memberId: ids[index] as string, instanceId, rackId, topics, current: target });
    items += MEMBER_ITEMS + metadata.topics.length;
    if (items < STEP_ITEMS) continue;
    items = 0;
    yield;
  }
  return { members: inputs, partitionCounts };
}

/** A 52-bit hash that does not depend on the order of the topics. It is 0 without topics. */
function hashOf(partitionCounts: ReadonlyMap<TopicId, number>): number {
  let low = 0;
  let high = 0;
  for (const [id, count] of partitionCounts) {
    low = (low + mix(id, count, 0x0100_0193)) >>> 0;
    high = (high + mix(id, count, 0x5bd1_e995)) >>> 0;
  }
  return (high >>> 12) * 2 ** 32 + low;
}

function mix(text: string, seed: number, multiplier: number): number {
  let hash = seed;
  for (let index = 0; index < text.length; index++) {
    hash = Math.imul(hash ^ (hash >>> 15) ^ text.charCodeAt(index), multiplier);
  }
  return hash;
}
