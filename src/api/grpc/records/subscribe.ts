/** The method Subscribe. */

import { encodeMessage } from "../../../adapters/grpc/messages.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { CODECS, type In, type Out } from "../../../gen/ottla.codecs.js";
import {
  Subscription,
  type SubscriptionOptions,
} from "../../services/gateway/read/subscription.ts";
import { readerOf } from "../../services/gateway/reader.ts";
import { invalid } from "../calls/status.ts";
import type { CallHandlers, RecordsCall } from "./call.ts";
import { RECORDS_LIMITS } from "./limits.ts";
import { decoded, responseLists, within } from "./messages.ts";

const DEFAULT_UNACKNOWLEDGED_COUNT = 1_000;
const DEFAULT_SESSION_TIMEOUT_MS = 10_000;

/** `track` receives a promise that resolves when the member has left its group. */
export function serveSubscribe(
  { caller, gateway, signal, stream }: RecordsCall,
  track: (left: Promise<void>) => void,
): CallHandlers {
  const write = (response: Out.SubscribeResponse): void =>
    stream.write(encodeMessage(CODECS.SubscribeResponse, response));
  let subscription: Subscription | undefined;
  let running: Promise<void> | undefined;
  let hasCredit = false;
  const start = (given: In.SubscribeStart): Subscription => {
    const started = new Subscription(gateway, {
      ...settingsOf(given),
      ...readerOf(gateway, caller, signal, (reason) => stream.fail(reason)),
      caller,
      signal,
      onAssigned: (partitions) => write({ assigned: partitions }),
      onRevoked: (partitions) => write({ revoked: partitions }),
      onGap: ({ fromOffset, partition, toOffset, topic }) =>
        write({ gaps: [{ topic, partition, fromOffset, toOffset }] }),
      send: async (records) => {
        for (const list of responseLists(records)) write({ records: list });
        await stream.drained();
      },
    });
    hasCredit = typeof given.credit === "number";
    running = started.run().catch((thrown: unknown) => stream.fail(thrown));
    track(running);
    return started;
  };
  return {
    onMessage: (bytes) => {
      const request = decoded(CODECS.SubscribeRequest, bytes);
      if (request.start && subscription !== undefined) {
        const message = "start is repeated; only the first request may have it";
        throw new OttlaError("INVALID_REQUEST", message, { field: "start" });
      }
      if (request.start) subscription = start(request.start);
      if (subscription === undefined) throw missingStart();
      if (request.credit && !hasCredit) {
        throw invalid("credit", request.credit, "credit is automatic unless start.credit is set");
      }
      subscription.addCredit(request.credit);
      for (const { offset, partition, topic } of request.acknowledge) {
        subscription.acknowledge({ topic, partition }, offset);
      }
    },
    answered: () => {
      subscription?.endInput();
      return running ?? Promise.reject(missingStart());
    },
  };
}

function settingsOf(start: In.SubscribeStart) {
  const { topicsCount, unacknowledgedCount } = RECORDS_LIMITS;
  const topics = [...new Set(start.topics)];
  if (topics.length === 0 || topics.length > topicsCount) {
    const message = `start.topics has ${topics.length} names; expected 1 to ${topicsCount}`;
    throw new OttlaError("INVALID_REQUEST", message, { field: "start.topics" });
  }
  if (start.fromBeginning && start.fromEnd) {
    const message = "start has from_beginning and from_end; expected at most one of them";
    throw new OttlaError("INVALID_REQUEST", message, { field: "start.from_end" });
  }
  const most = start.maxUnacknowledged ?? DEFAULT_UNACKNOWLEDGED_COUNT;
  return {
    groupId: start.groupId,
    topics,
    autoOffsetReset: start.fromEnd ? "latest" : "earliest",
    isolation: start.readUncommitted ? "read_uncommitted" : "read_committed",
    sessionTimeoutMs: start.sessionTimeoutMs ?? DEFAULT_SESSION_TIMEOUT_MS,
    autoAcknowledge: start.autoAcknowledge,
    credit: start.credit ?? Number.POSITIVE_INFINITY,
    maxUnacknowledged: within("start.max_unacknowledged", most, 1, unacknowledgedCount),
  } satisfies Partial<SubscriptionOptions>;
}

function missingStart(): Error {
  const message = "start is missing; the first request must name the group and its topics";
  return new OttlaError("INVALID_REQUEST", message, { field: "start" });
}
