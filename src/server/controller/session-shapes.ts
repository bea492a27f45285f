/** The shapes of a broker's heartbeat, and of the fields around a request. */

import { BROKER_LABELS } from "../../core/metadata/broker-labels.ts";
import type { Heartbeat } from "../../core/metadata/session-messages.ts";
import * as is from "../../core/metadata/shapes.ts";
import { WAIT_CAUSES } from "../../core/model/set-aside.ts";

export const HEARTBEAT: is.Shape<Heartbeat> = is.object({
  type: is.oneOf("heartbeat"),
  brokerId: is.brokerId,
  incarnationId: is.id,
  brokerEpoch: is.epoch,
  appliedIndex: is.integer(0),
  wantFence: is.boolean,
  wantShutdown: is.boolean,
  ...BROKER_LABELS,
  profile: is.optional(
    is.object({
      mayVote: is.boolean,
      listenerName: is.name,
      listedVoters: is.brokerIds,
      digests: is.dictionary(is.integer(0), 10_000),
    }),
  ),
  wallMs: is.optional(is.integer(0)),
  sentMs: is.optional(is.integer(0)),
  echoMs: is.optional(is.integer(0)),
  intervalMs: is.optional(is.integer(0)),
  roundTripMs: is.optional(is.integer(0)),
  disk: is.optional(
    is.object({ pendingMs: is.integer(0), stuck: is.name, slowestMs: is.optional(is.integer(0)) }),
  ),
  peers: is.optional(
    is.object({
      waits: is.list(
        is.object({
          brokerId: is.brokerId,
          cause: is.oneOf(...WAIT_CAUSES),
          waitMs: is.integer(0),
          usualMs: is.integer(0),
        }),
        10_000,
      ),
      unreachable: is.brokerIds,
      cpuPercent: is.integer(0),
      syncMs: is.optional(is.integer(0)),
      uplink: is.optional(
        is.object({ bytesPerSecond: is.integer(0), backlogPauseMs: is.optional(is.integer(0)) }),
      ),
    }),
  ),
  setAside: is.optional(
    is.list(
      is.object({
        brokerId: is.brokerId,
        cause: is.oneOf(...WAIT_CAUSES, "unreachable"),
        reason: is.name,
        sinceMs: is.integer(Number.MIN_SAFE_INTEGER),
        timesCount: is.integer(1),
        recovering: is.boolean,
      }),
      1_000,
    ),
  ),
  logEnds: is.optional(
    is.partitions(
      is.object({
        topicId: is.id,
        partition: is.partition,
        leaderEpoch: is.epoch,
        lastEpoch: is.epoch,
        endOffset: is.integer(0),
      }),
    ),
  ),
});

/** The fields around a request's body. */
export const REQUEST_ENVELOPE = is.object({
  id: is.integer(0),
  timeoutMs: is.integer(0, 2 ** 31 - 1),
});
