/**
 * Commits, deletes and expires the offsets of groups. A change is proposed at once, and becomes
 * visible in the group's offset table when its record is committed.
 */

import { utf8 } from "../../base/bytes.ts";
import {
  PROPOSAL_MAX_BYTES,
  type Proposal,
  type ProposalQueue,
  type ProposingProducer,
  recordBytes,
} from "../../coordinator/proposal-queue.ts";
import { STRING_MAX_BYTES } from "../../kafka-wire/reader.ts";
import { type LeaderEpoch, NONE, type PartitionIndex, type TopicId } from "../../model/ids.ts";
import { LIMITS } from "../../model/limits.ts";
import type {
  AnyGroupState,
  CommitOffset,
  DeleteOffsets,
  GroupError,
  PartitionResult,
} from "../calls.ts";
import type { MeasuredOffset } from "../classic/describe.ts";
import {
  judgeOffset,
  type PlacedPosition,
  refusedVerdicts,
  type Verdict,
  type Verdicts,
} from "../mirrored.ts";
import {
  encodeOffsetValue,
  type GroupRecord,
  type OffsetValue,
  offsetKeysOf,
} from "../offsets-topic/records.ts";
import type { TransactionalProducers } from "../transactional-producers.ts";
import { BARE_DORMANT_AFTER_MS, DORMANT_AFTER_MS, type Dormancy } from "./dormancy.ts";
import { type LossOf, movesBack, type OnUnknownLoss } from "./losses.ts";
import type { MisplacedOffset } from "./misplaced.ts";
import { isStable, latestValue, type OffsetChange, type OffsetTable } from "./offset-table.ts";
import { withExact } from "./wide-offset.ts";

export interface OffsetsConfig {
  /** `offset.metadata.max.bytes` */
  readonly offsetMetadataMaxBytes: number;
  /** `offsets.retention.minutes`, in ms. */
  readonly offsetsRetentionMs: number;
  /** Nobody has set that retention, so unused offsets become dormant. */
  readonly isRetentionDefault?: boolean;
  /** The creation time of the newest partition. Undefined if the cluster stores no beginnings. */
  readonly lastCreatedMs?: () => number | undefined;
  /** The offsets of a mirrored or demoted topic do not expire. */
  readonly isReadOnly?: (topicId: TopicId) => boolean;
  /** When the topic became a mirror, if it is one. */
  readonly mirrorSinceMs?: (topicId: TopicId) => number | undefined;
  readonly lossEpoch?: (topicId: TopicId, partition: PartitionIndex) => LeaderEpoch | undefined;
}

/** A classic group or a consumer group. */
export interface OffsetOwner {
  readonly id: string;
  readonly offsets: OffsetTable;
  readonly proposedSequence: number;
  readonly state: AnyGroupState;
  readonly stateTimestampMs: number;
  readonly members: { readonly size: number };
  /** Clients that have a member id and have not joined with it yet. */
  readonly pending: { readonly size: number };
  /** Undefined if the subscriptions are not known. */
  readonly subscribedTopics: ReadonlySet<string> | undefined;
  isSubscribedTo(topic: string): boolean;
}

export interface ProposedOffsets {
  /** The proposal that the answer must wait for. */
  readonly sequence: number;
  readonly partitions: readonly PartitionResult[];
}

type Proposer = Pick<ProposalQueue<unknown>, "propose">;

/** UTF-8 takes at most three bytes for one UTF-16 code unit. */
const UTF8_LONGEST = 3;

export class OffsetManager {
  readonly #config: OffsetsConfig;
  readonly #proposals: Proposer;

  constructor(config: OffsetsConfig, proposals: Proposer) {
    this.#config = config;
    this.#proposals = proposals;
  }

  /** With a `producer`, the offsets become visible only when its transaction commits. */
  commit(
    group: OffsetOwner,
    offsets: readonly CommitOffset[],
    wallMs: number,
    producer?: ProposingProducer,
  ): ProposedOffsets {
    const changes: OffsetChange[] = [];
    const partitions = offsets.map((one): PartitionResult => {
      const { topic, partition, offset, leaderEpoch, metadata, retentionMs, topicId } = one;
      const error = this.#metadataRefusal(metadata) ?? outdatedRefusal(group, one);
      if (error === undefined) {
        let value: OffsetValue = {
          offset,
          leaderEpoch,
          metadata,
          commitTimestampMs: wallMs,
          expireTimestampMs: expiryOf(retentionMs, wallMs),
          topicId,
        };
        const mirrorSinceMs = this.#config.mirrorSinceMs?.(topicId ?? "");
        if (mirrorSinceMs !== undefined) value = { ...value, mirrorSinceMs };
        changes.push({
          topic,
          partition,
          value: withExact(this.#withLossEpoch(value, partition), one),
        });
      }
      return { topic, partition, error };
    });
    return { sequence: this.#propose(group, changes, producer), partitions };
  }

  /** The source has accepted the metadata, so only the record's format limits it. */
  copy(group: OffsetOwner, positions: readonly PlacedPosition[]): Verdicts {
    const changes: OffsetChange[] = [];
    const verdicts: Verdict[] = [];
    for (const position of positions) {
      const { leaderEpoch, metadata, offset, partition, readAtMs, topic, topicId } = position;
      const error = this.#metadataRefusal(metadata, STRING_MAX_BYTES);
      if (error !== undefined) return refusedVerdicts(error);
      const verdict = judgeOffset(group.offsets.get(topic, partition), position);
      verdicts.push(verdict);
      if (verdict !== "write") continue;
      const times = { commitTimestampMs: readAtMs, expireTimestampMs: NONE };
      changes.push({
        topic,
        partition,
        value: this.#withLossEpoch(
          { offset, leaderEpoch, metadata, ...times, topicId, isCopied: true },
          partition,
        ),
      });
    }
    this.#propose(group, changes);
    return { error: undefined, verdicts };
  }

  #withLossEpoch(value: OffsetValue, partition: PartitionIndex): OffsetValue {
    const lossEpoch = this.#config.lossEpoch?.(value.topicId ?? "", partition);
    return lossEpoch === undefined ? value : { ...value, lossEpoch };
  }

  /** KIP-496: deletes only offsets of topics that the group does not subscribe to. */
  delete(group: OffsetOwner, request: DeleteOffsets): ProposedOffsets {
    const changes: OffsetChange[] = [];
    const partitions = request.partitions.map(({ topic, partition }): PartitionResult => {
      if (group.members.size > 0 && group.isSubscribedTo(topic)) {
        const message = `group ${group.id} consumes topic ${topic}`;
        const error: GroupError = { code: "GROUP_SUBSCRIBED_TO_TOPIC", message, field: "topic" };
        return { topic, partition, error };
      }
      if (group.offsets.get(topic, partition) !== undefined) {
        changes.push({ topic, partition, value: undefined });
      }
      return { topic, partition, error: undefined };
    });
    return { sequence: this.#propose(group, changes), partitions };
  }

  /** Deletes a deleted topic's offsets, but not those of a newer topic with the same name. */
  onTopicDeleted(group: OffsetOwner, topic: string, topicId: TopicId): void {
    const changes: OffsetChange[] = [];
    for (const [partition, entry] of group.offsets.entriesOf(topic)) {
      if ((latestValue(entry)?.topicId ?? topicId) !== topicId) continue;
      changes.push({ topic, partition, value: undefined });
    }
    this.#propose(group, changes);
  }

  moveBack(group: OffsetOwner, ...losses: [LossOf, OnUnknownLoss]): void {
    this.#propose(group, movesBack(group.offsets, ...losses));
  }

  /**
   * Deletes the offsets of deleted topics, and moves those of renamed ones, also in open transactions.
   * An old key is deleted after its copy, so the next coordinator repeats an interrupted move.
   */
  place(
    group: OffsetOwner,
    misplaced: readonly MisplacedOffset[],
    producers: Pick<TransactionalProducers, "add" | "writerOf">,
  ): void {
    const table = group.offsets;
    const deletion = ({ partition, topic }: MisplacedOffset): OffsetChange => ({
      topic,
      partition,
      value: undefined,
    });
    // A deleted topic may have had the name that a renamed one has now.
    this.#propose(group, misplaced.filter(({ renamed }) => renamed === undefined).map(deletion));
    for (const old of misplaced) {
      const { partition, renamed } = old;
      const entry = table.get(old.topic, partition);
      if (renamed === undefined || entry === undefined) continue;
      const { id: topicId, name: topic } = renamed;
      const copy = (value: OffsetValue): OffsetChange => ({
        topic,
        partition,
        value: { ...value, topicId },
      });
      if (entry.value !== undefined) {
        // The value is already committed, and a fetch that missed it would reset the consumer.
        table.replay(copy(entry.value));
        this.#propose(group, [copy(entry.value)]);
      }
      for (const { producerId, value } of entry.transactional) {
        if (value === undefined) continue;
        const writer = producers.writerOf(producerId);
        this.#propose(group, [copy(value)], writer);
        producers.add(writer, { table, topic, partition });
      }
      this.#propose(group, [deletion(old)]);
    }
  }

  /**
   * KIP-211: an empty group loses an offset once the group has been empty, and the offset unchanged,
   * for the retention time. KIP-496: a stable consumer group loses the offsets of topics that it does
   * not subscribe to, once their last commit is older than the retention time.
   *
   * Returns true, and proposes nothing, if the group is empty and keeps nothing. The caller then
   * deletes the whole group. Without offsets, a group that had members still keeps its beginning.
   */
  expire(
    group: OffsetOwner,
    wallMs: number,
    retentionMs = this.#config.offsetsRetentionMs,
  ): boolean {
    const { isEmpty, knowsTopics } = usageOf(group);
    if (!isEmpty && !knowsTopics) return false;
    const changes: OffsetChange[] = [];
    const hasBeginning =
      group.stateTimestampMs !== NONE && this.#config.lastCreatedMs?.() !== undefined;
    let kept = !isEmpty || (hasBeginning && wallMs - group.stateTimestampMs < retentionMs);
    for (const [topic, partition, entry] of group.offsets.entries()) {
      if (knowsTopics && group.isSubscribedTo(topic)) continue;
      const { value } = entry;
      if (
        isStable(entry) &&
        value !== undefined &&
        this.#isExpired(group, value, wallMs, retentionMs)
      ) {
        // A copied offset gets a full retention time after the promotion.
        const renewed = value.isCopied
          ? { ...value, isCopied: false, commitTimestampMs: wallMs }
          : undefined;
        changes.push({ topic, partition, value: renewed });
        kept ||= renewed !== undefined;
      } else kept = true;
    }
    if (kept) this.#propose(group, changes);
    return !kept;
  }

  /** Returns undefined if nothing of the group is dormant. */
  dormancy(group: OffsetOwner, beganMs: number, wallMs: number): Dormancy | undefined {
    const { isEmpty, knowsTopics } = usageOf(group);
    if (!this.#config.isRetentionDefault || (!isEmpty && !knowsTopics)) return undefined;
    const offsets: MeasuredOffset[] = [];
    let activeMs = isEmpty ? group.stateTimestampMs : wallMs;
    const afterMs = group.offsets.isEmpty ? BARE_DORMANT_AFTER_MS : DORMANT_AFTER_MS;
    let isWhole = wallMs - activeMs >= afterMs;
    for (const [topic, partition, entry] of group.offsets.entries()) {
      if (!isEmpty && group.isSubscribedTo(topic)) continue;
      const { value } = entry;
      activeMs = Math.max(activeMs, value?.commitTimestampMs ?? NONE);
      const isPlain = isStable(entry) && value?.expireTimestampMs === NONE && !value.isCopied;
      if (isPlain && this.#isExpired(group, value, wallMs, DORMANT_AFTER_MS)) {
        offsets.push({ topic, partition, offset: value.offset });
      } else isWhole = false;
    }
    if (!isWhole && offsets.length === 0) return undefined;
    return { isWhole, offsets, ranMs: activeMs - beganMs };
  }

  /**
   * Returns what an answer has to wait for. A group that loses its last offset stays until `expire`, as
   * in Kafka: tools delete a topic or offsets first and then the group, and expect to find it.
   */
  #propose(
    group: OffsetOwner,
    changes: readonly OffsetChange[],
    producer?: ProposingProducer,
  ): number {
    if (changes.length === 0) return group.proposedSequence;
    const { id, offsets } = group;
    const keyOf = offsetKeysOf(id);
    const records = changes.map(({ topic, partition, value }): GroupRecord => {
      offsets.begin(topic, partition);
      return {
        key: keyOf(topic, partition),
        value: value === undefined ? null : encodeOffsetValue(value),
      };
    });
    const finish = (): void => {
      for (const change of changes) offsets.finish(change, producer?.producerId);
    };
    return proposeOffsetRecords(this.#proposals, records, finish, producer);
  }

  #isExpired(group: OffsetOwner, value: OffsetValue, wallMs: number, retentionMs: number): boolean {
    if (this.#config.isReadOnly?.(value.topicId ?? "")) return false;
    if (value.expireTimestampMs !== NONE) return wallMs >= value.expireTimestampMs;
    // A copied offset is renewed instead, which must happen before it can become dormant.
    const isRenewedEarly = value.isCopied && this.#config.isRetentionDefault;
    return (
      wallMs - unusedSinceMs(group, value) >= (isRenewedEarly ? DORMANT_AFTER_MS : retentionMs)
    );
  }

  #metadataRefusal(
    metadata: string,
    most = this.#config.offsetMetadataMaxBytes,
  ): GroupError | undefined {
    // Kafka counts characters against this setting, despite its name.
    if (metadata.length > most) {
      return metadataTooLarge(`${metadata.length} characters; the limit is ${most}`);
    }
    if (metadata.length * UTF8_LONGEST <= STRING_MAX_BYTES) return undefined;
    const bytes = utf8(metadata).length;
    if (bytes <= STRING_MAX_BYTES) return undefined;
    return metadataTooLarge(`${bytes} bytes; the limit is ${STRING_MAX_BYTES}`);
  }
}

/**
 * Proposes records that do not depend on each other, and returns the last sequence number. They form
 * one atomic proposal unless they exceed a batch, or the number of offsets that one request may name.
 * `onCommitted` runs when all of them are committed.
 */
export function proposeOffsetRecords(
  proposals: Proposer,
  records: readonly GroupRecord[],
  onCommitted: () => void,
  producer?: ProposingProducer,
): number {
  const proposalOf = (part: GroupRecord[]): Proposal =>
    producer === undefined ? part : Object.assign(part, { producer });
  let proposal: GroupRecord[] = [];
  let bytes = 0;
  for (const record of records) {
    const size = recordBytes(record);
    if (bytes + size > PROPOSAL_MAX_BYTES || proposal.length === LIMITS.offsetsPerRequestCount) {
      proposals.propose(proposalOf(proposal));
      proposal = [];
      bytes = 0;
    }
    proposal.push(record);
    bytes += size;
  }
  return proposals.propose(proposalOf(proposal), onCommitted);
}

/** Offsets are unused only in an empty group, or in one whose subscriptions are known. */
function usageOf(group: OffsetOwner): { readonly isEmpty: boolean; readonly knowsTopics: boolean } {
  return {
    isEmpty: group.state === "Empty" && group.pending.size === 0,
    knowsTopics: group.state === "Stable" && group.subscribedTopics !== undefined,
  };
}

function unusedSinceMs(group: OffsetOwner, value: OffsetValue): number {
  const emptySinceMs = group.state === "Empty" ? group.stateTimestampMs : NONE;
  return Math.max(value.commitTimestampMs, emptySinceMs);
}

/** Clamped, so that any retention gives a time that a record can hold and that is not -1. */
function expiryOf(retentionMs: number, wallMs: number): number {
  if (retentionMs === NONE) return NONE;
  return Math.min(Math.max(0, wallMs + retentionMs), Number.MAX_SAFE_INTEGER);
}

function metadataTooLarge(size: string): GroupError {
  return { code: "OFFSET_METADATA_TOO_LARGE", message: `metadata has ${size}`, field: "metadata" };
}

function outdatedRefusal(
  { offsets }: OffsetOwner,
  { partition, replaces, topic }: CommitOffset,
): GroupError | undefined {
  if (replaces === undefined) return undefined;
  const entry = offsets.get(topic, partition);
  const { metadata = "", offset = NONE } = entry?.value ?? {};
  const isSame = offset === replaces.offset && metadata === replaces.metadata;
  if (isSame && (entry === undefined || isStable(entry))) return undefined;
  const message = "another commit has changed the offset or its metadata; read them again";
  return { code: "INVALID_UPDATE_VERSION", message, field: "replaces" };
}
