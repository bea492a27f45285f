/** Validators for the requests about mirrors. */

import { CUT_ACTIONS } from "../../core/metadata/mirror-cuts.ts";
import { MIRROR_LIMITS, type MirrorRequests } from "../../core/metadata/mirrors.ts";
import { UNCOPIED_LIMITS } from "../../core/metadata/uncopied.ts";
import { NONE } from "../../core/model/ids.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { configs, leaderEpoch } from "./restore-shapes.ts";
import {
  boolean,
  integer,
  list,
  nullable,
  object,
  oneOf,
  optional,
  type Shape,
  string,
} from "./shapes.ts";

const topicId = string(64);
const name = string(1_000);
const reason = string(MIRROR_LIMITS.reasonCharacters);
const offsets = list(integer(0), LIMITS.partitionsPerTopicCount);
const cause = oneOf(
  "topic-deleted",
  "topic-recreated",
  "truncated",
  "records-deleted",
  "compacted",
  "unsupported-batch",
);

const uncopied = object({
  entries: list(
    object({
      kind: string(64),
      name: string(256),
      sourceClusterId: string(100),
      reason: string(UNCOPIED_LIMITS.reasonCharacters),
      sinceMs: integer(0),
      reportedMs: integer(0),
      copierTopic: string(256),
    }),
    2 * UNCOPIED_LIMITS.topicsCount,
  ),
  cleared: list(name, UNCOPIED_LIMITS.entriesCount),
});

export const MIRROR_SHAPES: {
  readonly [Name in keyof MirrorRequests]: Shape<MirrorRequests[Name]["request"]>;
} = {
  "describe-mirrors": object({ statesOnly: optional(boolean) }),
  "follow-topics": object({
    topics: list(
      object({
        name,
        topicId: nullable(topicId),
        state: nullable(oneOf("mirroring", "stopped", "promoted", "demoted")),
        source: object({ clusterId: name, topicId }),
        partitionsCount: integer(1),
        sourceEpoch: leaderEpoch,
        settings: configs,
        origins: optional(configs),
        replicationFactor: integer(NONE),
        overrides: configs,
        caughtUpMs: optional(integer(0)),
        rewind: optional(object({ epoch: leaderEpoch, endOffsets: offsets })),
      }),
      LIMITS.topicsPerRequestCount,
    ),
    validateOnly: boolean,
  }),
  "report-mirrors": object({
    uncopied: optional(uncopied),
    reports: list(
      object({
        topicId,
        progress: optional(
          object({ caughtUpMs: nullable(integer(0)), lag: integer(0), problem: nullable(reason) }),
        ),
        stop: optional(object({ cause, reason })),
        endOffsets: optional(offsets),
      }),
      LIMITS.topicsPerRequestCount,
    ),
  }),
  "change-cuts": object({
    action: oneOf(...CUT_ACTIONS),
    topicIds: optional(list(topicId, MIRROR_LIMITS.switchedTopicsCount)),
    cuts: optional(
      list(
        object({
          topicId,
          endOffsets: offsets,
          stableOffsets: offsets,
          positions: string(LIMITS.grpcMessageBytes),
        }),
        MIRROR_LIMITS.switchedTopicsCount,
      ),
    ),
    atMs: optional(integer(0)),
  }),
  "switch-mirrors": object({
    action: oneOf("promote", "failover", "failover-to-cut", "demote"),
    topicIds: list(topicId, MIRROR_LIMITS.switchedTopicsCount),
    defaults: optional(configs),
  }),
};
