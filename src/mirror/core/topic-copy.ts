/** The copy of one topic: its partitions, and the rules that follow from its settings and its mark. */

import { count } from "../../core/base/text.ts";
import {
  type DescribedMirror,
  isRetentionKey,
  type MirrorStop,
} from "../../core/metadata/mirrors.ts";
import type { Offset, TopicId } from "../../core/model/ids.ts";
import { REPARTITION_TOPICS } from "../../core/model/internal-topics.ts";
import type { Checksum } from "../../core/tier/document.ts";
import type { CopiedTopic } from "../context.ts";
import type { SourceSettings, SourceTopic } from "../source/source.ts";
import type { CopyOptions } from "./options.ts";
import type { CopyRules } from "./partition/rules.ts";
import { PartitionCopy } from "./partition-copy.ts";
import { retentionOf } from "./retention.ts";
import { copiedSettings, isOfOttla, lagLimitMs } from "./settings.ts";

/** A first copy begins where the source's retention is deleting, so it skips what it misses there. */
export function isFirstCopy({ caughtUpMs, wasDemoted }: DescribedMirror): boolean {
  return caughtUpMs === null && !wasDemoted;
}

export class TopicCopy implements CopiedTopic, CopyRules {
  readonly name: string;
  readonly sourceId: TopicId;
  readonly topicId: TopicId;
  readonly partitions: PartitionCopy[] = [];
  wasCaughtUp = false;
  followsStart = true;
  hasRetention = false;
  deleteRetentionMs = Infinity;
  safeSinceMs = -Infinity;
  mayEndInGap = false;
  /** When the source last confirmed the leaders. */
  confirmedAtMs = -Infinity;
  #isFirstCopy = false;
  readonly #options: CopyOptions;
  readonly #crc32c: Checksum;

  constructor(mirror: DescribedMirror, options: CopyOptions, crc32c: Checksum) {
    this.name = mirror.name;
    this.sourceId = mirror.source!.topicId;
    this.topicId = mirror.topicId;
    this.deleteRetentionMs = lagLimitMs(this.name, mirror.settings);
    this.#options = options;
    this.#crc32c = crc32c;
  }

  get skipsDeleted(): boolean {
    // The mark learns that the first copy has ended only with the next report.
    const isFirst = this.#isFirstCopy && this.caughtUpAtMs === -Infinity;
    return isFirst || this.#options.skipsDeleted(this.name);
  }

  get endOffsets(): readonly Offset[] {
    return this.partitions.map(({ endOffset }) => endOffset);
  }

  get caughtUpAtMs(): number {
    return this.partitions.reduce((least, one) => Math.min(least, one.caughtUpAtMs), Infinity);
  }

  get purgedAtMs(): number {
    return this.partitions.reduce((last, one) => Math.max(last, one.start.purgedAtMs), -Infinity);
  }

  get skipWarnings(): string[] {
    const skippedCount = this.partitions.reduce((sum, one) => sum + one.start.skippedCount, 0);
    if (skippedCount === 0) return [];
    const when = this.#options.skipsDeleted(this.name)
      ? ""
      : " during the first copy; if this keeps happening, copy faster or raise the source's retention";
    return [
      `topic ${this.name}: skipped ${count(skippedCount, "offset")} that the source had deleted${when}`,
    ];
  }

  get lag(): number {
    return this.partitions.reduce((sum, { lag }) => sum + lag, 0);
  }

  get stop(): MirrorStop | undefined {
    return this.partitions.find(({ stop }) => stop !== undefined)?.stop;
  }

  positionsAtMs(): number {
    return this.#options.positionsAtMs();
  }

  problem(nowMs: number): string | undefined {
    return this.partitions.map((one) => one.problem(nowMs)).find((text) => text !== undefined);
  }

  /** `clockOffsetMs` is the controller's clock minus the copier's. */
  setMark(mirror: DescribedMirror, clockOffsetMs: number): void {
    // The source of a demoted topic may have taken writes long before the demotion.
    const sinceMs = mirror.caughtUpMs ?? (mirror.wasDemoted ? -Infinity : mirror.sinceMs);
    this.safeSinceMs = sinceMs - clockOffsetMs;
    this.wasCaughtUp = mirror.caughtUpMs !== null;
    this.#isFirstCopy = isFirstCopy(mirror);
    this.followsStart =
      REPARTITION_TOPICS.test(this.name) || !mirror.overridden.some(isRetentionKey);
    this.hasRetention = retentionOf(mirror.settings) !== undefined;
    this.#grow(mirror.partitionsCount);
  }

  /** A longer retention of tombstones says nothing about those that were written before the change. */
  setSettings(settings: SourceSettings, isCaughtUp: boolean): void {
    const retentionMs = lagLimitMs(this.name, copiedSettings(settings).settings);
    this.deleteRetentionMs = isCaughtUp
      ? retentionMs
      : Math.min(retentionMs, this.deleteRetentionMs);
    this.mayEndInGap = retentionMs < Infinity && !isOfOttla(settings);
  }

  /** A partition that the target could not add keeps the topic from counting as caught up. */
  setLeaders({ topicId, partitions }: SourceTopic): void {
    if (topicId !== this.sourceId) return;
    this.#grow(partitions.length);
    for (const [index, { leader, leaderEpoch }] of partitions.entries())
      this.partitions[index]!.setLeader(leader, leaderEpoch, this.confirmedAtMs);
  }

  close(): void {
    for (const copy of this.partitions) copy.close();
  }

  #grow(partitionsCount: number): void {
    for (let index = this.partitions.length; index < partitionsCount; index++) {
      const startAt = this.#options.startAt.get(`${this.name}:${index}`) ?? 0;
      this.partitions.push(new PartitionCopy(this, index, startAt, this.#crc32c));
    }
  }
}
