/**
 * An unclean election or a recovery can remove committed records of an internal topic. Nothing writes
 * them again, and the log's end does not show the loss once it has grown.
 */
import { OttlaError } from "../../../core/model/errors.ts";
import { type History, startOver } from "./continuity.ts";
import { acceptCommand } from "./gaps.ts";

interface InternalTopic {
  readonly name: string;
  readonly id: string;
  readonly partitions: readonly { readonly partition: number; readonly lossEpoch?: number }[];
}

export interface Loss {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly lossEpoch: number;
}

/** The losses that no operator has accepted. */
export function openLosses({ entries }: History, topics: readonly InternalTopic[]): Loss[] {
  return topics.flatMap(({ id: topicId, name: topic, partitions }) =>
    partitions.flatMap(({ lossEpoch = 0, partition }) =>
      lossEpoch > entries.acceptedLossEpoch(topicId, partition)
        ? [{ topic, topicId, partition, lossEpoch }]
        : [],
    ),
  );
}

export function lossError(applicationId: string, { partition, topic }: Loss): OttlaError {
  const rewrite = topic.endsWith("-changelog")
    ? `if you have every instance's state directory, delete ${topic} and write it again with "ottla streams recover ${applicationId} --state-dir DIRECTORY"; `
    : "";
  const message = `an unclean election or a recovery may have removed the records of ${topic}-${partition} that were written last; ${rewrite}to continue with what is left, run ${acceptCommand(applicationId)}, or ${startOver(applicationId)}`;
  return new OttlaError("OFFSET_OUT_OF_RANGE", message);
}
