/**
 * The Session stream of consumer groups. Calls reach the broker in the order in which they
 * arrived. Responses are sent as they complete.
 */

import { Buffer } from "node:buffer";
import { encodeMessage } from "../../../adapters/grpc/messages.ts";
import { bytesTag, uintSize, writeUint } from "../../../core/base/protobuf.ts";
import type { GroupError } from "../../../core/group/calls.ts";
import { toOttlaError } from "../../../core/model/errors.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { CODECS, type In, type Out } from "../../../gen/ottla.codecs.js";
import type { Ports } from "../../../ports/ports.ts";
import type { CallerApi } from "../../../server/access/caller-api.ts";
import type { BidiStream } from "../calls/bidi-stream.ts";
import { checkNumber } from "../calls/checks.ts";
import { errorMessage, invalid } from "../calls/status.ts";
import {
  consumerHeartbeatFrom,
  consumerHeartbeatMessage,
} from "../messages/consumer-group-messages.ts";
import {
  commitFrom,
  fetchFrom,
  fetchMessage,
  heartbeatFrom,
  joinFrom,
  leaveFrom,
  leaveMessage,
  partitionsMessage,
  syncFrom,
} from "../messages/group-messages.ts";
import { hintMessage } from "../messages/image-messages.ts";

type Calls = In.GroupCalls;
type Request = In.GroupRequest;
type Response = Out.GroupResponse;
type Answer = Omit<Response, "correlationId" | "error" | "coordinator">;

/** An in-flight call. `groupId` is used to look up the coordinator after NOT_COORDINATOR. */
interface Called {
  readonly name: string;
  readonly groupId: string;
  readonly answer: Promise<{ readonly error: GroupError | undefined; readonly answer: Answer }>;
}

/** `answers` of GroupAnswers. */
const ANSWERS_FIELD = 1;
/** Responses are batched into one message up to about this size. */
const MESSAGE_BYTES = 256 * 1024;
/** A call of a few bytes may ask for all offsets of a large group. */
const TURN_CALLS_COUNT = 8;

export interface GroupStreamOptions {
  readonly broker: CallerApi;
  readonly ports: Ports;
  readonly stream: BidiStream<Calls>;
}

export function serveGroups(options: GroupStreamOptions): void {
  options.stream.handle(() => new GroupStream(options));
}

class GroupStream {
  readonly #broker: CallerApi;
  readonly #ports: Ports;
  readonly #stream: BidiStream<Calls>;
  /**
   * The groups with a member that joined or sent a heartbeat on this stream, and how to stop
   * watching each.
   */
  readonly #watched = new Map<
    string,
    { memberId: string | undefined; unwatch: (hasClientClosed?: boolean) => void }
  >();
  /** Encoded responses for the next message. Those of one event loop turn share a message. */
  #outgoing: Uint8Array[] = [];
  #outgoingBytes = 0;
  readonly #inFlight = new Set<Promise<void>>();
  #leavesWhenClosed = false;
  #ended = false;

  constructor({ broker, ports, stream }: GroupStreamOptions) {
    this.#broker = broker;
    this.#ports = ports;
    this.#stream = stream;
  }

  onMessage({ calls, leavesWhenClosed }: Calls): Promise<void> | undefined {
    this.#leavesWhenClosed ||= leavesWhenClosed === true;
    const isCheap = calls.every(({ commit, heartbeat }) => commit || heartbeat);
    const size = isCheap ? undefined : TURN_CALLS_COUNT;
    return this.#stream.each(calls, (request) => this.#onCall(request), size);
  }

  async answered(): Promise<void> {
    await Promise.all(this.#inFlight);
    this.#flush();
  }

  onEnd(): void {
    this.#ended = true;
    for (const { unwatch } of this.#watched.values()) unwatch(!this.#stream.hasFailed);
    this.#watched.clear();
  }

  #onCall(request: Request): void {
    const correlationId = checkNumber("correlation_id", request.correlationId, 1);
    const { size } = this.#inFlight;
    if (size >= LIMITS.groupCallsPerStreamCount) {
      const code = "THROTTLING_QUOTA_EXCEEDED";
      const message = `${size} calls are in flight on this stream; the limit is ${LIMITS.groupCallsPerStreamCount}`;
      this.#write({ correlationId, error: errorMessage({ code, message }) });
      return;
    }
    const startedMs = this.#ports.clock.monotonicMs();
    const answer = this.#answer(correlationId, this.#call(request), startedMs)
      .catch((thrown: unknown) => this.#stream.fail(thrown))
      .finally(() => this.#inFlight.delete(answer));
    this.#inFlight.add(answer);
  }

  #call(request: Request): Called {
    const { join, sync, heartbeat, leave, commit, fetch, consumerHeartbeat } = request;
    if (join) {
      const call = this.#noteMember(joinFrom(join, this.#broker.caller.clientAddress));
      const joining = this.#broker.joinGroup(call).then((result) => {
        if (result.error === undefined) this.#watch(call.groupId, result.memberId);
        return { error: result.error, answer: { join: result } };
      });
      return { name: "JoinGroup", groupId: call.groupId, answer: joining };
    }
    if (sync) {
      const call = this.#noteMember(syncFrom(sync));
      const syncing = this.#broker
        .syncGroup(call)
        .then((result) => ({ error: result.error, answer: { sync: result } }));
      return { name: "SyncGroup", groupId: call.groupId, answer: syncing };
    }
    if (heartbeat) {
      const call = this.#noteMember(heartbeatFrom(heartbeat));
      const beating = this.#broker.heartbeat(call).then(({ error }) => {
        // The member may have joined under the previous coordinator.
        if (error === undefined) this.#watch(call.groupId, call.memberId);
        return { error, answer: { heartbeat: {} } };
      });
      return { name: "Heartbeat", groupId: call.groupId, answer: beating };
    }
    if (consumerHeartbeat) {
      const { clientAddress } = this.#broker.caller;
      const call = this.#noteMember(consumerHeartbeatFrom(consumerHeartbeat, clientAddress));
      const beating = this.#broker.consumerGroupHeartbeat(call).then((result) => {
        if (result.error === undefined) this.#watch(call.groupId, result.memberId ?? "");
        const answer = { consumerHeartbeat: consumerHeartbeatMessage(result) };
        return { error: result.error, answer };
      });
      return { name: "ConsumerGroupHeartbeat", groupId: call.groupId, answer: beating };
    }
    if (leave) {
      const call = leaveFrom(leave);
      const leaving = this.#broker
        .leaveGroup(call)
        .then((result) => ({ error: result.error, answer: { leave: leaveMessage(result) } }));
      return { name: "LeaveGroup", groupId: call.groupId, answer: leaving };
    }
    if (commit) {
      const call = commitFrom(commit);
      const committing = this.#broker
        .offsetCommit(call)
        .then((result) => ({ error: result.error, answer: { commit: partitionsMessage(result) } }));
      return { name: "OffsetCommit", groupId: call.groupId, answer: committing };
    }
    if (fetch) {
      const call = fetchFrom(fetch);
      const fetching = this.#broker
        .offsetFetch({ starts: fetch.withTimes ? "times" : "offsets", ...call })
        .then((result) => ({ error: result.error, answer: { fetch: fetchMessage(result) } }));
      return { name: "OffsetFetch", groupId: call.groupId, answer: fetching };
    }
    throw invalid(
      "call",
      undefined,
      "it must be join, sync, heartbeat, leave, commit, fetch or consumer_heartbeat",
    );
  }

  async #answer(correlationId: number, called: Called, startedMs: number): Promise<void> {
    const { meter, logger, clock } = this.#ports;
    const { name: request, groupId } = called;
    try {
      const { error, answer: message } = await called.answer;
      if (error === undefined) this.#write({ correlationId, ...message });
      else {
        meter.count("kafka_network_requestmetrics_errors_total", { request, error: error.code }, 1);
        const refused = { correlationId, error: errorMessage(error) };
        if (error.code === "NOT_COORDINATOR") {
          const { coordinator } = await this.#broker.findCoordinator(groupId);
          const hint = hintMessage(coordinator, this.#broker);
          this.#write({ ...refused, coordinator: hint });
        } else {
          this.#write(error.code === "MEMBER_ID_REQUIRED" ? { ...refused, ...message } : refused);
        }
      }
    } catch (thrown) {
      const { code, message } = toOttlaError(thrown);
      // Refusals come as results, so an exception is a bug.
      logger.error("a group call failed", { call: request, error: thrown });
      this.#write({ correlationId, error: errorMessage({ code, message }) });
    } finally {
      const seconds = (clock.monotonicMs() - startedMs) / 1_000;
      meter.observe("ottla_request_duration_seconds", { request }, seconds);
    }
  }

  /** A member counts as connected from its request on, because the answer to a join can take minutes. */
  #noteMember<Call extends { readonly groupId: string; readonly memberId: string }>(
    call: Call,
  ): Call {
    if (this.#leavesWhenClosed && call.memberId !== "") this.#watch(call.groupId, call.memberId);
    return call;
  }

  /** Notifies the members on this stream when the group begins to rebalance. */
  #watch(groupId: string, member: string): void {
    const memberId = this.#leavesWhenClosed ? member : undefined;
    const known = this.#watched.get(groupId);
    if (known !== undefined && known.memberId === memberId) return;
    if (known === undefined && this.#watched.size >= LIMITS.groupCallsPerStreamCount) return;
    known?.unwatch();
    const notify = (): void => this.#write({ correlationId: 0, rebalancing: { groupId } });
    const unwatch = this.#broker.watchGroup(groupId, notify, memberId);
    // A static member gets its id only with the answer to its join, and may have died by then.
    if (this.#ended) unwatch(!this.#stream.hasFailed);
    else this.#watched.set(groupId, { memberId, unwatch });
  }

  #write(response: Response): void {
    if (this.#ended) return;
    const encoded = encodeMessage(CODECS.GroupResponse, response);
    this.#outgoing.push(encoded);
    this.#outgoingBytes += encoded.length;
    if (this.#outgoingBytes > MESSAGE_BYTES) this.#flush();
    else if (this.#outgoing.length === 1) {
      this.#ports.timers.yield().then(
        () => this.#flush(),
        (thrown: unknown) => this.#stream.fail(thrown),
      );
    }
  }

  #flush(): void {
    if (this.#outgoing.length === 0) return;
    this.#stream.write(answersMessage(this.#outgoing));
    this.#outgoing = [];
    this.#outgoingBytes = 0;
    if (!this.#stream.full) return;
    // Backpressure: requests are not read while the client does not read responses.
    this.#stream.pause();
    this.#stream.drained()?.then(
      () => this.#stream.resume(),
      () => this.#ports.logger.debug("a Session stream ended with unread responses"),
    );
  }
}

/** GroupAnswers around answers that are encoded already. */
function answersMessage(answers: readonly Uint8Array[]): Buffer {
  let size = 0;
  for (const { length } of answers) size += 1 + uintSize(length) + length;
  const message = Buffer.allocUnsafe(size);
  let at = 0;
  for (const answer of answers) {
    message[at] = bytesTag(ANSWERS_FIELD);
    at = writeUint(message, at + 1, answer.length);
    message.set(answer, at);
    at += answer.length;
  }
  return message;
}
