/**
 * Keeps one partition's remote log up to date, for one leader epoch. The work is done in rounds.
 * This file decides which rounds are needed, and `round-writer.ts` carries them out.
 */

import { NO_REMOTE_LOG, type StoredRemoteLog } from "../../../core/metadata/remote-logs.ts";
import { type ErrorCode, OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import { runningBackupOf } from "../../../core/tier/backup-cut.ts";
import type { OffsetRange, PartitionBackup } from "../../../core/tier/restore-point.ts";
import {
  bytesFrom,
  holdsRecordsBelow,
  isUploadDue,
  joinRanges,
  planUpload,
  type UploadPolicy,
} from "../../../core/tier/upload-rules.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import { Serial } from "../../storage/serial.ts";
import { CompactionGuard } from "./compaction-guard.ts";
import { CopyRepair } from "./copy-repair.ts";
import { type Base, PartitionCommits } from "./partition-commits.ts";
import { PinnedLog } from "./pinned-log.ts";
import { type Round, RoundWriter, type Summary, type UploadResources } from "./round-writer.ts";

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

export class PartitionUploader {
  readonly leader: LeaderReplica;
  readonly commits: PartitionCommits;
  readonly #shared: UploadResources;
  readonly #guard: CompactionGuard;
  readonly #local: PinnedLog;
  readonly #work = new Serial();
  readonly #writer: RoundWriter;
  #dueSinceMs: number | undefined;
  #reported: string | undefined;
  /** The backup whose latest attempt has all that it needs of this partition. */
  #capturedFor: string | undefined;
  #intervalsCount = 0;
  /** The start that a tiered log's manifest should have. */
  #startGoal: Offset = 0;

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
    this.#writer = new RoundWriter(shared, leader, {
      commits: this.commits,
      guard: this.#guard,
      local: this.#local,
    });
  }

  /** The bytes that should be in the store and are not, and for how long an upload has been due. */
  lag(): { readonly bytes: number; readonly ageMs: number } {
    const { log } = this.leader;
    const policy = this.#shared.policyOf(this.leader);
    const { kept, startOffset } = planUpload(this.commits.remote, log, policy);
    const from = kept?.endOffset ?? startOffset;
    const isDue =
      uploadsAhead(policy) &&
      from < this.#uploadableEnd() &&
      isUploadDue(log, from, this.#shared.objectBytes);
    const nowMs = this.#shared.ports.clock.monotonicMs();
    this.#dueSinceMs = isDue ? (this.#dueSinceMs ?? nowMs) : undefined;
    const bytes = uploadsAhead(policy) ? bytesFrom(log, from) : 0;
    return { bytes, ageMs: nowMs - (this.#dueSinceMs ?? nowMs) };
  }

  /** Uploads what is due, applies retention, and follows the topic's settings. */
  async maintain(): Promise<void> {
    this.lag();
    // Later records and deletions wait for the next call, so that a backup gets its turn on a busy partition.
    const { highWatermark } = this.leader;
    await this.#work.run(async () => {
      this.#startGoal = this.commits.remote?.startOffset ?? 0;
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
    const tail = needsTail
      ? await this.#shared.withStore(() => this.#writer.storeTail(round, cut))
      : [];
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
        nameOf: (kind, offset) => this.#writer.nameOf(kind, offset, origin),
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
      if (next === "new-copy") this.#writer.unusableManifest = kept.manifest;
      else {
        await this.#writer.rewrite(round, false, next).catch((error: unknown) => {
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
      this.#writer.summary?.cleanedOffset !== undefined ||
      this.leader.log.compaction.cleanedOffset > 0;
    return kept?.tiered === false && (policy.isCompacted || wasCompacted);
  }

  #mayHoldErased(round: Round): boolean {
    const first = round.kept && this.#writer.summary?.first;
    // The next backup does the work, and until then the newest point keeps the objects anyway.
    if (first === undefined || round.policy.backup === "scheduled") return false;
    const isStale = this.#isCompactedCopy(round) && this.#guard.mayBeStale;
    return isStale || holdsRecordsBelow(first, round.startOffset);
  }

  /** Returns the first round that found nothing to do. */
  async #rounds(cut: Offset | undefined, goal: Offset): Promise<Round> {
    try {
      for (let overtakenCount = 0; ;) {
        const round = this.#plan(await this.commits.base(), cut, goal);
        if (cut !== undefined && round.from < cut)
          this.#writer.checkCut(round.policy.isCompacted, cut);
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
    const given = this.#shared.policyOf(this.leader);
    // A backup that has begun covers the topic, whatever its settings say now.
    const isCovered = cut !== undefined || this.#shared.backupAgeMs() !== undefined;
    const policy: UploadPolicy =
      isCovered && given.backup === "off" ? { ...given, backup: "manual" } : given;
    const { remote } = base;
    const isUnusable =
      remote?.tiered === false && remote.manifest === this.#writer.unusableManifest;
    const plan = planUpload(
      isUnusable ? undefined : this.#local.asPinned(remote),
      this.#local,
      policy,
    );
    const from = plan.kept?.endOffset ?? plan.startOffset;
    const upTo = Math.min(this.#uploadableEnd(), cut ?? Number.POSITIVE_INFINITY);
    const uploads = from < goal && (cut !== undefined || uploadsAhead(policy));
    return { ...base, ...plan, policy, cut, from, upTo: uploads ? upTo : from };
  }

  /**
   * An object counts each of its transactions as committed unless it is aborted, so all must be decided.
   * The last stable offset does not prove that for the deleted records that a backup's pin keeps.
   */
  #uploadableEnd(): Offset {
    const { log, highWatermark } = this.leader;
    return Math.min(log.decidedEnd(highWatermark), log.compaction.heldFrom());
  }

  #mayRepeat({ kept }: Round, error: unknown): boolean {
    if (!(error instanceof OttlaError)) return false;
    if (error.code !== "REMOTE_OBJECT_DAMAGED" || kept?.tiered !== false) {
      return OVERTAKEN.has(error.code);
    }
    const fields = { partition: this.#name, reason: error.message };
    this.#shared.ports.logger.warn("a partition's backup is damaged and is uploaded again", fields);
    this.#writer.unusableManifest = kept.manifest;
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
    const summary = kept && (await this.#writer.summaryOf(kept));
    if (summary !== undefined && this.#isUnusable(round, summary)) {
      this.#writer.unusableManifest = summary.manifest;
      return true;
    }
    const uploads = round.from < round.upTo && this.#writer.wantsObject(round, round.from);
    const drops =
      kept === undefined
        ? remote?.tiered === true && remote.sizeBytes > 0
        : summary?.first !== undefined &&
          this.#writer.isDropped(round, summary.first, kept.sizeBytes);
    if (uploads || drops || this.#lacksStart(round, summary)) {
      await this.#writer.rewrite(round, uploads);
    } else if (kept === undefined && remote?.tiered === false) {
      await this.commits.commit(origin, NO_REMOTE_LOG);
    } else if (kept !== undefined && kept.tiered !== tiered) {
      await this.commits.commit(origin, { ...kept, tiered, startOffset });
    } else if (round.cut === undefined && this.#writer.writtenRevision === origin.revision) {
      await this.commits.commit(origin, remote ?? NO_REMOTE_LOG);
    } else return false;
    return true;
  }

  #lacksStart({ cut, remote, startOffset }: Round, summary: Summary | undefined): boolean {
    if (remote?.tiered !== true || cut !== undefined) return false;
    // A manifest without objects has its start in its name.
    const storedStart =
      summary?.startOffset ?? summary?.first?.baseOffset ?? Number.parseInt(remote.manifest, 10);
    return storedStart < Math.min(this.#startGoal, startOffset);
  }

  #isUnusable(round: Round, { cleanedOffset }: Summary): boolean {
    const { kept, cut, tiered } = round;
    if (cleanedOffset === undefined || kept?.tiered !== false) return false;
    if (cut !== undefined && cleanedOffset > cut) {
      this.#writer.checkCut(true, cut);
      return true;
    }
    // Clients will read these objects, which may hold records that compaction has removed.
    return tiered && !this.#guard.isUntouched("committed");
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

/** A tiered log cannot begin again without its manifest, and the controller refuses a revision that is already taken. */
function isUncommittable({ remote }: Round, error: unknown): boolean {
  if (remote?.tiered !== true || !(error instanceof OttlaError)) return false;
  return error.code === "REMOTE_OBJECT_DAMAGED" || error.code === "INVALID_UPDATE_VERSION";
}

function uploadsAhead({ tiering, backup }: UploadPolicy): boolean {
  return tiering === "on" || backup === "scheduled";
}
