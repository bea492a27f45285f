/** Stores the cuts of mirrors, and freezes them for a failover. Every request may be repeated. */
import { OttlaError } from "../../model/errors.ts";
import type { ClusterId } from "../../model/ids.ts";
import type { MetadataImage, TopicImage } from "../image.ts";
import {
  CUT_CHARACTERS,
  type CutMark,
  type CutRequests,
  type MirrorCutsRecord,
  NO_CUT_YET,
  type TopicCut,
} from "../mirror-cuts.ts";
import { type FollowedTopic, isReadOnly, mirrorOf } from "../mirrors.ts";
import { confirmedWallMs, type DecideContext, type Decision } from "./decision.ts";

type Changes = MirrorCutsRecord["topics"];

const CHANGES = { begin: {}, freeze: { isFrozen: true }, unfreeze: { isFrozen: false }, end: null };

export function decideChangeCuts(
  image: MetadataImage,
  { action, atMs = 0, cuts = [], topicIds = [] }: CutRequests["change-cuts"]["request"],
  context: DecideContext,
): Decision<CutRequests["change-cuts"]["reply"]> {
  const topics: Changes =
    action === "store"
      ? storing(image, cuts, Math.min(atMs, confirmedWallMs(context)))
      : topicIds
          .filter((id) => isReadOnly(image, id))
          .filter((id) => (mirrorOf(image, id)?.cut === undefined) === (action === "begin"))
          .map((id) => [id, CHANGES[action]]);
  const frozen = (action === "freeze" ? topics : []).map(([topicId]) => {
    const { endOffsets, positions, stableOffsets } = mirrorOf(image, topicId)?.cut ?? NO_CUT_YET;
    return { topicId, endOffsets, stableOffsets, positions };
  });
  return {
    records: topics.length === 0 ? [] : [{ type: "mirror-cuts", topics }],
    reply: { cuts: frozen },
  };
}

/** Empty if another copier has stored a later cut. */
function storing(image: MetadataImage, cuts: readonly TopicCut[], atMs: number): Changes {
  const { length } = JSON.stringify(cuts);
  if (length > CUT_CHARACTERS) {
    const message = `the cut's offsets and positions have ${length} characters, and the limit is ${CUT_CHARACTERS}; leave groups out with --groups, or run one copier for each application`;
    throw new OttlaError("LIMIT_EXCEEDED", message, { field: "cuts" });
  }
  let isOlder = false;
  const changes = cuts.map(({ topicId, ...cut }): Changes[number] => {
    const { mirror, name = topicId, partitions = [] } = image.topics.get(topicId) ?? {};
    const old = mirror?.cut;
    if (old?.isFrozen) throw frozenError(name);
    if (old === undefined || mirror?.state !== "mirroring")
      throw new OttlaError("MIRROR_REFUSED", `topic ${name} no longer follows cuts`);
    const { endOffsets, positions, stableOffsets } = cut;
    const isValid =
      endOffsets.length <= partitions.length &&
      stableOffsets.every((stable, at) => stable <= (endOffsets[at] ?? 0));
    if (!isValid) {
      const message = `the cut of ${name} has the ends ${endOffsets} and the stable offsets ${stableOffsets}; expected up to ${partitions.length} ends, and no stable offset above its end`;
      throw new OttlaError("INVALID_REQUEST", message, { field: "cuts" });
    }
    isOlder ||= old.endOffsets.some((end, at) => end > (endOffsets[at] ?? 0));
    const isSame = positions === old.positions && `${endOffsets}` === `${old.endOffsets}`;
    return [topicId, isSame ? { atMs } : { atMs, ...cut }];
  });
  return isOlder ? [] : changes;
}

/** A new mirror is empty in the newest cut of its source, so a failover to that cut empties it. */
export function cutOfNewMirror({ topics }: MetadataImage, source: ClusterId): CutMark {
  let atMs = 0;
  for (const { mirror } of topics.values())
    if (mirror?.state === "mirroring" && mirror.source?.clusterId === source)
      atMs = Math.max(atMs, mirror.cut?.atMs ?? 0);
  return atMs === 0 ? {} : { cut: { ...NO_CUT_YET, atMs } };
}

/** For a demoted topic that becomes a mirror. An earlier rewind's offsets mean nothing in the new source's log. */
export function rewindOfAttached(
  { name, partitions, rewind: last }: TopicImage,
  { rewind, sourceEpoch }: FollowedTopic,
): Pick<TopicImage, "rewind"> {
  if (rewind === undefined) return last ? { rewind: { ...last, endOffsets: [] } } : {};
  const { epoch } = rewind;
  if (epoch <= sourceEpoch && partitions.every(({ leaderEpoch }) => leaderEpoch < epoch))
    return { rewind };
  const message = `the source took over in leader epoch ${epoch}, which must be above those of topic ${name}, and at most ${sourceEpoch}`;
  throw new OttlaError("MIRROR_REFUSED", message);
}

export function frozenError(topic: string): OttlaError {
  const message = `a failover of topic ${topic} has begun; finish it with \`ottla mirror failover\`, or call it off by running the copier once without --consistent`;
  return new OttlaError("MIRROR_REFUSED", message);
}
