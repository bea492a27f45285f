/**
 * Notes that keep the sweep from objects which the metadata does not account for. A note stays until
 * a recovery has accounted for its topic, or an operator deletes it.
 */

import type { MetadataImage } from "../../../core/metadata/image.ts";
import { isRejoined, recoveriesOf } from "../../../core/metadata/recoveries.ts";
import { isTieredTopic } from "../../../core/metadata/remote-settings.ts";
import {
  type PartitionIndex,
  type TopicId,
  type TopicPartition,
  uuidFrom,
} from "../../../core/model/ids.ts";
import { type CatalogTopic, shortfallOf } from "../../../core/tier/catalog.ts";
import { dayOf, forksFolder, keptFolder, timeOfPointId } from "../../../core/tier/keys.ts";
import type { Kept } from "../../../core/tier/rejoin-rules.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { Bucket } from "../bucket.ts";
import { unlessDamaged } from "../unless-damaged.ts";
import type { ForeignTokens } from "./tokens.ts";

export interface KeptNote {
  readonly topicId: TopicId;
  /** Undefined if nothing in the store names the topic. */
  readonly name?: string | undefined;
  readonly reason: string;
  /** Without these two, the note keeps all objects of the topic. */
  readonly partition?: PartitionIndex;
  readonly objects?: readonly string[];
  readonly mayBeOfClone?: boolean;
  /** With this, a later recovery can bring the topic back. */
  readonly topic?: CatalogTopic | undefined;
  /** The cluster's last recovery when the note was written. */
  readonly recovery?: string | undefined;
}

type StoredNote = KeptNote & { readonly key: string };

type NotePorts = Pick<Ports, "clock" | "logger" | "random">;

export async function keptNotes(bucket: Bucket, ofTopic: TopicId = ""): Promise<StoredNote[]> {
  const folder = keptFolder(bucket.clusterId);
  const notes: StoredNote[] = [];
  for (const name of await bucket.names(folder)) {
    if (!name.startsWith(ofTopic)) continue;
    const note = await unlessDamaged(bucket.readDocument<KeptNote>("kept", folder + name));
    notes.push({
      key: folder + name,
      topicId: name.split(".")[0]!,
      reason: "its note is damaged",
      ...note,
    });
  }
  return notes;
}

/**
 * What a recovery may take back from a partition's folder, although its revisions are used. A
 * partition's note counts only if it was written since the `previous` recovery, which has settled the older ones.
 */
export function keptOf(
  notes: readonly KeptNote[],
  at: TopicPartition,
  previous: string | undefined,
): Kept {
  const own = notes.filter(({ topicId }) => topicId === at.topicId);
  const whole = own.find(({ objects }) => objects === undefined);
  return {
    isKept: own.some(
      ({ mayBeOfClone, partition, recovery }) =>
        partition === at.partition && !mayBeOfClone && recovery === previous,
    ),
    keptFrom: whole && (whole.topic?.startOffsets[at.partition] ?? 0),
  };
}

/** Whether the topic's leaders have searched the store since the note. They wrote notes for what they left. */
export function isAccountedFor(
  image: MetadataImage,
  note: KeptNote,
  properties: ReadonlyMap<string, string>,
): boolean {
  if (note.objects !== undefined || note.recovery === recoveriesOf(image).at(-1)) return false;
  const listed = image.topics.has(note.topicId) ? note.topic : undefined;
  return isRejoined(image, note.topicId) && !(listed && shortfallOf(image, listed, properties));
}

export async function keepObjects(ports: NotePorts, bucket: Bucket, note: KeptNote): Promise<void> {
  const { topicId, name: topic = topicId, reason } = note;
  const key = `${keptFolder(bucket.clusterId)}${topicId}.${uuidFrom(ports.random.bytes(16))}`;
  await bucket.writeDocument("kept", key, note);
  ports.logger.warn("keeping objects that the metadata does not account for", {
    topic,
    reason,
    key,
  });
}

/** The notes that are still needed for those of the store's `topicIds` that may have tiered records. */
export function unaccountedTopics(
  image: MetadataImage,
  properties: ReadonlyMap<string, string>,
  store: ForeignTokens & {
    readonly topicIds: readonly TopicId[];
    readonly notes: readonly KeptNote[];
  },
): KeptNote[] {
  const listed = new Map(store.topics.map((topic) => [topic.topicId, topic]));
  const whole = store.notes.filter(({ objects }) => objects === undefined);
  const noted = new Set(whole.map(({ topicId }) => topicId));
  const reasonOf = (topicId: TopicId): string | undefined => {
    const [topic, known] = [listed.get(topicId), image.topics.get(topicId)];
    if (topic !== undefined) return shortfallOf(image, topic, properties);
    if (store.untiered.has(topicId)) return undefined;
    if (known === undefined) return "the metadata lacks the topic";
    const isClear =
      store.isDescribed || isTieredTopic(image, known.name) || known.name.startsWith("__");
    return isClear ? undefined : "the store does not say whether the topic was tiered";
  };
  const recovery = recoveriesOf(image).at(-1);
  return store.topicIds.flatMap((topicId) => {
    const [topic, reason] = [listed.get(topicId), reasonOf(topicId)];
    if (reason === undefined || noted.has(topicId)) return [];
    return [
      { topicId, name: topic?.name ?? image.topics.get(topicId)?.name, reason, topic, recovery },
    ];
  });
}

/** Records that the restore points up to today may come from more than one history of the cluster. */
export async function markFork(ports: NotePorts, bucket: Bucket): Promise<void> {
  const folder = forksFolder(bucket.clusterId);
  // Ids never decrease, so they stay in the future after one backup by a clock that was ahead.
  const newest = (await bucket.contentsIds()).at(-1);
  const day = dayOf(Math.max(ports.clock.wallMs(), newest ? timeOfPointId(newest) : 0));
  if ((await bucket.names(folder)).some((name) => name.startsWith(day))) return;
  await bucket.store.put(`${folder}${day}.${uuidFrom(ports.random.bytes(16))}`, []);
}

export async function hasForkSince(bucket: Bucket, sinceMs: number): Promise<boolean> {
  return (await bucket.names(forksFolder(bucket.clusterId))).some((name) => name >= dayOf(sinceMs));
}
