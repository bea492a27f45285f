/** Converts the messages of the `shares` channel to and from protobuf. */

import type { Buffer } from "node:buffer";
import { isErrorCode, OttlaError } from "../../core/model/errors.ts";
import type {
  SharePartitionState,
  ShareStateResult,
  StoredDeliveryState,
  StoredRange,
} from "../../core/model/share-state.ts";
import type { ShareCall, SharesDown, SharesUp } from "../../core/replica/share-messages.ts";
import { CODECS, type In, type Out } from "../../gen/internal.codecs.js";
import { decodeMessage, encodeMessage } from "../grpc/messages.ts";

/** The index is the value on the wire. */
const STATES: readonly StoredDeliveryState[] = [
  "available",
  "acknowledged",
  "archiving",
  "archived",
];

export function encodeSharesUp(up: SharesUp): Buffer {
  const calls = up.calls.map(({ call, id }) =>
    "state" in call ? { id, ...call, state: toWire(call.state) } : { id, ...call },
  );
  return encodeMessage(CODECS.SharesUp, { calls });
}

export function decodeSharesUp(bytes: Buffer): SharesUp {
  const { calls } = decodeMessage(CODECS.SharesUp, bytes);
  return { calls: calls.map((each) => ({ id: each.id, call: callOf(each) })) };
}

export function encodeSharesDown(down: SharesDown): Buffer {
  const answers = down.answers.map(({ id, result: { error, state, stateEpoch } }) => ({
    id,
    error,
    stateEpoch,
    state: toWire(state),
  }));
  return encodeMessage(CODECS.SharesDown, { answers });
}

export function decodeSharesDown(bytes: Buffer): SharesDown {
  const { answers } = decodeMessage(CODECS.SharesDown, bytes);
  return {
    answers: answers.map(({ error, id, state, stateEpoch }) => ({
      id,
      result: {
        error: error && errorOf(error),
        stateEpoch,
        state: state ? fromWire(state) : { startOffset: 0, ranges: [] },
      },
    })),
  };
}

/** A newer broker may know more errors than this one. */
function errorOf({ code, message }: In.ControllerError): ShareStateResult["error"] {
  return { code: isErrorCode(code) ? code : "UNKNOWN_SERVER_ERROR", message };
}

/** The three kinds of call share one message, and the receiver tells them apart by their keys. */
function callOf(call: In.ShareCall): ShareCall {
  const { batch, groupId, leaderEpoch, partition, sequence, topic, topicId } = call;
  if (topic) {
    return {
      topic,
      partition,
      batch,
      ...(call.isLetters ? { isLetters: true } : {}),
      ...(call.source ? { source: call.source } : {}),
      ...(topicId ? { topicId } : {}),
    };
  }
  const request = {
    groupId,
    topicId,
    partition,
    leaderEpoch,
    sequence,
    ...(call.ifStarted ? { ifStarted: true } : {}),
    ...(call.epochsToLoss.length > 0 && { epochsToLoss: call.epochsToLoss }),
  };
  if (!call.state) return call.awaitsHandover ? { awaitsHandover: true, ...request } : request;
  return { stateEpoch: call.stateEpoch, state: fromWire(call.state), ...request };
}

function toWire(state: SharePartitionState): Out.ShareState {
  return {
    ...state,
    ranges: state.ranges.map((range) => ({
      firstOffset: range.firstOffset,
      lastOffset: range.lastOffset,
      deliveryCount: range.deliveryCount,
      state: STATES.indexOf(range.state),
      reason: range.reason,
      dueAtMs: range.delay?.dueAtMs,
      delayMs: range.delay?.lengthMs,
      suspicion: range.suspicion,
      unsettledCount: range.unsettledCount,
      owner: range.lock?.owner,
      started: range.lock?.isStarted,
    })),
  };
}

function fromWire(state: In.ShareState): SharePartitionState {
  const { ranges, receipts } = state;
  return {
    ...state,
    ranges: ranges.map(rangeOf),
    receipts: receipts.length > 0 ? receipts : undefined,
  };
}

function rangeOf(range: In.ShareRange): StoredRange {
  const state = STATES[range.state];
  if (state === undefined) {
    throw new OttlaError("INVALID_REQUEST", "a message between brokers has no valid state");
  }
  return {
    firstOffset: range.firstOffset,
    lastOffset: range.lastOffset,
    state,
    deliveryCount: range.deliveryCount,
    ...(range.reason !== undefined ? { reason: range.reason } : {}),
    ...(range.dueAtMs ? { delay: { dueAtMs: range.dueAtMs, lengthMs: range.delayMs } } : {}),
    ...(range.suspicion ? { suspicion: range.suspicion } : {}),
    ...(range.unsettledCount ? { unsettledCount: range.unsettledCount } : {}),
    ...(range.owner ? { lock: { owner: range.owner, isStarted: range.started } } : {}),
  };
}
