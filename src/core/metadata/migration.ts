/**
 * Brings the metadata of an older release to the lowest level at which brokers work. No record of a
 * partition and no stored object is rewritten, because the readers of all old formats remain.
 */
import { OttlaError } from "../model/errors.ts";
import { SCHEDULED_TOPIC, TRANSACTION_STATE_TOPIC } from "../model/internal-topics.ts";
import { LOWEST_METADATA_VERSION } from "../model/metadata-version.ts";
import { dormantRecord } from "./decide/topics/tiering-checks.ts";
import { MetadataDelta } from "./delta.ts";
import type { MetadataImage } from "./image.ts";
import { configResource } from "./image-configs.ts";
import type { MetadataRecord } from "./records.ts";
import { asksForTiering } from "./remote-settings.ts";

/** Below this level, `remote.storage.enable=true` was stored and had no effect. */
const TIERING_LEVEL = 9;
/** The level that reserved each name. Below it, a topic with that name is a user's. */
const RESERVING_LEVELS: ReadonlyMap<string, number> = new Map([
  [TRANSACTION_STATE_TOPIC, 2],
  [SCHEDULED_TOPIC, 10],
]);

/** Level 0 belongs to a cluster that has not been founded yet. */
export function needsMigration(level: number): boolean {
  return level > 0 && level < LOWEST_METADATA_VERSION;
}

/** The level comes last. If the log ends before it, the next controller decides the rest. */
export function migrationRecords(image: MetadataImage): readonly MetadataRecord[] {
  if (!needsMigration(image.metadataVersion)) return [];
  return [
    ...dormantMarks(image),
    ...[...RESERVING_LEVELS.keys()].flatMap((name) => renaming(image, name)),
    { type: "feature-level", name: "metadata.version", level: LOWEST_METADATA_VERSION },
  ];
}

/** For metadata that is read without a controller, as in a recovery or a restore. */
export function migrated(image: MetadataImage): MetadataImage {
  if (!needsMigration(image.metadataVersion)) return image;
  const delta = new MetadataDelta(image);
  delta.replayAll(migrationRecords(image));
  return delta.apply(image.index, image.term);
}

/** The name that a topic from this level has after the migration, unless another topic has it. */
export function migratedName(name: string, level: number): string {
  return level < (RESERVING_LEVELS.get(name) ?? 0) ? candidateName(name, 1) : name;
}

/**
 * The current name of the topic that an older release knew as `old`, for offsets that it stored without
 * a topic id. The migration took the first free name, which is therefore the last one that exists.
 */
export function currentName(old: string, topics: Names): string {
  const count = RESERVING_LEVELS.has(old) ? takenNamesCount(old, topics) : 0;
  return count === 0 ? old : candidateName(old, count);
}

type Names = Pick<ReadonlySet<string>, "has">;

function candidateName(old: string, count: number): string {
  return count === 1 ? `${old}-renamed` : `${old}-renamed-${count}`;
}

function takenNamesCount(old: string, topics: Names): number {
  let count = 0;
  while (topics.has(candidateName(old, count + 1))) count++;
  return count;
}

/**
 * `evidence` says how a node whose own data has this level knows that an older release still runs. The
 * cluster may have a higher level by now. Without it, the level is from an older controller's refusal.
 */
export function fullStopError(level: number, evidence?: string): OttlaError {
  const known =
    evidence === undefined
      ? `the cluster is at metadata.version ${level}, and its controller runs an older release`
      : `this node's data is at metadata.version ${level}, and ${evidence}`;
  return new OttlaError(
    "FULL_STOP_REQUIRED",
    `${known}; this release can join a running cluster only from level ${LOWEST_METADATA_VERSION}`,
    { field: "metadata.version" },
  );
}

/** Without the mark, a setting that did nothing would begin to drop local records. */
function dormantMarks({ configs, metadataVersion, topicIds }: MetadataImage): MetadataRecord[] {
  if (metadataVersion >= TIERING_LEVEL) return [];
  return [...topicIds.keys()]
    .filter((name) => asksForTiering(configs.get(configResource("topic", name))))
    .map((name) => dormantRecord(name, true));
}

/**
 * Brokers would take a user's topic with a reserved name for their own state. The ACLs that name it
 * move too: the topic would otherwise lose its protection, and its users would get rights on that state.
 */
function renaming(image: MetadataImage, old: string): MetadataRecord[] {
  const topicId = image.topicIds.get(old);
  if (topicId === undefined || migratedName(old, image.metadataVersion) === old) return [];
  const name = candidateName(old, takenNamesCount(old, image.topicIds) + 1);
  const acls = [...image.acls.values()].filter(
    ({ patternType, resourceName, resourceType }) =>
      resourceType === "topic" && patternType === "literal" && resourceName === old,
  );
  return [
    ...acls.map((acl): MetadataRecord => ({ type: "acl", ...acl, resourceName: name })),
    ...acls.map((acl): MetadataRecord => ({ type: "remove-acl", ...acl })),
    { type: "rename-topic", topicId, name },
  ];
}
