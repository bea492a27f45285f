/** The cluster that is being filled, as the restorer sees it. */
import type { ConfigSources } from "../../../config/values.ts";
import type { RestoreRequests } from "../../../core/metadata/restores.ts";
import type { Offset, PartitionIndex, TopicId } from "../../../core/model/ids.ts";
import type { Settings } from "./core/topic-settings.ts";

export interface RestoreBatches {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  /** The request holds only if the log ends here. With -1, it only asks for the log's end. */
  readonly baseOffset: Offset;
  /** Any number of batches, with their offsets and leader epochs. Epoch -1 stands for the leader's. */
  readonly batches: Uint8Array;
  /** Raises the log start to this offset, once the log reaches it. */
  readonly startOffset: Offset;
  /** Aborts the open transactions, and waits until the whole log is committed. */
  readonly isLast: boolean;
}

export interface RestoredBatches {
  /** False if the log does not end at `baseOffset`. Nothing was changed then. */
  readonly isAppended: boolean;
  readonly endOffset: Offset;
}

/** It omits the brokers and topics that the caller may not describe. */
export interface TargetSettings {
  readonly brokers: readonly ConfigSources[];
  /** Each topic's own settings. */
  readonly topics: ReadonlyMap<string, Settings>;
}

/** All calls retry until they succeed, are refused, or have made no progress for a timeout. */
export interface RestoreTarget {
  ask<Name extends keyof RestoreRequests>(
    name: Name,
    request: RestoreRequests[Name]["request"],
  ): Promise<RestoreRequests[Name]["reply"]>;
  append(request: RestoreBatches): Promise<RestoredBatches>;
  describeSettings(topics: readonly string[]): Promise<TargetSettings>;
  /** 0 if the caller may not describe the cluster. */
  metadataVersion(): Promise<number>;
  alterTopics(topics: readonly string[], settings: Settings): Promise<void>;
}
