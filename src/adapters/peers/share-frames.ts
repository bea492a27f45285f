/** Converts the messages of the `shares` channel to and from protobuf. */

import type { Buffer } from "node:buffer";
import { isErrorCode, OttlaError } from "../../core/model/errors.ts";
import type {
  GivenUpJobs,
  JobLosses,
  SharePartitionState,
  StoredDeliveryState,
} from "../../core/model/share-state.ts";
import { noLosses } from "../../core/queue/loss-ledger.ts";
import type { ShareCall, SharesDown, SharesUp } from "../../core/replica/share-messages.ts";
import { ottla } from "../../gen/internal.js";
import { decodeMessage, encodeMessage } from "../grpc/messages.ts";

const { internal } = ottla;
const v1 = internal.v1;

type WireState = ottla.internal.v1.ShareState.$Properties;

/** The index is the value on the wire. */
const STATES: readonly StoredDeliveryState[] = [
  "available",
  "acknowledged",
  "archiving",
  "archived",
];

export function encodeSharesUp(up: SharesUp): Buffer {
  const calls = up.calls.map(({ call, id }) => {
    if ("batch" in call) return { id, ...call };
    return {
      ...call,
      id,
      ifStarted: call.ifStarted ?? null,
      awaitsHandover: call.awaitsHandover ?? null,
      state: "state" in call ? toWire(call.state) : null,
    };
  });
  return encodeMessage(v1.SharesUp, new v1.SharesUp({ calls }));
}

export function decodeSharesUp(bytes: Buffer): SharesUp {
  const { calls } = decodeMessage(v1.SharesUp, bytes);
  return { calls: (calls ?? []).map((each) => ({ id: each.id ?? 0, call: callOf(each) })) };
}

export function encodeSharesDown(down: SharesDown): Buffer {
  const answers = down.answers.map(({ id, result: { error, state, stateEpoch } }) => ({
    id,
    error: error ?? null,
    stateEpoch,
    state: toWire(state),
  }));
  return encodeMessage(v1.SharesDown, new v1.SharesDown({ answers }));
}

export function decodeSharesDown(bytes: Buffer): SharesDown {
  const { answers } = decodeMessage(v1.SharesDown, bytes);
  return {
    answers: (answers ?? []).map(({ error, id, state, stateEpoch }) => {
      const sent = error?.code ?? "";
      // A newer broker may know more errors than this one.
      const code = isErrorCode(sent) ? sent : "UNKNOWN_SERVER_ERROR";
      const result = {
        error: error ? { code, message: error.message ?? "" } : undefined,
        stateEpoch: stateEpoch ?? 0,
        state: fromWire(state ?? {}),
      };
      return { id: id ?? 0, result };
    }),
  };
}

function callOf(call: ottla.internal.v1.ShareCall.$Properties): ShareCall {
  const partition = call.partition ?? 0;
  if (call.topic) {
    const batch = call.batch ?? new Uint8Array(0);
    return {
      topic: call.topic,
      partition,
      batch,
      ...(call.isLetters ? { isLetters: true } : {}),
      ...(call.topicId ? { topicId: call.topicId } : {}),
    };
  }
  const request = {
    groupId: call.groupId ?? "",
    topicId: call.topicId ?? "",
    partition,
    leaderEpoch: call.leaderEpoch ?? 0,
    sequence: call.sequence ?? 0,
    ...(call.ifStarted ? { ifStarted: true } : {}),
  };
  if (!call.state) return call.awaitsHandover ? { awaitsHandover: true, ...request } : request;
  return { ...request, stateEpoch: call.stateEpoch ?? 0, state: fromWire(call.state) };
}

function toWire({
  givenUp,
  losses,
  lockingBrokerEpoch,
  ranges,
  receipts = [],
  startOffset,
}: SharePartitionState): WireState {
  return {
    startOffset,
    lockingBrokerEpoch: lockingBrokerEpoch ?? null,
    losses: losses ?? null,
    givenUp: givenUp ? { ...givenUp, ranges: [...givenUp.ranges] } : null,
    receipts: [...receipts],
    ranges: ranges.map((range) => ({
      firstOffset: range.firstOffset,
      lastOffset: range.lastOffset,
      deliveryCount: range.deliveryCount,
      state: STATES.indexOf(range.state),
      reason: range.reason ?? null,
      dueAtMs: range.delay?.dueAtMs ?? null,
      delayMs: range.delay?.lengthMs ?? null,
      suspicion: range.suspicion ?? null,
      unsettledCount: range.unsettledCount ?? null,
      owner: range.lock?.owner ?? null,
      started: range.lock?.isStarted ?? null,
    })),
  };
}

function fromWire({
  givenUp,
  losses,
  lockingBrokerEpoch,
  ranges,
  receipts,
  startOffset,
}: WireState): SharePartitionState {
  return {
    startOffset: startOffset ?? 0,
    ranges: (ranges ?? []).map((range) => {
      const state = STATES[range.state ?? 0];
      if (state === undefined) {
        throw new OttlaError("INVALID_REQUEST", "a message between brokers has no valid state");
      }
      return {
        firstOffset: range.firstOffset ?? 0,
        lastOffset: range.lastOffset ?? 0,
        state,
        deliveryCount: range.deliveryCount ?? 0,
        ...(typeof range.reason === "string" ? { reason: range.reason } : {}),
        ...(range.dueAtMs
          ? { delay: { dueAtMs: range.dueAtMs, lengthMs: range.delayMs ?? 0 } }
          : {}),
        ...(range.suspicion ? { suspicion: range.suspicion } : {}),
        ...(range.unsettledCount ? { unsettledCount: range.unsettledCount } : {}),
        ...(range.owner ? { lock: { owner: range.owner, isStarted: range.started === true } } : {}),
      };
    }),
    ...(typeof lockingBrokerEpoch === "number" ? { lockingBrokerEpoch } : {}),
    ...(losses ? { losses: { ...noLosses(0), ...(losses as Partial<JobLosses>) } } : {}),
    ...(receipts?.length ? { receipts } : {}),
    ...(givenUp ? { givenUp: givenUpFrom(givenUp) } : {}),
  };
}

function givenUpFrom({ lastAtMs, ranges }: ottla.internal.v1.GivenUpJobs.$Properties): GivenUpJobs {
  return {
    lastAtMs: lastAtMs ?? 0,
    ranges: (ranges ?? []).map(({ count, firstOffset, lastOffset }) => ({
      firstOffset: firstOffset ?? 0,
      lastOffset: lastOffset ?? 0,
      count: count ?? 0,
    })),
  };
}
