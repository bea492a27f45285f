/**
 * Keeps one partition's remote log up to date, for one leader epoch. The work is done in rounds. A round
 * drops expired objects, stores a few new ones, writes the manifest and commits it.
 */

import { NO_REMOTE_LOG, type StoredRemoteLog } from "../../../core/metadata/remote-logs.ts";
import { type ErrorCode, OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import type { ProducerState } from "../../../core/replica/producer-states.ts";
import { runningBackupOf } from "../../../core/tier/backup-cut.ts";
import { tieredTopicOf } from "../../../core/tier/catalog.ts";
import { type Origin, objectName, type PartitionObjectKind } from "../../../core/tier/keys.ts";
import { EMPTY_MANIFEST, type Manifest, type ObjectEntry } from "../../../core/tier/manifest.ts";
import type { OffsetRange, PartitionBackup } from "../../../core/tier/restore-point.ts";
import { RetentionHold } from "../../../core/tier/retention-hold.ts";
import {
  bytesFrom,
  holdsRecordsBelow,
  isExpired,
  isPrefixOf,
  isUploadDue,
  joinRanges,
  planUpload,
  type UploadPlan,
  type UploadPolicy,
  untieredBytes,
} from "../../../core/tier/upload-rules.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import { Serial } from "../../storage/serial.ts";
import { markDamaged } from "../backup/object-check.ts";
import type { ImageWatch } from "../image-watch.ts";
import { unlessDamaged } from "../unless-damaged.ts";
import type { CommitBatcher } from "./commit-batcher.ts";
import { CompactionGuard } from "./compaction-guard.ts";
import { CopyRepair } from "./copy-repair.ts";
import { trimObject } from "./erased-records.ts";
import { type CopyResources, LogCopy } from "./log-copy.ts";
import { ManifestDraft } from "./manifest-draft.ts";
import { type Base, PartitionCommits } from "./partition-commits.ts";
import { PinnedLog } from "./pinned-log.ts";

export interface UploadResources extends CopyResources {
  readonly watch: ImageWatch;
  readonly batcher: CommitBatcher;
  readonly policyOf: (leader: LeaderReplica) => UploadPolicy;
  /** For how long a backup has been running. Undefined if none is. */
  readonly backupAgeMs: () => number | undefined;
  /** Runs the part of a round that calls the store, when it is this partition's turn. */
  readonly withStore: <Result>(work: () => Promise<Result>) => Promise<Result>;
}

/** A failed round loses at most this many objects. */
const ROUND_OBJECTS_COUNT = 16;
/** A compacted log must not fill the disk while the store is down. */
const CLEANER_WAIT_MS = 3_600_000;
/** The log or its copy changed during a round. The next one starts from the new state. */
const OVERTAKEN: ReadonlySet<ErrorCode> = new Set([
  "OFFSET_OUT_OF_RANGE",
  "INVALID_UPDATE_VERSION",
]);
const OVERTAKEN_ROUNDS_COUNT = 5;
/** A store that loses each replacement must not keep a backup running. */
const REPAIRS_COUNT = 6;
/** Without a backup, deleted records leave the objects at the pace of the sweep. */
const ERASURE_INTERVALS = 60;

interface Round extends Base, UploadPlan {
  readonly policy: UploadPolicy;
  /** The end of the backup, if the round is for one. */
  readonly cut: Offset | undefined;
  /** The offsets that may be uploaded. */
  readonly from: Offset;
  readonly upTo: Offset;
}

/** What decides whether a round has work, so that an idle partition never calls the store. */
interface Summary {
  readonly manifest: string;
  readonly first: ObjectEntry | undefined;
  readonly cleanedOffset: Offset | undefined;
}

export class PartitionUploader {
  readonly leader: LeaderReplica;
  readonly commits: PartitionCommits;
  readonly #shared: UploadResources;
  readonly #guard: CompactionGuard;
  readonly #local: PinnedLog;
  readonly #work = new Serial();
  #summary: Summary | undefined;
  /** The manifest of a copy that cannot be continued. */
  #spoiled: string | undefined;
  /** The latest revision for which objects were written. They cannot be swept until it is used. */
  #writtenRevision = 0;
  #dueSinceMs: number | undefined;
  #reported: string | undefined;
  /** The backup whose latest attempt has all that it needs of this partition. */
  #capturedFor: string | undefined;
  #intervalsCount = 0;
  readonly #retentionHold = new RetentionHold();

  constructor(shared: UploadResources, leader: LeaderReplica) {
    this.leader = leader;
    this.#shared = shared;
    this.commits = new PartitionCommits(leader, shared.watch, shared.batcher);
    this.#guard = new CompactionGuard(leader, () => this.#cleanerLimit());
    this.#local = new PinnedLog(leader, {
      clock: shared.ports.clock,
      runningBackupId: () => shared.watch.image().backups?.running?.id,
      remote: () => this.commits.remote,
    });
  }

  /** The bytes that should be in the store and are not, and for how long an upload has been due. */
  lag(): { readonly bytes: number; readonly ageMs: number } {
    const { log, highWatermark } = this.leader;
    const policy = this.#shared.policyOf(this.leader);
    const { kept, startOffset } = planUpload(this.commits.remote, log, policy);
    const from = kept?.endOffset ?? startOffset;
    const isDue =
      uploadsAhead(policy) &&
      from < log.lastStableOffset(highWatermark) &&
      isUploadDue(log, from, this.#shared.objectBytes);
    const nowMs = this.#shared.ports.clock.monotonicMs();
    this.#dueSinceMs = isDue ? (this.#dueSinceMs ?? nowMs) : undefined;
    const bytes = uploadsAhead(policy) ? bytesFrom(log, from) : 0;
    return { bytes, ageMs: nowMs - (this.#dueSinceMs ?? nowMs) };
  }

  /** Uploads what is due, applies retention, and follows the topic's settings. */
  async maintain(): Promise<void> {
    this.lag();
    // Later records wait for the next call, so that a backup gets its turn on a busy partition.
    const { highWatermark } = this.leader;
    await this.#work.run(async () => {
      const round = await this.#rounds(undefined, highWatermark);
      const isDue = ++this.#intervalsCount % ERASURE_INTERVALS === 0;
      if (isDue && this.#mayHoldErased(round)) await this.#repairedRounds(undefined, highWatermark);
    });
    this.#dueSinceMs = undefined;
  }

  /** See `Uploader.pin`. */
  pin(): Offset {
    const { policyOf } = this.#shared;
    const { startOffset } = planUpload(this.commits.remote, this.leader.log, policyOf(this.leader));
    this.#local.pin(startOffset);
    this.#capturedFor = undefined;
    return startOffset;
  }

  /** See `Uploader.capture`. */
  capture(cut: Offset): Promise<PartitionBackup> {
    return this.#local.releaseAfter(this.#work.run(() => this.#capture(cut)));
  }

  async #capture(cut: Offset): Promise<PartitionBackup> {
    const { name, highWatermark } = this.leader;
    if (cut > highWatermark) {
      const message = `offset ${cut} of ${this.#name} is above the high watermark ${highWatermark}`;
      throw new OttlaError("OFFSET_OUT_OF_RANGE", message);
    }
    const backupId = runningBackupOf(this.#shared.watch.image(), name.topic);
    const round = await this.#repairedRounds(cut, cut);
    const startOffset = Math.min(round.startOffset, cut);
    const kept = startOffset < cut ? round.kept : undefined;
    const needsTail = Math.max(round.from, startOffset) < cut;
    const tail = needsTail ? await this.#shared.withStore(() => this.#storeTail(round, cut)) : [];
    const tailBytes = tail.reduce((sum, { dataBytes }) => sum + dataBytes, 0);
    const missing = joinRanges(round.missing, startOffset, cut);
    this.#capturedFor = backupId;
    return {
      topicId: name.topicId,
      partition: name.partition,
      startOffset,
      endOffset: cut,
      manifest: kept?.manifest ?? null,
      tail,
      sizeBytes: (kept?.sizeBytes ?? 0) + tailBytes,
      ...(missing.length > 0 && { missing }),
    };
  }

  get #name(): string {
    return `${this.leader.name.topic}-${this.leader.name.partition}`;
  }

  /** Like `#rounds`, and then replaces the objects that are lost or hold erased records. */
  async #repairedRounds(
    cut: Offset | undefined,
    goal: Offset,
  ): Promise<Round & { readonly missing: readonly OffsetRange[] }> {
    const { leader } = this;
    for (let count = 1; ; count++) {
      const round = await this.#rounds(cut, goal);
      const { kept, origin } = round;
      if (kept === undefined) return { ...round, missing: [] };
      const { swapsCount } = leader.log.compaction;
      const isCompacted = this.#isCompactedCopy(round);
      const repair = new CopyRepair(this.#shared, {
        leader,
        local: this.#local,
        remote: kept,
        startOffset: round.startOffset,
        isCompacted,
        mayBeCleaned: isCompacted && this.#guard.mayBeStale,
        nameOf: (kind, offset) => this.#nameOf(kind, offset, origin),
      });
      const { missing, next, startOffset } = await this.#shared.withStore(() => repair.run());
      if (next === undefined && missing[0]?.name === kept.manifest) this.#reportOnce(kept);
      if (next === undefined) this.#guard.comparedAt = swapsCount;
      const isLast = count === REPAIRS_COUNT;
      if (next === undefined || (isLast && (cut === undefined || missing.length > 0)))
        return { ...round, startOffset, missing };
      if (isLast)
        throw new OttlaError(
          "OFFSET_OUT_OF_RANGE",
          `the objects of ${this.#name} still hold deleted records`,
        );
      if (next === "new-copy") this.#spoiled = kept.manifest;
      else {
        await this.#rewrite(round, false, next).catch((error: unknown) => {
          if (!isUncommittable(round, error)) throw error;
        });
      }
    }
  }

  /** The error gives the leader a chance to replace the manifest before the controller asks again. */
  #reportOnce({ manifest }: StoredRemoteLog): void {
    if (this.#reported === manifest) return;
    this.#reported = manifest;
    throw new OttlaError(
      "REMOTE_OBJECT_DAMAGED",
      `the manifest of ${this.#name} is missing or damaged`,
    );
  }

  #isCompactedCopy({ kept, policy }: Round): boolean {
    const wasCompacted =
      this.#summary?.cleanedOffset !== undefined || this.leader.log.compaction.cleanedOffset > 0;
    return kept?.tiered === false && (policy.isCompacted || wasCompacted);
  }

  #mayHoldErased(round: Round): boolean {
    const first = round.kept && this.#summary?.first;
    // The next backup does the work, and until then the newest point keeps the objects anyway.
    if (first === undefined || round.policy.backup === "scheduled") return false;
    const isStale = this.#isCompactedCopy(round) && this.#guard.mayBeStale;
    return isStale || holdsRecordsBelow(first, round.startOffset);
  }

  /** Returns the first round that found nothing to do. */
  async #rounds(cut: Offset | undefined, goal: Offset): Promise<Round> {
    try {
      for (let overtakenCount = 0; ; ) {
        const round = this.#plan(await this.commits.base(), cut, goal);
        if (cut !== undefined && round.from < cut) this.#checkCut(round.policy.isCompacted, cut);
        try {
          if (!(await this.#run(round))) return round;
        } catch (error) {
          // The point takes the rest as its tail, which needs no commit.
          if (cut !== undefined && isUncommittable(round, error)) return round;
          if (!this.#mayRepeat(round, error) || ++overtakenCount > OVERTAKEN_ROUNDS_COUNT)
            throw error;
        }
      }
    } finally {
      this.#guard.isCopyingAll = false;
    }
  }

  #plan(base: Base, cut: Offset | undefined, goal: Offset): Round {
    const { log, highWatermark } = this.leader;
    const given = this.#shared.policyOf(this.leader);
    // A backup that has begun covers the topic, whatever its settings say now.
    const isCovered = cut !== undefined || this.#shared.backupAgeMs() !== undefined;
    const policy: UploadPolicy =
      isCovered && given.backup === "off" ? { ...given, backup: "manual" } : given;
    const { remote } = base;
    const isSpoiled = remote?.tiered === false && remote.manifest === this.#spoiled;
    const plan = planUpload(
      isSpoiled ? undefined : this.#local.asPinned(remote),
      this.#local,
      policy,
    );
    const from = plan.kept?.endOffset ?? plan.startOffset;
    const upTo = Math.min(log.lastStableOffset(highWatermark), cut ?? highWatermark);
    const uploads = from < goal && (cut !== undefined || uploadsAhead(policy));
    return { ...base, ...plan, policy, cut, from, upTo: uploads ? upTo : from };
  }

  /** A record below the cut is gone if a later one with its key was compacted over it. */
  #checkCut(isCompacted: boolean, cut: Offset): void {
    if (!isCompacted || this.#guard.cleanedOffset <= cut) return;
    const message = `${this.#name} may have been compacted beyond offset ${cut}`;
    throw new OttlaError("OFFSET_OUT_OF_RANGE", message);
  }

  #mayRepeat({ kept }: Round, error: unknown): boolean {
    if (!(error instanceof OttlaError)) return false;
    if (error.code !== "REMOTE_OBJECT_DAMAGED" || kept?.tiered !== false) {
      return OVERTAKEN.has(error.code);
    }
    const fields = { partition: this.#name, reason: error.message };
    this.#shared.ports.logger.warn("a partition's backup is damaged and is uploaded again", fields);
    this.#spoiled = kept.manifest;
    return true;
  }

  /** Returns false if the remote log is as it should be. */
  async #run(round: Round): Promise<boolean> {
    const { remote, kept, tiered, startOffset, origin } = round;
    if (remote?.tiered === true && (!tiered || startOffset > remote.startOffset)) {
      // This needs no store, so clients see the new start even while the store is down.
      await this.commits.commit(origin, { ...remote, tiered, startOffset });
      return true;
    }
    const summary = kept && (await this.#summaryOf(kept));
    if (summary !== undefined && this.#isSpoiled(round, summary)) {
      this.#spoiled = summary.manifest;
      return true;
    }
    const uploads = round.from < round.upTo && this.#wantsObject(round, round.from);
    const drops =
      kept === undefined
        ? remote?.tiered === true && remote.sizeBytes > 0
        : summary?.first !== undefined && this.#isDropped(round, summary.first, kept.sizeBytes);
    if (uploads || drops) {
      await this.#rewrite(round, uploads);
    } else if (kept === undefined && remote?.tiered === false) {
      await this.commits.commit(origin, NO_REMOTE_LOG);
    } else if (kept !== undefined && kept.tiered !== tiered) {
      await this.commits.commit(origin, { ...kept, tiered, startOffset });
    } else if (round.cut === undefined && this.#writtenRevision === origin.revision) {
      await this.commits.commit(origin, remote ?? NO_REMOTE_LOG);
    } else return false;
    return true;
  }

  #isSpoiled(round: Round, { cleanedOffset }: Summary): boolean {
    const { kept, cut, tiered } = round;
    if (cleanedOffset === undefined || kept?.tiered !== false) return false;
    if (cut !== undefined && cleanedOffset > cut) {
      this.#checkCut(true, cut);
      return true;
    }
    // Clients will read these objects, which may hold records that compaction has removed.
    return tiered && !this.#guard.isUntouched("committed");
  }

  #wantsObject({ cut }: Round, offset: Offset): boolean {
    return cut !== undefined || isUploadDue(this.leader.log, offset, this.#shared.objectBytes);
  }

  #isDropped({ kept, startOffset }: Round, object: ObjectEntry, remoteBytes: number): boolean {
    if (object.endOffset <= startOffset) return true;
    const { config, log } = this.leader;
    if (kept?.tiered !== true || !config.cleanupPolicy.includes("delete")) return false;
    const { ports, watch } = this.#shared;
    const backupId = runningBackupOf(watch.image(), this.leader.name.topic);
    if (this.#retentionHold.isHeld(backupId, log.isDiskFull, ports.clock.monotonicMs()))
      return false;
    const logBytes = remoteBytes + untieredBytes(log, kept.endOffset);
    return isExpired(object, config, { nowMs: ports.clock.wallMs(), logBytes });
  }

  async #rewrite(round: Round, uploads: boolean, repaired?: Manifest): Promise<void> {
    const { remote, kept, origin, tiered } = round;
    // A pin must not bring deleted records back into a tiered log.
    const clientsStart = tiered ? planUpload(remote, this.leader.log, round.policy).startOffset : 0;
    const next = await this.#shared.withStore(async () => {
      const draft = await this.#draftOf(kept, repaired);
      const producers = uploads ? await this.#producersAfter(round, draft) : undefined;
      const droppedEnd = await draft.dropWhile((one, bytes) => this.#isDropped(round, one, bytes));
      if (uploads) await this.#append(round, draft, producers);
      const { ports, watch } = this.#shared;
      draft.tieredTopic = tieredTopicOf(
        watch.image(),
        this.leader.name.topicId,
        ports.clock.wallMs(),
      );
      const manifest = await draft.save(
        (kind, offset) => this.#nameOf(kind, offset, origin),
        Math.max(round.startOffset, droppedEnd),
      );
      this.#summary = { manifest, first: await draft.first(), cleanedOffset: draft.cleanedOffset };
      return {
        manifest,
        tiered,
        startOffset: Math.max(round.startOffset, droppedEnd, clientsStart),
        endOffset: uploads ? draft.last!.endOffset : remote!.endOffset,
        lastEpoch: uploads ? draft.lastEpoch : remote!.lastEpoch,
        sizeBytes: draft.dataBytes,
      };
    });
    await this.commits.commit(origin, next);
    if (kept === undefined) this.#guard.onCopyCommitted();
  }

  async #append(
    round: Round,
    draft: ManifestDraft,
    producers: readonly ProducerState[] | undefined,
  ): Promise<void> {
    const { kept, from, upTo, origin } = round;
    const { leader } = this;
    if (kept === undefined) await this.#guard.beginCopy();
    this.#checkContinued(round);
    let wasCompacted = round.policy.isCompacted;
    const copy = new LogCopy(this.#shared, {
      leader,
      read: this.#local.read,
      from,
      producers,
      continues: kept !== undefined,
      epochs: draft.epochs,
      nameOf: (offset) => this.#nameOf("log", offset, origin),
      onCompacted: () => {
        wasCompacted = true;
        // A tiered log is no longer compacted, and its objects cannot be read again from the disk.
        if (kept?.tiered === true || this.#guard.isUntouched(kept ? "committed" : "new")) return;
        this.#spoiled = kept?.manifest ?? this.#spoiled;
        const message = `${this.#name} was compacted beyond the end of its objects`;
        throw new OttlaError("OFFSET_OUT_OF_RANGE", message);
      },
    });
    const wantsNext = (offset: Offset, count: number): boolean =>
      count === 0 || (count < ROUND_OBJECTS_COUNT && this.#wantsObject(round, offset));
    draft.append(await copy.run(upTo, wantsNext));
    if (!wasCompacted) return;
    draft.cleanedOffset = Math.max(draft.cleanedOffset ?? 0, this.#guard.cleanedOffset);
  }

  #checkContinued({ from, kept }: Round): void {
    const { log } = this.leader;
    if (kept === undefined || from <= log.logStartOffset || isPrefixOf(kept, log)) return;
    const message = `the log of ${this.#name} does not continue its objects at offset ${from}`;
    throw new OttlaError("REMOTE_OBJECT_DAMAGED", message);
  }

  /** Stores the batches from the manifest's end to the cut. */
  async #storeTail(round: Round, cut: Offset): Promise<ObjectEntry[]> {
    const { kept, from, origin, startOffset: start } = round;
    const { leader } = this;
    const nameOf = (offset: Offset): string => this.#nameOf("log", offset, origin);
    this.#checkContinued(round);
    const draft = await unlessDamaged(this.#draftOf(kept));
    const copy = new LogCopy(this.#shared, {
      leader,
      read: this.#local.read,
      from,
      producers: draft && (await this.#producersAfter(round, draft)),
      continues: kept !== undefined,
      nameOf,
      onCompacted: () => undefined,
    });
    const tail = await copy.run(cut, () => true);
    this.#checkCut(round.policy.isCompacted, cut);
    if (tail[0] === undefined || !holdsRecordsBelow(tail[0], start)) return tail;
    return [
      ...(await trimObject(this.#shared, leader.name, tail[0], { start, nameOf })),
      ...tail.slice(1),
    ];
  }

  async #producersAfter(
    { kept }: Round,
    { last }: ManifestDraft,
  ): Promise<readonly ProducerState[] | undefined> {
    if (last === undefined) return undefined;
    const bucket = this.#shared.bucket();
    try {
      return (await bucket.readFooter(this.leader.name, last)).producers;
    } catch (error) {
      // One damaged object must not stop the uploads. A backup replaces it if it can.
      if (!(error instanceof OttlaError) || error.code !== "REMOTE_OBJECT_DAMAGED") throw error;
      await markDamaged(bucket, bucket.keyOf(this.leader.name, last.name));
      const fields = { partition: this.#name, reason: error.message };
      if (kept?.tiered) this.#shared.ports.logger.error("a tiered object is damaged", fields);
      return undefined;
    }
  }

  async #draftOf(kept: StoredRemoteLog | undefined, repaired?: Manifest): Promise<ManifestDraft> {
    const bucket = this.#shared.bucket();
    const { name } = this.leader;
    const manifest =
      repaired ?? (kept ? await bucket.readManifest(name, kept.manifest) : EMPTY_MANIFEST);
    return new ManifestDraft(bucket, name, manifest);
  }

  async #summaryOf(kept: StoredRemoteLog): Promise<Summary> {
    const { manifest } = kept;
    if (this.#summary?.manifest === manifest) return this.#summary;
    this.#summary = await this.#shared.withStore(async () => {
      const draft = await this.#draftOf(kept);
      return { manifest, first: await draft.first(), cleanedOffset: draft.cleanedOffset };
    });
    return this.#summary;
  }

  #nameOf(kind: PartitionObjectKind, offset: Offset, origin: Origin): string {
    this.#writtenRevision = origin.revision;
    return objectName(kind, offset, origin, this.#shared.ports.random.bytes(8));
  }

  /** The cleaner stays below a backup's cut, and below the end of a copy that uploads will continue. */
  #cleanerLimit(): Offset {
    const backupId = runningBackupOf(this.#shared.watch.image(), this.leader.name.topic);
    const isAwaited = backupId !== undefined && backupId !== this.#capturedFor;
    if (isAwaited && (this.#shared.backupAgeMs() ?? CLEANER_WAIT_MS) < CLEANER_WAIT_MS) return 0;
    const policy = this.#shared.policyOf(this.leader);
    const { kept } = planUpload(this.commits.remote, this.leader.log, policy);
    const waits = policy.backup === "scheduled" && this.lag().ageMs < CLEANER_WAIT_MS;
    return waits && kept !== undefined ? kept.endOffset : Number.POSITIVE_INFINITY;
  }
}

/** A tiered log cannot begin again without its manifest, and under a controller of 0.3.0 each DeleteRecords takes its next revision. */
function isUncommittable({ remote }: Round, error: unknown): boolean {
  if (remote?.tiered !== true || !(error instanceof OttlaError)) return false;
  return error.code === "REMOTE_OBJECT_DAMAGED" || error.code === "INVALID_UPDATE_VERSION";
}

function uploadsAhead({ tiering, backup }: UploadPolicy): boolean {
  return tiering === "on" || backup === "scheduled";
}
