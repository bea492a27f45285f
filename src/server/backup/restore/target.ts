/** The cluster that is being filled, as the restorer sees it. */
import type { ConfigSources } from "../../../core/config/values.ts";
import type { RestoreRequests } from "../../../core/metadata/restores.ts";
import type { RestoreBatches, RestoredBatches } from "../../operations/admin/restore-batches.ts";
import type { Settings } from "./core/topic-settings.ts";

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
