/** Decides whether a group can move while topics that it reads stay mirrors. */
import type { MirrorState } from "../../../core/metadata/mirrors.ts";
import { nameOf } from "../../source/core/responses.ts";
import { type GroupOffset, named } from "./positions.ts";

/** The topics in which a group has committed between two readings. */
export function changedTopics(
  before: readonly GroupOffset[],
  after: readonly GroupOffset[],
): string[] {
  const earlier = new Map(before.map((one) => [nameOf(one), one.offset]));
  return topicsOf(after.filter((one) => earlier.get(nameOf(one)) !== one.offset));
}

export function topicsOf(positions: readonly GroupOffset[]): string[] {
  return [...new Set(positions.map(({ topic }) => topic))];
}

export interface MovingGroup {
  readonly groupId: string;
  readonly isQueue: boolean;
  /** On the source, outside the topics that are being promoted. */
  readonly positions: readonly GroupOffset[];
  /** On the target. */
  readonly stored: readonly GroupOffset[];
  /** Its changelog and repartition topics that stay mirrors. */
  readonly stateTopics: readonly string[];
}

/** One sentence for each reason why the group could not continue on the target. */
export function moveObstacles(
  { groupId, isQueue, positions, stateTopics, stored }: MovingGroup,
  stateOf: (topic: string) => MirrorState | undefined,
): string[] {
  const here = new Map(stored.map((one) => [nameOf(one), one.offset]));
  const inState = (...states: (MirrorState | undefined)[]) =>
    positions.filter(({ topic }) => states.includes(stateOf(topic)));
  const reasons: [topics: readonly string[], before: string, after: string][] = [
    [stateTopics, "must write its state to", "promote those topics with --topics"],
    [
      topicsOf(isQueue ? inState("mirroring") : []),
      "is a queue, and gets no jobs from the mirror of",
      "promote those topics with --topics",
    ],
    [
      topicsOf(inState(undefined, "stopped")),
      "has no working mirror here for its position in",
      "mirror those topics, or delete the offsets on the source if it no longer reads them",
    ],
    [
      topicsOf(inState("promoted").filter((one) => (here.get(nameOf(one)) ?? -1) < one.offset)),
      "is further on the source than here in the promoted",
      "set its offsets there yourself",
    ],
  ];
  return reasons
    .filter(([topics]) => topics.length > 0)
    .map(([topics, before, after]) => `group ${groupId} ${before} ${named(topics)}; ${after}`);
}
