/** One round of uploads: it drops expired objects, stores a few new ones, writes the manifest and commits it. */

import type { StoredRemoteLog } from "../../../core/metadata/remote-logs.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import type { Marker } from "../../../core/record/markers.ts";
import { agesFrom } from "../../../core/replica/append-times.ts";
import type { ProducerState } from "../../../core/replica/producer-states.ts";
import { runningBackupOf } from "../../../core/tier/backup-cut.ts";
import { tieredTopicOf } from "../../../core/tier/catalog.ts";
import { markersToCommit } from "../../../core/tier/joining.ts";
import { type Origin, objectName, type PartitionObjectKind } from "../../../core/tier/keys.ts";
import { EMPTY_MANIFEST, type Manifest, type ObjectEntry } from "../../../core/tier/manifest.ts";
import { RetentionHold } from "../../../core/tier/retention-hold.ts";
import {
  holdsRecordsBelow,
  isExpired,
  isPrefixOf,
  isUploadDue,
  planUpload,
  type UploadPlan,
  type UploadPolicy,
  untieredBytes,
} from "../../../core/tier/upload-rules.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import type { ImageWatch } from "../image-watch.ts";
import { markDamaged } from "../object-check.ts";
import { unlessDamaged } from "../unless-damaged.ts";
import type { CommitBatcher } from "./commit-batcher.ts";
import type { CompactionGuard } from "./compaction-guard.ts";
import { trimObject } from "./erased-records.ts";
import { type CopyResources, LogCopy } from "./log-copy.ts";
import { ManifestDraft } from "./manifest-draft.ts";
import type { Base, PartitionCommits } from "./partition-commits.ts";
import type { PinnedLog } from "./pinned-log.ts";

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

export interface Round extends Base, UploadPlan {
  readonly policy: UploadPolicy;
  /** The end of the backup, if the round is for one. */
  readonly cut: Offset | undefined;
  /** The offsets that may be uploaded. */
  readonly from: Offset;
  readonly upTo: Offset;
}

/** What decides whether a round has work, so that an idle partition never calls the store. */
export interface Summary {
  readonly manifest: string;
  readonly first: ObjectEntry | undefined;
  readonly cleanedOffset: Offset | undefined;
  readonly startOffset: Offset | undefined;
}

interface PartitionParts {
  readonly commits: PartitionCommits;
  readonly guard: CompactionGuard;
  readonly local: PinnedLog;
}

export class RoundWriter {
  /** Of the manifest that was last read or written. */
  summary: Summary | undefined;
  /** The manifest of a copy that cannot be continued. */
  unusableManifest: string | undefined;
  /** The latest revision for which objects were written. They cannot be swept until it is used. */
  writtenRevision = 0;
  readonly #shared: UploadResources;
  readonly #leader: LeaderReplica;
  readonly #name: string;
  readonly #commits: PartitionCommits;
  readonly #guard: CompactionGuard;
  readonly #local: PinnedLog;
  readonly #retentionHold = new RetentionHold();

  constructor(shared: UploadResources, leader: LeaderReplica, parts: PartitionParts) {
    this.#shared = shared;
    this.#leader = leader;
    this.#name = `${leader.name.topic}-${leader.name.partition}`;
    this.#commits = parts.commits;
    this.#guard = parts.guard;
    this.#local = parts.local;
  }

  /** A record below the cut is gone if a later one with its key was compacted over it. */
  checkCut(isCompacted: boolean, cut: Offset): void {
    if (!isCompacted || this.#guard.cleanedOffset <= cut) return;
    const message = `${this.#name} may have been compacted beyond offset ${cut}`;
    throw new OttlaError("OFFSET_OUT_OF_RANGE", message);
  }

  wantsObject({ cut }: Round, offset: Offset): boolean {
    return cut !== undefined || isUploadDue(this.#leader.log, offset, this.#shared.objectBytes);
  }

  isDropped({ kept, startOffset }: Round, object: ObjectEntry, remoteBytes: number): boolean {
    if (object.endOffset <= startOffset) return true;
    const { config, log } = this.#leader;
    if (kept?.tiered !== true || !config.cleanupPolicy.includes("delete")) return false;
    const { ports, watch } = this.#shared;
    const backupId = runningBackupOf(watch.image(), this.#leader.name.topic);
    if (this.#retentionHold.isHeld(backupId, log.isDiskFull, ports.clock.monotonicMs()))
      return false;
    const logBytes = remoteBytes + untieredBytes(log, kept.endOffset);
    const nowMs = ports.clock.isUnconfirmed
      ? 0
      : ports.clock.wallMs() - log.jobHold(object.endOffset);
    // An object that 0.6.0 has uploaded has no append times of its own.
    const maxTimestamp = agesFrom(log.appendTimes, object.endOffset, object.maxTimestamp);
    return isExpired({ ...object, maxTimestamp }, config, { nowMs, logBytes });
  }

  async rewrite(round: Round, uploads: boolean, repaired?: Manifest): Promise<void> {
    const { remote, kept, origin, tiered } = round;
    // A pin must not bring deleted records back into a tiered log.
    const clientsStart = tiered
      ? planUpload(remote, this.#leader.log, round.policy).startOffset
      : 0;
    const next = await this.#shared.withStore(async () => {
      const draft = await this.#draftOf(kept, repaired);
      const producers = uploads ? await this.#producersAfter(round, draft) : undefined;
      const droppedEnd = await draft.dropWhile((one, bytes) => this.isDropped(round, one, bytes));
      const markers = uploads ? await this.#append(round, draft, producers) : kept?.markers;
      const { ports, watch } = this.#shared;
      const lost = markersToCommit(markers ?? []);
      draft.markers = lost.markers;
      draft.tieredTopic = tieredTopicOf(
        watch.image(),
        this.#leader.name.topicId,
        ports.clock.wallMs(),
      );
      const startOffset = Math.max(round.startOffset, droppedEnd, clientsStart);
      draft.startOffset = tiered ? startOffset : undefined;
      const manifest = await draft.save(
        (kind, offset) => this.nameOf(kind, offset, origin),
        Math.max(round.startOffset, droppedEnd),
      );
      this.summary = await summarize(manifest, draft);
      return {
        manifest,
        tiered,
        startOffset,
        endOffset: uploads ? draft.last!.endOffset : remote!.endOffset,
        lastEpoch: uploads ? draft.lastEpoch : remote!.lastEpoch,
        sizeBytes: draft.dataBytes,
        ...lost,
      };
    });
    await this.#commits.commit(origin, next);
    if (kept === undefined) this.#guard.onCopyCommitted();
  }

  async #append(
    round: Round,
    draft: ManifestDraft,
    producers: readonly ProducerState[] | undefined,
  ): Promise<readonly Marker[]> {
    const { kept, from, upTo, origin } = round;
    const leader = this.#leader;
    if (kept === undefined) await this.#guard.beginCopy();
    this.#checkContinued(round);
    let wasCompacted = round.policy.isCompacted;
    const copy = new LogCopy(this.#shared, {
      leader,
      read: this.#local.read,
      from,
      producers,
      markers: kept?.markers,
      continues: hasObjects(kept),
      epochs: draft.epochs,
      nameOf: (offset) => this.nameOf("log", offset, origin),
      onCompacted: () => {
        wasCompacted = true;
        // A tiered log is no longer compacted, and its objects cannot be read again from the disk.
        if (kept?.tiered === true || this.#guard.isUntouched(kept ? "committed" : "new")) return;
        this.unusableManifest = kept?.manifest ?? this.unusableManifest;
        const message = `${this.#name} was compacted beyond the end of its objects`;
        throw new OttlaError("OFFSET_OUT_OF_RANGE", message);
      },
    });
    const wantsNext = (offset: Offset, count: number): boolean =>
      count === 0 || (count < ROUND_OBJECTS_COUNT && this.wantsObject(round, offset));
    draft.append(await copy.run(upTo, wantsNext));
    if (wasCompacted) {
      draft.cleanedOffset = Math.max(draft.cleanedOffset ?? 0, this.#guard.cleanedOffset);
    }
    return copy.markers;
  }

  #checkContinued({ from, kept }: Round): void {
    const { log } = this.#leader;
    if (kept === undefined || from <= log.logStartOffset || isPrefixOf(kept, log)) return;
    const message = `the log of ${this.#name} does not continue its objects at offset ${from}`;
    throw new OttlaError("REMOTE_OBJECT_DAMAGED", message);
  }

  /** Stores the batches from the manifest's end to the cut. */
  async storeTail(round: Round, cut: Offset): Promise<ObjectEntry[]> {
    const { kept, from, origin, startOffset: start } = round;
    const leader = this.#leader;
    const nameOf = (offset: Offset): string => this.nameOf("log", offset, origin);
    this.#checkContinued(round);
    const draft = await unlessDamaged(this.#draftOf(kept));
    const copy = new LogCopy(this.#shared, {
      leader,
      read: this.#local.read,
      from,
      producers: draft && (await this.#producersAfter(round, draft)),
      markers: kept?.markers,
      continues: hasObjects(kept),
      nameOf,
      onCompacted: () => undefined,
    });
    const tail = await copy.run(cut, () => true);
    this.checkCut(round.policy.isCompacted, cut);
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
      return (await bucket.readFooter(this.#leader.name, last)).producers;
    } catch (error) {
      // One damaged object must not stop the uploads. A backup replaces it if it can.
      if (!(error instanceof OttlaError) || error.code !== "REMOTE_OBJECT_DAMAGED") throw error;
      await markDamaged(bucket, bucket.keyOf(this.#leader.name, last.name));
      const fields = { partition: this.#name, reason: error.message };
      if (kept?.tiered) this.#shared.ports.logger.error("a tiered object is damaged", fields);
      return undefined;
    }
  }

  async #draftOf(kept: StoredRemoteLog | undefined, repaired?: Manifest): Promise<ManifestDraft> {
    const bucket = this.#shared.bucket();
    const { name } = this.#leader;
    const manifest =
      repaired ?? (kept ? await bucket.readManifest(name, kept.manifest) : EMPTY_MANIFEST);
    return new ManifestDraft(bucket, name, manifest);
  }

  async summaryOf(kept: StoredRemoteLog): Promise<Summary> {
    const { manifest } = kept;
    if (this.summary?.manifest === manifest) return this.summary;
    this.summary = await this.#shared.withStore(async () =>
      summarize(manifest, await this.#draftOf(kept)),
    );
    return this.summary;
  }

  nameOf(kind: PartitionObjectKind, offset: Offset, origin: Origin): string {
    this.writtenRevision = origin.revision;
    return objectName(kind, offset, origin, this.#shared.ports.random.bytes(8));
  }
}

async function summarize(manifest: string, draft: ManifestDraft): Promise<Summary> {
  const { cleanedOffset, startOffset } = draft;
  return { manifest, first: await draft.first(), cleanedOffset, startOffset };
}

/** A remote log without objects can end inside a batch, at an offset that DeleteRecords chose. */
function hasObjects(log: Round["kept"]): boolean {
  return log !== undefined && log.sizeBytes > 0;
}
