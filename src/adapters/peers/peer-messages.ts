/**
 * Encodes and decodes messages between brokers. Decoding a malformed message throws, which ends the
 * stream that carried it.
 *
 * A field with the same name in `internal.proto` and in the core's type needs no code here. The
 * functions below name only the fields that differ, such as a 0 on the wire that means "absent".
 */

import type { Buffer } from "node:buffer";
import { text, utf8 } from "../../core/base/bytes.ts";
import type { BrokerLabels } from "../../core/metadata/broker-labels.ts";
import type { ControllerRequestName, ItemError } from "../../core/metadata/commands.ts";
import type {
  ClockStamp,
  ControllerDown,
  ControllerUp,
  Heartbeat,
} from "../../core/metadata/session-messages.ts";
import { isErrorCode, OttlaError } from "../../core/model/errors.ts";
import { LIMITS } from "../../core/model/limits.ts";
import type { PeerReport, SetAsideBroker } from "../../core/model/set-aside.ts";
import type { ReplicationUp } from "../../core/replica/messages.ts";
import type { OffsetsAnswer, OffsetsQuestion } from "../../core/replica/offsets-messages.ts";
import type { TransactionAnswers } from "../../core/replica/transaction-messages.ts";
import type { TransactionsUp } from "../../core/replica/transaction-stream.ts";
import { CODECS, type In } from "../../gen/internal.codecs.js";
import type { GatewayDown, GatewayUp } from "../../ports/gateway-messages.ts";
import type { PeerChannel, PeerChannels } from "../../ports/peer-network.ts";
import { decodeMessage, encodeMessage, type MessageEncoder } from "../grpc/messages.ts";
import { decodeRaftFrame, encodeRaftFrame } from "./raft-frames.ts";
import {
  decodeReplicationDown,
  encodeReplicationDown,
  type OutgoingMessage,
} from "./replication-frames.ts";
import {
  decodeSharesDown,
  decodeSharesUp,
  encodeSharesDown,
  encodeSharesUp,
} from "./share-frames.ts";

export interface MessageCodec<Message> {
  encode(message: Message): OutgoingMessage;
  decode(bytes: Buffer): Message;
}

export type PeerCodecs = {
  readonly [Channel in PeerChannel]: {
    readonly path: string;
    readonly up: MessageCodec<PeerChannels[Channel]["up"]>;
    readonly down: MessageCodec<PeerChannels[Channel]["down"]>;
  };
};

function malformed(what: string): OttlaError {
  return new OttlaError("INVALID_REQUEST", `a message between brokers has no valid ${what}`);
}

const raft = { encode: encodeRaftFrame, decode: decodeRaftFrame };

export const PEER_CODECS: PeerCodecs = {
  raft: { path: "/ottla.internal.v1.Peer/Raft", up: raft, down: raft },
  replication: {
    path: "/ottla.internal.v1.Peer/Replication",
    up: { encode: encodeReplicationUp, decode: decodeReplicationUp },
    down: { encode: encodeReplicationDown, decode: decodeReplicationDown },
  },
  controller: {
    path: "/ottla.internal.v1.Peer/Controller",
    up: { encode: encodeControllerUp, decode: decodeControllerUp },
    down: { encode: encodeControllerDown, decode: decodeControllerDown },
  },
  gateway: {
    path: "/ottla.internal.v1.Peer/Gateway",
    up: { encode: encodeGatewayUp, decode: decodeGatewayUp },
    down: { encode: encodeGatewayDown, decode: decodeGatewayDown },
  },
  offsets: {
    path: "/ottla.internal.v1.Peer/Offsets",
    up: { encode: encoder(CODECS.OffsetsQuestion), decode: decodeOffsetsQuestion },
    down: { encode: encoder(CODECS.OffsetsAnswer), decode: decodeOffsetsAnswer },
  },
  transactions: {
    path: "/ottla.internal.v1.Peer/Transactions",
    up: { encode: encoder(CODECS.TransactionQuestions), decode: decodeTransactionsUp },
    down: { encode: encoder(CODECS.TransactionAnswers), decode: decodeTransactionAnswers },
  },
  shares: {
    path: "/ottla.internal.v1.Peer/Shares",
    up: { encode: encodeSharesUp, decode: decodeSharesUp },
    down: { encode: encodeSharesDown, decode: decodeSharesDown },
  },
  backup: { path: "/ottla.internal.v1.Peer/Backup", up: jsonCodec(), down: jsonCodec() },
  queues: { path: "/ottla.internal.v1.Peer/Queues", up: jsonCodec(), down: jsonCodec() },
};

/** For a message that has the same fields in the core and on the wire. */
function encoder<Message>(type: MessageEncoder<Message>): (message: Message) => Buffer {
  return (message) => encodeMessage(type, message);
}

function jsonCodec<Message extends { readonly id: number }>(): MessageCodec<Message> {
  return {
    encode: (message) => encodeMessage(CODECS.BackupFrame, { json: JSON.stringify(message) }),
    decode: (bytes) => {
      const { json } = decodeMessage(CODECS.BackupFrame, bytes);
      try {
        const message = JSON.parse(json) as Message;
        if (Number.isInteger(message.id)) return message;
      } catch {
        // It gets the same error as a message without an id.
      }
      throw malformed("call");
    },
  };
}

function encodeReplicationUp(message: ReplicationUp): Buffer {
  // Progress is sent for every write, and a computed key is slow.
  const body = message.type === "progress" ? { progress: message } : { [message.type]: message };
  return encodeMessage(CODECS.ReplicationUp, body);
}

function decodeReplicationUp(bytes: Buffer): ReplicationUp {
  const { hello, start, stop, progress } = decodeMessage(CODECS.ReplicationUp, bytes);
  if (progress) {
    return { type: "progress", creditBytes: progress.creditBytes, partitions: progress.partitions };
  }
  if (start) {
    const partitions = start.partitions.map((each) => ({
      ...each,
      highWatermark: each.highWatermark || undefined,
    }));
    return { type: "start", partitions };
  }
  if (stop) return { type: "stop", ...stop };
  if (hello) return { type: "hello", ...hello };
  throw malformed("kind");
}

function encodeControllerUp(message: ControllerUp): Buffer {
  const body =
    message.type === "heartbeat"
      ? { heartbeat: message }
      : { request: { ...message, body: json(message.body) } };
  return encodeMessage(CODECS.ControllerUp, body);
}

function decodeControllerUp(bytes: Buffer): ControllerUp {
  const { heartbeat, request } = decodeMessage(CODECS.ControllerUp, bytes);
  if (heartbeat) return heartbeatOf(heartbeat);
  if (request) {
    // The controller refuses a name that it does not know.
    const name = request.name as ControllerRequestName;
    return { type: "request", ...request, name, body: parsed(request.body) };
  }
  throw malformed("kind");
}

const NO_STAMP: ClockStamp = { wallMs: undefined, sentMs: undefined, echoMs: undefined };

// A label that the message lacks would be dropped, so this line fails to compile and names it.
({}) satisfies Record<Exclude<keyof BrokerLabels, keyof In.Heartbeat>, never>;

function heartbeatOf(heartbeat: In.Heartbeat): Heartbeat {
  const { intervalMs, logEnds, machine, peers, roundTripMs, setAside, wallMs } = heartbeat;
  return {
    type: "heartbeat",
    ...heartbeat,
    ...(wallMs === 0 && NO_STAMP),
    machine: machine || undefined,
    intervalMs: intervalMs || undefined,
    roundTripMs: roundTripMs || undefined,
    logEnds: logEnds.length > 0 ? logEnds : undefined,
    peers: peers as PeerReport | undefined,
    setAside: setAside.length > 0 ? (setAside as readonly SetAsideBroker[]) : undefined,
  };
}

function encodeControllerDown(message: ControllerDown): Buffer {
  if (message.type === "status") return encodeMessage(CODECS.ControllerDown, { status: message });
  const { id, error } = message;
  const body = json(message.body);
  const reply =
    body.length <= LIMITS.controllerCallBytes
      ? { id, body, error }
      : { id, body: json(null), error: tooLarge(body) };
  return encodeMessage(CODECS.ControllerDown, { reply });
}

function tooLarge({ length }: Uint8Array): ItemError {
  const message = `the controller's response has ${length} bytes, the limit is ${LIMITS.controllerCallBytes}: request less in one call`;
  return { code: "LIMIT_EXCEEDED", message };
}

function decodeControllerDown(bytes: Buffer): ControllerDown {
  const { status, reply } = decodeMessage(CODECS.ControllerDown, bytes);
  if (status) {
    const { echoMs, probeDisk, reportStorage, sentMs, setAside, ...same } = status;
    return {
      type: "status",
      ...same,
      ...(sentMs > 0 && { sentMs, echoMs }),
      ...(reportStorage && { reportStorage }),
      ...(probeDisk && { probeDisk }),
      ...(setAside.length > 0 && { setAside: setAside as readonly SetAsideBroker[] }),
    };
  }
  if (reply) {
    const error = itemError(reply.error) ?? null;
    return { type: "reply", id: reply.id, body: parsed(reply.body), error };
  }
  throw malformed("kind");
}

function decodeOffsetsQuestion(bytes: Buffer): OffsetsQuestion {
  const { id, partitions } = decodeMessage(CODECS.OffsetsQuestion, bytes);
  return {
    id,
    partitions: partitions.map(({ shareGroupId, ...same }) =>
      shareGroupId ? { shareGroupId, ...same } : same,
    ),
  };
}

function decodeOffsetsAnswer(bytes: Buffer): OffsetsAnswer {
  return decodeMessage(CODECS.OffsetsAnswer, bytes);
}

function decodeTransactionsUp(bytes: Buffer): TransactionsUp {
  const questions = decodeMessage(CODECS.TransactionQuestions, bytes);
  return {
    ...questions,
    markers: questions.markers.map((each) => ({
      ...each,
      transactionVersion: each.transactionVersion === 2 ? 2 : 1,
    })),
  };
}

function decodeTransactionAnswers(bytes: Buffer): TransactionAnswers {
  const { markers, verifications } = decodeMessage(CODECS.TransactionAnswers, bytes);
  return {
    verifications: verifications.map((each) => ({ ...each, error: itemError(each.error) })),
    markers: markers.map(({ error, id }) => ({ id, error: itemError(error) })),
  };
}

function encodeGatewayUp(up: GatewayUp): Buffer {
  if (up.type === "open") return encodeMessage(CODECS.GatewayUp, { open: up });
  const body =
    up.type === "message" ? { message: up.bytes, confirm: up.confirm } : { halfClose: true };
  return encodeMessage(CODECS.GatewayUp, body);
}

function decodeGatewayUp(bytes: Buffer): GatewayUp {
  const { open, message, halfClose, confirm } = decodeMessage(CODECS.GatewayUp, bytes);
  if (open) return { type: "open", ...open, subject: open.subject || undefined };
  if (halfClose) return { type: "half-close" };
  return { type: "message", bytes: message ?? new Uint8Array(0), confirm };
}

function encodeGatewayDown(down: GatewayDown): Buffer {
  if (down.type === "end") {
    return encodeMessage(CODECS.GatewayDown, { end: true, error: down.error });
  }
  const body = down.type === "message" ? { message: down.bytes } : { taken: true };
  return encodeMessage(CODECS.GatewayDown, body);
}

function decodeGatewayDown(bytes: Buffer): GatewayDown {
  const { end, error, message, taken } = decodeMessage(CODECS.GatewayDown, bytes);
  if (end) return { type: "end", error: itemError(error) ?? null };
  if (taken) return { type: "taken" };
  return { type: "message", bytes: message ?? new Uint8Array(0) };
}

function itemError(error: In.ControllerError | undefined): ItemError | undefined {
  if (error === undefined) return undefined;
  const { code, field, message } = error;
  return {
    // A newer broker may know more errors than this one.
    code: isErrorCode(code) ? code : "UNKNOWN_SERVER_ERROR",
    message,
    ...(field !== undefined && { field }),
  };
}

/** JSON cannot represent undefined, so it is encoded as zero bytes. */
function json(body: unknown): Uint8Array {
  return body === undefined ? new Uint8Array(0) : utf8(JSON.stringify(body));
}

function parsed(body: Uint8Array): unknown {
  return body.length === 0 ? undefined : JSON.parse(text(body));
}
