/** Compares a tiered partition's folder with the metadata, and takes over what only the folder has. */

import { awaitsStore, recoveriesOf } from "../../../core/metadata/recoveries.ts";
import {
  NO_REMOTE_LOG,
  type RejoinStep,
  type RemoteLog,
} from "../../../core/metadata/remote-logs.ts";
import type { UnknownChanges } from "../../../core/metadata/remote-settings.ts";
import type { LeaderEpoch, Offset } from "../../../core/model/ids.ts";
import { withStored } from "../../../core/replica/append-times.ts";
import { tieredTopicOf } from "../../../core/tier/catalog.ts";
import { hasClone } from "../../../core/tier/clones.ts";
import { lostMarkers, markersToCommit } from "../../../core/tier/joining.ts";
import { type Origin, objectName } from "../../../core/tier/keys.ts";
import { lastEpochOf, type StoredLog } from "../../../core/tier/rejoin-rules.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { PartitionLog, ReplicaName } from "../../storage/log-api.ts";
import type { Bucket } from "../bucket.ts";
import type { ImageWatch } from "../image-watch.ts";
import { type FolderObject, listPartition } from "../partition-folder.ts";
import { keptNotes, keptOf, markFork } from "../sweep/kept.ts";
import { isSoleOwner } from "../sweep/tokens.ts";
import { unlessDamaged } from "../unless-damaged.ts";
import { ManifestDraft } from "../upload/manifest-draft.ts";
import { decide } from "./decide.ts";
import { keepTheRest } from "./keep-the-rest.ts";
import { findStoredLog, listedLog } from "./stored-log.ts";

export interface RejoinContext {
  readonly ports: Ports;
  readonly bucket: Bucket;
  readonly watch: ImageWatch;
  readonly name: ReplicaName;
  readonly log: PartitionLog;
  readonly highWatermark: Offset;
  /** Resolves with the leader epoch after the step. */
  readonly send: (step: RejoinStep) => Promise<LeaderEpoch>;
  /** Whether the replica has neither followed a leader nor taken a write since the broker started. */
  readonly isIdleSinceStart: () => boolean;
  /** Keeps the replica from leading in a later epoch until `rejoin` has settled. */
  readonly hold: () => void;
  readonly choice: UnknownChanges;
  /** An earlier comparison ended with `ChoiceNeeded`. */
  readonly hasAsked: boolean;
  /** Whether the objects of the current leader epoch can be this leader's own. */
  readonly mayHaveUploaded: boolean;
}

/** Each epoch costs a metadata record. Only a recovery that this cluster lacks explains a longer way. */
const EPOCHS_BEHIND_MAX = 50_000;

/** Resolves with the leader epoch in which the broker may upload. Rejects if it is not the leader. */
export async function rejoin(context: RejoinContext, epoch: LeaderEpoch): Promise<LeaderEpoch> {
  const { bucket, choice, hasAsked, log, name, ports, watch } = context;
  const at = { topicId: name.topicId, partition: name.partition };
  const committedNow = (): RemoteLog | undefined =>
    watch.image().remoteLogs.get(at.topicId)?.get(at.partition);
  const folder = await listPartition(bucket, at);
  const before = committedNow();
  const isRecovered = awaitsStore(watch.image(), at);
  const hasManifest = (await listedLog({ bucket, at }, before?.manifest)) !== undefined;
  const isStale = isRecovered || hasAsked || (await isStoreNewer(context, folder, before, epoch));
  if (!isStale && (hasManifest || before?.tiered !== true)) return epoch;

  const storedEpoch = folder.at(-1)?.leaderEpoch ?? epoch;
  const canPass = storedEpoch - epoch < EPOCHS_BEHIND_MAX;
  const recoveries = recoveriesOf(watch.image());
  const notes = isRecovered ? await keptNotes(bucket, at.topicId) : [];
  const { isKept, keptFrom } = keptOf(notes, at, recoveries.at(-2));
  const search = { bucket, codecs: ports.codecs, at, folder, committed: before, isKept, keptFrom };
  const stored = canPass ? await findStoredLog(search) : undefined;
  if (!isStale && (stored?.endOffset ?? -1) < Math.min(before?.endOffset ?? 0, log.logStartOffset))
    return epoch;

  const mayBeOfClone = choice === "ignore" || hasClone(watch.image().remoteTokens);
  context.hold();
  // This ends the writes, and proves that the folder has no objects of a later leader of this cluster.
  const leaderEpoch = await raiseEpoch(context, epoch, canPass ? storedEpoch : epoch);
  const committed = committedNow();
  const known = { ...search, committed: fromAtMost(committed, keptFrom) };
  const state = { hasManifest, isRecovered, isIdle: context.isIdleSinceStart(), mayBeOfClone };
  const { next, reason } = stored ? await decide(context, known, { ...state, stored }) : {};

  await markFork(ports, bucket);
  await keepTheRest(context, known, { ...state, next, recovery: recoveries.at(-1) });
  const revision =
    1 + folder.reduce((max, one) => Math.max(max, one.revision), committed?.revision ?? 0);
  const saved = next && (await save(context, next, { leaderEpoch, revision }));
  // Followers and mirrors get append times from the log, which may have missed the stored records.
  if (next !== undefined) log.setAppendTimes(withStored(log.appendTimes, next.objects));
  const remote = { ...(saved ?? committed ?? NO_REMOTE_LOG), revision };
  await context.send({ ...at, leaderEpoch, nextEpoch: leaderEpoch, log: remote });
  await watch.until(() => (committedNow()?.revision ?? revision - 1) >= revision);
  const { startOffset, endOffset } = remote;
  const fields = { topic: name.topic, partition: name.partition, startOffset, endOffset, reason };
  if (saved === undefined) ports.logger.info("took no records from the object store", fields);
  else {
    const { startOffset: knownStart, endOffset: knownEnd } = committed ?? NO_REMOTE_LOG;
    const level = isRecovered ? "info" : "warn";
    const message = "found the tiered records in the object store";
    ports.logger[level](message, { ...fields, knownStart, knownEnd });
  }
  return leaderEpoch;
}

function fromAtMost(log: RemoteLog | undefined, offset: Offset | undefined): RemoteLog | undefined {
  return log && { ...log, startOffset: Math.min(log.startOffset, offset ?? log.startOffset) };
}

/** Objects of the next revision alone prove nothing: every interrupted upload leaves some. */
async function isStoreNewer(
  { bucket, log, mayHaveUploaded, watch }: RejoinContext,
  folder: readonly FolderObject[],
  committed: RemoteLog | undefined,
  leaderEpoch: LeaderEpoch,
): Promise<boolean> {
  const { revision = 0, tiered = false, startOffset = 0, endOffset = 0 } = committed ?? {};
  const newer = folder.filter((one) => one.revision > revision);
  // Backups upload without a comparison, and may have used up the revisions of another history.
  if (newer.length === 0)
    return !tiered && folder.length > 0 && !(await isSoleOwner(bucket, watch.image));
  if (hasClone(watch.image().remoteTokens)) return true;
  if (tiered && log.logStartOffset > Math.max(startOffset, endOffset)) return true;
  const unusedEpoch = mayHaveUploaded ? leaderEpoch + 1 : leaderEpoch;
  if (newer.some((one) => one.revision > revision + 1 || one.leaderEpoch >= unusedEpoch))
    return true;
  return !(await isSoleOwner(bucket, watch.image));
}

async function raiseEpoch(
  { name: { topicId, partition }, send, watch }: RejoinContext,
  from: LeaderEpoch,
  above: LeaderEpoch,
): Promise<LeaderEpoch> {
  const nextEpoch = Math.max(from, above) + 1;
  for (let leaderEpoch = from; leaderEpoch < nextEpoch;) {
    leaderEpoch = await send({ topicId, partition, leaderEpoch, nextEpoch, log: null });
  }
  await watch.until(
    ({ topics }) =>
      (topics.get(topicId)?.partitions[partition]?.leaderEpoch ?? nextEpoch) >= nextEpoch,
  );
  return nextEpoch;
}

async function save(
  { bucket, log, name, ports, watch }: RejoinContext,
  next: StoredLog,
  origin: Origin,
): Promise<Omit<RemoteLog, "revision">> {
  const { endOffset, epochs } = next;
  const startOffset = Math.max(next.startOffset, next.objects[0]?.trimmedOffset ?? 0);
  // The cluster may hand out the ids and epochs again that producers got in the time it has missed.
  const objects = next.objects.map((one) =>
    endOffset <= log.logEndOffset || one.endOffset < endOffset
      ? one
      : { ...one, hasForeignProducers: true },
  );
  const draft = new ManifestDraft(bucket, name, { pages: [], objects, epochs });
  draft.startOffset = startOffset;
  draft.tieredTopic = tieredTopicOf(watch.image(), name.topicId, ports.clock.wallMs());
  const last = objects.at(-1);
  const footer = last && (await unlessDamaged(bucket.readFooter(name, last)));
  const markers = next.markers ?? (footer ? lostMarkers(footer) : []);
  const lost = markersToCommit(markers);
  draft.markers = lost.markers;
  const manifest = await draft.save(
    (kind, offset) => objectName(kind, offset, origin, ports.random.bytes(8)),
    endOffset,
  );
  const sizeBytes = draft.dataBytes;
  return {
    manifest,
    tiered: true,
    startOffset,
    endOffset,
    lastEpoch: lastEpochOf(next),
    sizeBytes,
    ...lost,
  };
}
