/** Finds the groups that would not continue on the target as they do on the source. */
import { compareText } from "../../core/base/text.ts";
import type { DescribedMirror } from "../../core/metadata/mirrors.ts";
import { toOttlaError } from "../../core/model/errors.ts";
import { isYoungMirror } from "../../core/queue/failover-start.ts";
import { slices } from "../../server/backup/restore/core/plan.ts";
import type { CopiedTopic, MirrorContext } from "../context.ts";
import { SHARED_TOPICS } from "../core/options.ts";
import { compareOffsets, type GroupOffset, named, stateTopicsOf } from "./core/positions.ts";
import { DivergedGroups } from "./diverged-groups.ts";
import type { SourceGroup } from "./source-groups.ts";

const READ_AT_ONCE_COUNT = 50;
/** A copier stores each position again every minute, and may hold it back for another. */
const ABANDONED_MS = 150_000;

interface StoredOffset extends GroupOffset {
  readonly commitTimestampMs?: number;
  /** The mirror's `sinceMs`, if a client of the target committed the offset while the topic was a mirror. */
  readonly mirrorSinceMs?: number | null;
}

/** The target's groups. */
export interface StoredGroups {
  list(): Promise<readonly string[]>;
  offsets(groupId: string): Promise<readonly StoredOffset[]>;
}

export interface GroupChoices {
  /** Groups that were given by name. */
  readonly names?: readonly string[] | undefined;
  /** Such a group already consumes from the target on purpose. */
  readonly hasMoved?: ((groupId: string) => boolean) | undefined;
}

export class GroupChecks {
  readonly diverged: DivergedGroups;
  readonly #context: MirrorContext;
  readonly #stored: StoredGroups;
  readonly #matches: (groupId: string) => boolean;
  readonly #choices: GroupChoices;

  constructor(
    context: MirrorContext,
    stored: StoredGroups,
    matches: (groupId: string) => boolean,
    choices: GroupChoices,
  ) {
    this.#context = context;
    this.#stored = stored;
    this.#matches = matches;
    this.#choices = choices;
    this.diverged = new DivergedGroups((groupId) => stored.offsets(groupId), choices.hasMoved);
  }

  /** Names a mistyped group, and a streams application that would get its offsets without its state. */
  async checkSelection(
    groups: readonly SourceGroup[],
    topics: readonly string[],
  ): Promise<string[]> {
    const { source, target } = this.#context;
    const ids = groups.map(({ groupId }) => groupId);
    const unknown = (this.#choices.names ?? []).filter((name) => !ids.includes(name));
    const problems = unknown.map(
      (name) => `--groups names ${name}, but the source shows no such group`,
    );
    const here = new Set([...topics, ...(await target.listTopics()).map(({ name }) => name)]);
    const absent = (await source.describe()).topics
      .map(({ name }) => name)
      .filter((name) => !here.has(name));
    for (const { groupId, positions } of groups) {
      if (positions.length === 0) continue;
      const own = stateTopicsOf(groupId, absent, groups);
      if (own.length === 0) continue;
      problems.push(
        `group ${groupId} would continue without its state in ${named(own)}; mirror those topics too, or leave the group out with --groups`,
      );
    }
    return problems;
  }

  /**
   * Reads the offsets back after the last copy. `isDoubtful` says that the target has warned about a
   * group, which then counts as an obstacle if its offsets cannot be read. Before the last copy,
   * `isLocal` must tell offsets that were committed here from copies that are merely old.
   */
  async checkStored(
    groups: readonly SourceGroup[],
    mirrors: ReadonlyMap<string, CopiedTopic>,
    isDoubtful: (groupId: string) => boolean,
    isLocal?: (group: SourceGroup, stored: readonly GroupOffset[]) => Promise<boolean>,
  ): Promise<{ obstacles: string[]; warnings: string[] }> {
    const obstacles: string[] = [];
    const warnings: string[] = [];
    const unread = new Map<string, string>();
    const byId = new Map(groups.map((group) => [group.groupId, group]));
    const listed = await this.#stored.list().catch((thrown): string[] => {
      warnings.push(`this cluster's own groups were not checked: ${toOttlaError(thrown).message}`);
      return [];
    });
    const ids = [...new Set([...listed, ...[...byId.keys()].filter(isDoubtful)])].filter(
      (id) => this.#matches(id) && !this.#choices.hasMoved?.(id) && byId.get(id)?.type !== "share",
    );
    const check = async (id: string): Promise<void> => {
      const stored = await this.#stored.offsets(id);
      const { conflicts, extra } = compareOffsets(byId.get(id)?.positions ?? [], stored, mirrors);
      for (const [topic, effect] of conflicts) {
        const inTopic = stored.filter((one) => one.topic === topic && one.offset >= 0);
        if (isLocal !== undefined && !(await isLocal(byId.get(id)!, inTopic))) continue;
        obstacles.push(
          `group ${id} has committed on this cluster, and ${effect}. To continue from the source's offsets, run \`ottla group delete-offsets ${id} --topic ${topic}\` here. If its consumers moved here on purpose, add --moved-groups ${id}`,
        );
      }
      if (extra.length > 0)
        warnings.push(
          `group ${id} continues from offsets of ${named(extra)} that the source does not have. Keep them if it has moved here; delete them only if it should start anew`,
        );
    };
    for (const some of slices(ids, READ_AT_ONCE_COUNT))
      await Promise.all(
        some.map((id) => check(id).catch((thrown) => unread.set(id, toOttlaError(thrown).message))),
      );
    for (const [id, message] of unread)
      if (isDoubtful(id))
        obstacles.push(`group ${id} may have its own offsets on this cluster: ${message}`);
    const [reason] = unread.values();
    if (reason !== undefined)
      warnings.push(`the offsets of ${named([...unread.keys()])} were not read back: ${reason}`);
    return { obstacles: obstacles.sort(compareText), warnings: warnings.sort(compareText) };
  }
}

/** Names the offsets that were committed on these mirrors, given as they were before a failover. It never fails. */
export async function ownPositions(
  stored: StoredGroups,
  mirrors: readonly DescribedMirror[],
): Promise<string[]> {
  if (mirrors.length === 0) return [];
  const since = new Map(mirrors.map(({ name, sinceMs }) => [name, sinceMs]));
  const warnings: string[] = [];
  const check = async (id: string): Promise<void> => {
    const own = (await stored.offsets(id))
      .filter(({ mirrorSinceMs, topic }) => since.has(topic) && mirrorSinceMs === since.get(topic))
      .map(({ offset, partition, topic }) => `${topic}-${partition} at ${offset}`);
    if (own.length > 0)
      warnings.push(
        `group ${id} continues from offsets that were committed on this cluster, not from the source's: ${named(own)}. If they come from a test, run \`ottla group reset-offsets\` before it starts`,
      );
  };
  const unchecked =
    (who: string) =>
    (thrown: unknown): [] => {
      warnings.push(`${who} may have committed on this cluster: ${toOttlaError(thrown).message}`);
      return [];
    };
  for (const some of slices(await stored.list().catch(unchecked("groups")), READ_AT_ONCE_COUNT))
    await Promise.all(some.map((id) => check(id).catch(unchecked(`group ${id}`))));
  return warnings.sort(compareText);
}

/** Warns of copied records that consumers may skip after a failover. It never fails. */
export async function missingPositions(
  stored: StoredGroups,
  switched: readonly DescribedMirror[],
): Promise<string[]> {
  // A promotion copies every position.
  const mirrors = switched.filter(({ hasFailedOver }) => hasFailedOver);
  const advice =
    "a consumer that starts at the latest offset skips the copied records there, unless you first run `ottla group reset-offsets`";
  const ends = new Map(mirrors.map(({ endOffsets, name }) => [name, endOffsets ?? []]));
  const warnings: string[] = [];
  // A failover to a cut has compared the positions with it.
  const copiedUntil = new Map(
    mirrors.map(({ caughtUpMs, cutMs, name }) => [name, cutMs === undefined ? caughtUpMs : null]),
  );
  const read = new Set<string>();
  const check = async (id: string): Promise<void> => {
    const offsets = (await stored.offsets(id)).filter(({ offset }) => offset >= 0);
    const known = new Set(offsets.map(({ partition, topic }) => `${topic}-${partition}`));
    const missing: string[] = [];
    for (const topic of new Set(offsets.map((one) => one.topic))) {
      read.add(topic);
      for (const [partition, end] of (ends.get(topic) ?? []).entries())
        if (end > 0 && !known.has(`${topic}-${partition}`)) missing.push(`${topic}-${partition}`);
    }
    if (missing.length > 0)
      warnings.push(`group ${id} has no position in ${named(missing)}; ${advice}`);
    const abandoned = offsets
      .filter(
        ({ commitTimestampMs = Infinity, topic }) =>
          commitTimestampMs < (copiedUntil.get(topic) ?? -Infinity) - ABANDONED_MS,
      )
      .map(({ offset, partition, topic }) => `${topic}-${partition} at ${offset}`);
    if (abandoned.length > 0)
      warnings.push(
        `group ${id} continues from offsets that were no longer copied, as when the source has deleted them; reset them before it starts if they are wrong: ${named(abandoned)}`,
      );
  };
  try {
    for (const some of slices(await stored.list(), READ_AT_ONCE_COUNT))
      await Promise.all(some.map(check));
    const unread = mirrors
      .filter((one) => isYoungMirror(one) && one.endOffsets?.some((end) => end > 0))
      .map(({ name }) => name)
      .filter((name) => !read.has(name) && !SHARED_TOPICS.has(name));
    if (read.size > 0 && unread.length > 0)
      warnings.push(
        `no consumer group has a position in the newly mirrored ${named(unread)}; ${advice}`,
      );
  } catch (thrown) {
    warnings.push(`the groups' positions were not all checked: ${toOttlaError(thrown).message}`);
  }
  return warnings.toSorted(compareText);
}
