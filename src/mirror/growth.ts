/** Finds the records that the source takes during or after a switch. */
import type { Offset } from "../core/model/ids.ts";
import type { TopicPair } from "./core/plan.ts";
import { sourceOffsets } from "./requests.ts";
import { type SourceMarks, sourceMarks } from "./source/ottla-source.ts";
import type { MirrorSource, SourceTopic } from "./source/source.ts";

export type Ends = ReadonlyMap<string, readonly Offset[]>;

type Pair = Pick<TopicPair, "mirror" | "name" | "source">;

interface Growth {
  readonly name: string;
  readonly partition: number;
  readonly from: Offset;
  readonly to: Offset;
}

export function describeGrowth({ from, name, partition, to }: Growth): string {
  return `topic ${name}: partition ${partition} grew from offset ${from} to ${to} on the source`;
}

export async function growth(
  source: MirrorSource,
  topics: readonly SourceTopic[],
  ends: Ends,
): Promise<Growth[]> {
  return differences(ends, await sourceOffsets(source, topics, "end"));
}

export async function writtenAfterSwitch(
  source: MirrorSource,
  pairs: readonly Pair[],
  ends: Ends,
): Promise<Growth[]> {
  if (ends.size === 0) return [];
  const marks = await sourceMarks(source);
  const originals = pairs.filter((one) => ends.has(one.name) && isOldOriginal(one, marks));
  return await growth(
    source,
    originals.map((one) => one.source!),
    ends,
  );
}

/** The promoted topics whose source has more records, as from a producer that was forgotten. */
export async function leftOnSource(
  source: MirrorSource,
  pairs: readonly Pair[],
): Promise<{ name: string; reason: string }[]> {
  const ends = new Map(
    pairs.flatMap(({ mirror, name }) =>
      mirror?.state === "promoted" && mirror.endOffsets ? [[name, mirror.endOffsets]] : [],
    ),
  );
  const grown = await writtenAfterSwitch(source, pairs, ends);
  return [...new Map(grown.map((one) => [one.name, one])).values()].map(
    ({ from, name, partition }) => ({
      name,
      reason: `it is writable here, but the source has more records, as from offset ${from} of partition ${partition}. Stop their producer and save them; then delete the topic there, or leave it out with --exclude`,
    }),
  );
}

/** False once the source's topic mirrors this one. */
function isOldOriginal({ mirror, source }: Pair, marks: SourceMarks): boolean {
  if (source === undefined || mirror === undefined || source.topicId !== mirror.source?.topicId)
    return false;
  const mark = marks?.get(source.topicId);
  return mark?.origin !== mirror.topicId || mark.ownEpoch < mirror.leaderEpoch;
}

export function differences(lower: Ends, upper: Ends): Growth[] {
  return [...upper].flatMap(([name, offsets]) =>
    offsets
      .map((to, partition) => ({ name, partition, from: lower.get(name)?.[partition] ?? 0, to }))
      .filter(({ from, to }) => to > from),
  );
}
