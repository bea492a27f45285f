/** Tells the groups whose copy a commit on the target has ended from those that have moved there. */
import { toOttlaError } from "../../core/model/errors.ts";
import { NONE } from "../../core/model/ids.ts";
import { slices } from "../../server/backup/restore/core/plan.ts";
import type { CopiedTopic } from "../context.ts";
import { nameOf } from "../source/core/responses.ts";
import { changedTopics, topicsOf } from "./core/moves.ts";
import { type GroupOffset, NAMED_COUNT, named, onMirror } from "./core/positions.ts";
import type { SourceGroup } from "./source-groups.ts";

const READ_AT_ONCE_COUNT = 50;

/** A group for which the target has kept something of its own. */
export interface KeptGroup extends SourceGroup {
  readonly warnings: readonly string[];
  /** The target has it among the things that are not copied, perhaps from an earlier copier. */
  readonly isListed: boolean;
}

interface Difference extends GroupOffset {
  readonly sourceOffset: number;
}

type ReadOffsets = (groupId: string) => Promise<readonly GroupOffset[]>;

export class DivergedGroups {
  readonly #offsets: ReadOffsets;
  readonly #hasMoved: ((groupId: string) => boolean) | undefined;
  /** `first` has the source's positions when the target first kept something of its own. */
  #known = new Map<string, { first: readonly GroupOffset[]; reason: string | undefined }>();

  constructor(offsets: ReadOffsets, hasMoved?: (groupId: string) => boolean) {
    this.#offsets = offsets;
    this.#hasMoved = hasMoved;
  }

  /** Returns the reason for each group that is not copied. An unread group keeps its earlier one. */
  async update(
    kept: readonly KeptGroup[],
    mirrors: ReadonlyMap<string, CopiedTopic>,
    isUnread: (groupId: string) => boolean,
  ): Promise<Map<string, string>> {
    const known = new Map([...this.#known].filter(([groupId]) => isUnread(groupId)));
    const judge = async (group: KeptGroup): Promise<void> => {
      const { groupId, hasMembers, isListed, positions, warnings } = group;
      if (this.#hasMoved?.(groupId)) return;
      const first = this.#known.get(groupId)?.first ?? (isListed ? [] : positions);
      const runsOnSource = hasMembers || changedTopics(first, positions).length > 0;
      const reason = await this.#differences(group, mirrors).then(
        (differences) => {
          const isBehind = differences.some(({ offset, sourceOffset }) => offset < sourceOffset);
          if (!isBehind && !runsOnSource) return undefined;
          return differences.length > 0 ? reasonOf(groupId, differences) : warnings.join("; ");
        },
        (thrown) =>
          `${warnings.join("; ")}; its offsets here cannot be read: ${toOttlaError(thrown).message}`,
      );
      known.set(groupId, { first, reason });
    };
    for (const some of slices(kept, READ_AT_ONCE_COUNT)) await Promise.all(some.map(judge));
    this.#known = known;
    return new Map([...known].flatMap(([id, { reason }]) => (reason ? [[id, reason]] : [])));
  }

  async #differences(
    { groupId, positions, type }: SourceGroup,
    mirrors: ReadonlyMap<string, CopiedTopic>,
  ): Promise<Difference[]> {
    // A copy always replaces a queue's state.
    if (type === "share" || positions.length === 0) return [];
    const here = new Map((await this.#offsets(groupId)).map((one) => [nameOf(one), one.offset]));
    return positions.flatMap((position) => {
      const { partition, topic } = position;
      const offset = here.get(nameOf(position)) ?? NONE;
      const sourceOffset = onMirror(position, mirrors.get(topic))?.offset ?? offset;
      return offset === sourceOffset ? [] : { topic, partition, offset, sourceOffset };
    });
  }
}

function reasonOf(groupId: string, differences: readonly Difference[]): string {
  const topics = topicsOf(differences).slice(0, NAMED_COUNT).join(" --topic ");
  const offsets = differences.map(
    (one) => `${nameOf(one)} at ${one.offset} (the source has ${one.sourceOffset})`,
  );
  return `group ${groupId} has committed on this cluster. To resume the copy, stop its consumers here and run \`ottla group delete-offsets ${groupId} --topic ${topics}\`. If the source is lost, use \`ottla group reset-offsets\` instead. It keeps ${named(offsets)}`;
}
