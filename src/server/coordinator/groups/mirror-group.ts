/** Stores the positions and settings that a copier has read from a group of another cluster. */
import type { GroupError } from "../../../core/group/calls.ts";
import {
  type MirroredGroup,
  type MirroredGroupResult,
  type PlacedPosition,
  refusedVerdicts,
} from "../../../core/group/mirrored.ts";
import { ShareGroups } from "../../../core/group/share/share-groups.ts";
import type {
  AlterConfigResult,
  AlterConfigs,
  ConfigOperation,
} from "../../../core/metadata/commands.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import { configResource } from "../../../core/metadata/image-configs.ts";
import { isReadOnly, mirrorOf } from "../../../core/metadata/mirrors.ts";
import { ERRORS, OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { NONE } from "../../../core/model/ids.ts";
import { checkCommit, checkNamedGroupId, invalid } from "./group-checks.ts";
import type { GroupCoordinator } from "./group-coordinator.ts";
import { checkAlter } from "./share-checks.ts";

export interface MirrorGroupOptions {
  readonly groups: Pick<GroupCoordinator, "findCoordinator" | "shardFor">;
  readonly image: () => MetadataImage;
  readonly wallMs: () => number;
  readonly alterConfigs: (
    request: AlterConfigs,
  ) => Promise<{ readonly resources: readonly AlterConfigResult[] }>;
}

type Outcome = Pick<MirroredGroupResult, "warnings" | "isOutdated">;

export async function mirrorGroup(
  options: MirrorGroupOptions,
  group: MirroredGroup,
): Promise<MirroredGroupResult> {
  const found = await options.groups.findCoordinator(group.groupId);
  const coordinator = found.coordinator?.brokerId ?? NONE;
  try {
    if (found.error !== undefined) refuse(found.error);
    return { error: undefined, coordinator, ...(await store(options, group)) };
  } catch (thrown) {
    const { code, message } = toOttlaError(thrown);
    return { error: { code, message }, coordinator, warnings: [], isOutdated: false };
  }
}

async function store(options: MirrorGroupOptions, group: MirroredGroup): Promise<Outcome> {
  const { groupId, isShare } = group;
  const shard = options.groups.shardFor(groupId);
  if ("code" in shard) refuse(shard);
  const positions = place(options.image(), group, options.wallMs());
  const refusal = check(group, positions) ?? shard.writeRefusal;
  if (refusal !== undefined) refuse(refusal);
  if (positions.length === 0 && group.positions.length > 0)
    return { warnings: [], isOutdated: false };
  const { error, verdicts } = await shard.submit(
    (groups, token, now) =>
      (isShare ? groups.kind(ShareGroups) : groups).copyPositions(token, groupId, positions, now),
    refusedVerdicts,
  );
  if (error !== undefined) refuse(error);
  if (verdicts.includes("busy")) {
    refuse({
      code: "UNSTABLE_OFFSET_COMMIT",
      message: `a position of group ${groupId} is changing`,
    });
  }
  const kept = new Set(
    positions.filter((_, at) => verdicts[at] === "local").map(({ topic }) => topic),
  );
  const warnings = [...kept].map(
    (topic) =>
      `has committed offsets of ${topic} on the target, which are kept; to copy the source's instead, stop its consumers on the target and delete those offsets`,
  );
  const image = options.image();
  const isInUse = [...(shard.machine.measure(groupId)?.offsets() ?? [])].some(
    ({ topic }) => !isReadOnly(image, image.topicIds.get(topic) ?? ""),
  );
  warnings.push(...(await copySettings(options, group, isInUse)));
  return { warnings, isOutdated: verdicts.includes("outdated") };
}

/** Leaves out the topics that are not mirroring, so that a late copier changes nothing. */
function place(
  image: MetadataImage,
  { positions, readAtMs }: MirroredGroup,
  wallMs: number,
): PlacedPosition[] {
  return positions.flatMap((position) => {
    const { partition, topicId } = position;
    const topic = image.topics.get(topicId);
    const partitionEpoch = topic?.partitions[partition]?.leaderEpoch;
    const mark = mirrorOf(image, topicId);
    // This broker's metadata may be older than the copier's.
    if (topic === undefined || partitionEpoch === undefined || mark?.state === "demoted") {
      const message = `partition ${partition} of the topic with the id ${topicId} is not known as a mirror`;
      refuse({ code: "UNKNOWN_TOPIC_OR_PARTITION", message });
    }
    if (mark?.state !== "mirroring") return [];
    // A gap from compaction gets the next batch's epoch here, so a position in it would look truncated.
    const leaderEpoch = mark.settings["cleanup.policy"]?.includes("compact")
      ? NONE
      : position.leaderEpoch;
    return {
      ...position,
      leaderEpoch,
      topic: topic.name,
      readAtMs,
      sinceMs: mark.sinceMs,
      partitionEpoch,
      wallMs,
    };
  });
}

function check(
  { groupId, isShare, readAtMs }: MirroredGroup,
  positions: readonly PlacedPosition[],
): GroupError | undefined {
  if (!Number.isSafeInteger(readAtMs)) return invalid("read_at_ms", readAtMs, "ms since 1970");
  if (isShare) {
    const partitions = positions.map((one) => ({ ...one, startOffset: one.offset }));
    return checkNamedGroupId(groupId) ?? checkAlter({ groupId, partitions });
  }
  const offsets = positions.map((one) => ({ ...one, retentionMs: NONE }));
  return checkCommit({ groupId, generationId: NONE, memberId: "", groupInstanceId: null, offsets });
}

/** Returns warnings. A group that reads a writable topic here keeps its settings. */
async function copySettings(
  options: MirrorGroupOptions,
  { groupId, positions, settings }: MirroredGroup,
  isInUse: boolean,
): Promise<string[]> {
  if (settings === null) return [];
  const wanted = new Map(Object.entries(settings));
  const stored = options.image().configs.get(configResource("group", groupId)) ?? new Map();
  const changes = [...new Set<string>([...wanted.keys(), ...stored.keys()])]
    .filter((key) => wanted.get(key) !== stored.get(key))
    .map(
      (key): ConfigOperation => ({
        key,
        operation: wanted.has(key) ? "set" : "delete",
        value: wanted.get(key) ?? null,
      }),
    );
  if (changes.length === 0) return [];
  // Without positions, nothing says that the stored settings came from the source.
  if (isInUse || (positions.length === 0 && stored.size > 0)) {
    return [
      `keeps its settings on the target, which differ from the source's in ${changes.map(({ key }) => key).join(", ")}`,
    ];
  }
  const alter = async (operations: readonly ConfigOperation[]): Promise<string[]> => {
    const resources = [{ resource: "group" as const, name: groupId, operations }];
    const error = (await options.alterConfigs({ resources, validateOnly: false })).resources[0]
      ?.error;
    if (error && ERRORS[error.code].retriable) refuse(error);
    return error ? [`has a setting that the target refuses: ${error.message}`] : [];
  };
  if ((await alter(changes)).length === 0) return [];
  const warnings: string[] = [];
  for (const change of changes) warnings.push(...(await alter([change])));
  return warnings;
}

function refuse({ code, message }: Pick<GroupError, "code" | "message">): never {
  throw new OttlaError(code, message);
}
