/**
 * Caches the high watermarks of consumed partitions, and the timestamps at committed offsets.
 * Leaders are queried only during a scrape, with many partitions per message. If a leader does not
 * answer, the previous values stay.
 */
import type { MetadataImage } from "../../../core/metadata/image.ts";
import {
  type BrokerId,
  type LeaderEpoch,
  NONE,
  type Offset,
  type PartitionIndex,
  partitionKey,
  type TopicId,
} from "../../../core/model/ids.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import type { AnsweredPartition, AskedPartition } from "../../../core/replica/offsets-messages.ts";
import type { PeerAddress } from "../../../ports/peer-network.ts";
import type { Ports } from "../../../ports/ports.ts";
import { answerOffsets, type LeaderLookup, sizeOf } from "./answer-offsets.ts";

export interface LogEndsOptions {
  readonly self: BrokerId;
  readonly image: () => MetadataImage;
  readonly interBrokerListenerName: string;
  readonly leaderHere: LeaderLookup;
}

export interface WantedPartition {
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  /** Committed ones. */
  readonly offsets: ReadonlySet<Offset>;
  /** The share group that `lockedCount` is about. */
  readonly shareGroupId?: string;
  /** The epoch that `lossOffset` is about. */
  readonly lossEpoch?: LeaderEpoch | undefined;
}

interface KnownPartition {
  readonly logStartOffset?: Offset | undefined;
  readonly highWatermark: Offset;
  readonly lockedCount?: number | undefined;
  readonly lossOffset?: Offset | undefined;
  /** By committed offset. */
  readonly waiting: ReadonlyMap<Offset, WaitingRecord>;
}

/** The first record that a consumer at a committed offset has not received. */
interface WaitingRecord {
  /** -1 if there is no such record, or it has no timestamp. */
  readonly timestamp: number;
  /** The markers and aborted records before it. */
  readonly skippedCount: number;
  /** The record exists and can no longer be aborted, so the leader need not be asked again. */
  readonly isFinal: boolean;
}

/** The longest that a scrape waits for an unresponsive leader. */
const DEADLINE_MS = 1_000;
/** The most offsets per partition in one message. The partition itself counts as one item. */
const OFFSETS_COUNT = LIMITS.offsetsAskedCount - 1;
export class LogEnds {
  readonly #ports: Ports;
  readonly #options: LogEndsOptions;
  #known = new Map<string, KnownPartition>();

  constructor(ports: Ports, options: LogEndsOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  /** High watermark; undefined until the leader has answered once. */
  highWatermark(topicId: TopicId, partition: PartitionIndex): Offset | undefined {
    return this.#known.get(partitionKey(topicId, partition))?.highWatermark;
  }

  /** 0 until the leader has answered once. */
  logStartOffset(topicId: TopicId, partition: PartitionIndex): Offset {
    return this.#known.get(partitionKey(topicId, partition))?.logStartOffset ?? 0;
  }

  /** Undefined unless the leader has answered the last refresh. */
  lossOffset(topicId: TopicId, partition: PartitionIndex): Offset | undefined {
    return this.#known.get(partitionKey(topicId, partition))?.lossOffset;
  }

  /** The records that the share group's members held at the last refresh. */
  lockedCount(topicId: TopicId, partition: PartitionIndex): number {
    return this.#known.get(partitionKey(topicId, partition))?.lockedCount ?? 0;
  }

  /** The timestamp of the first record at or after the offset, in ms since 1970. */
  timestamp(topicId: TopicId, partition: PartitionIndex, offset: Offset): number | undefined {
    const waiting = this.#known.get(partitionKey(topicId, partition))?.waiting.get(offset);
    return waiting?.timestamp === NONE ? undefined : waiting?.timestamp;
  }

  /** How many markers and aborted records follow the offset directly. They are not lag. */
  skippedCount(topicId: TopicId, partition: PartitionIndex, offset: Offset): number {
    return (
      this.#known.get(partitionKey(topicId, partition))?.waiting.get(offset)?.skippedCount ?? 0
    );
  }

  /** Asks for all that is wanted and forgets the rest. Settles within a second or so. */
  async refresh(wanted: readonly WantedPartition[]): Promise<void> {
    const before = this.#known;
    this.#known = new Map();
    const byLeader = new Map<BrokerId, AskedPartition[]>();
    const { topics } = this.#options.image();
    for (const { lossEpoch, offsets, partition, shareGroupId, topicId } of wanted) {
      const key = partitionKey(topicId, partition);
      const known = before.get(key);
      const waiting = new Map<Offset, WaitingRecord>();
      const unknown: Offset[] = [];
      for (const offset of offsets) {
        const record = known?.waiting.get(offset);
        if (record !== undefined) waiting.set(offset, record);
        if (!record?.isFinal) unknown.push(offset);
      }
      if (known !== undefined) {
        this.#known.set(key, {
          logStartOffset: known.logStartOffset,
          highWatermark: known.highWatermark,
          waiting,
        });
      }
      const leader = topics.get(topicId)?.partitions[partition]?.leader ?? NONE;
      if (leader === NONE) continue;
      const asked = byLeader.get(leader) ?? [];
      asked.push({
        topicId,
        partition,
        offsets: unknown,
        ...(shareGroupId && { shareGroupId }),
        ...(lossEpoch !== undefined && { lossEpoch }),
      });
      byLeader.set(leader, asked);
    }
    await Promise.all([...byLeader].map(([leader, asked]) => this.#ask(leader, asked)));
  }

  async #ask(leader: BrokerId, asked: readonly AskedPartition[]): Promise<void> {
    const { image, interBrokerListenerName, leaderHere, self } = this.#options;
    if (leader === self) {
      this.#take(asked, await answerOffsets(this.#ports, leaderHere, asked));
      return;
    }
    const address = image()
      .brokers.get(leader)
      ?.endpoints.find(({ name }) => name === interBrokerListenerName);
    if (address !== undefined) await this.#askAt(address, asked);
  }

  /** Never rejects: a broken stream counts as no answer. */
  #askAt(address: PeerAddress, asked: readonly AskedPartition[]): Promise<void> {
    const { network, timers } = this.#ports;
    const questions = inMessages(asked);
    return new Promise((resolve) => {
      const { host, port } = address;
      const stream = network.open({ host, port }, "offsets");
      let leftCount = questions.length;
      const done = (): void => {
        timer.cancel();
        stream.close();
        resolve();
      };
      const timer = timers.after(DEADLINE_MS, done);
      stream.onEnd = done;
      stream.onMessage = ({ id, partitions }) => {
        const question = questions[id];
        if (question === undefined) return;
        this.#take(question, partitions);
        leftCount--;
        if (leftCount === 0) done();
      };
      for (const [id, partitions] of questions.entries()) stream.send({ id, partitions });
    });
  }

  #take(asked: readonly AskedPartition[], answered: readonly AnsweredPartition[]): void {
    const offsetsOf = new Map(
      asked.map(({ offsets, partition, topicId }) => [partitionKey(topicId, partition), offsets]),
    );
    for (const { highWatermark, partition, topicId, ...given } of answered) {
      const key = partitionKey(topicId, partition);
      const waiting = new Map(this.#known.get(key)?.waiting);
      const stableOffset = highWatermark - (given.unstableCount ?? 0);
      offsetsOf.get(key)?.forEach((offset, index) => {
        const timestamp = given.timestamps[index] ?? NONE;
        const skippedCount = given.skippedCounts?.[index] ?? 0;
        const isFinal = timestamp !== NONE && offset + skippedCount < stableOffset;
        waiting.set(offset, { timestamp, skippedCount, isFinal });
      });
      this.#known.set(key, {
        logStartOffset: given.logStartOffset,
        highWatermark,
        waiting,
        lockedCount: given.lockedCount,
        lossOffset: given.lossOffset,
      });
    }
  }
}

/** A partition with more offsets than a message takes comes in several. */
function inMessages(asked: readonly AskedPartition[]): readonly (readonly AskedPartition[])[] {
  const messages: AskedPartition[][] = [];
  let last: AskedPartition[] = [];
  let size = 0;
  for (const { offsets, ...name } of asked) {
    for (let at = 0; at === 0 || at < offsets.length; at += OFFSETS_COUNT) {
      const some = { ...name, offsets: offsets.slice(at, at + OFFSETS_COUNT) };
      const items = sizeOf({ partitions: [some] });
      if (last.length === 0 || size + items > LIMITS.offsetsAskedCount) {
        last = [];
        size = 0;
        messages.push(last);
      }
      last.push(some);
      size += items;
    }
  }
  return messages;
}
