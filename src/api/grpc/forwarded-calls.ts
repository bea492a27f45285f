/**
 * Serves the calls that a gateway makes on behalf of its clients, from this broker or another one.
 * They run through the handlers of the gRPC listener, as the forwarded caller.
 */

import { Buffer } from "node:buffer";
import { EventEmitter } from "node:events";
import type { ServerDuplexStream, ServiceError } from "@grpc/grpc-js";
import { encodeWithin, type MessageDecoder } from "../../adapters/grpc/messages.ts";
import { bufferOf } from "../../adapters/system/buffer-of.ts";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import type { ItemError } from "../../core/metadata/commands.ts";
import { isErrorCode, OttlaError } from "../../core/model/errors.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { identityOf } from "../../core/security/identity.ts";
import { CODECS } from "../../gen/ottla.codecs.js";
import type {
  GatewayDown,
  GatewayOpen,
  GatewayUp,
  TrafficTotals,
} from "../../ports/gateway-messages.ts";
import type { PeerStream } from "../../ports/peer-network.ts";
import type { Ports } from "../../ports/ports.ts";
import type { ProbedReplica, ReplicaProbe } from "../../ports/replica-probe.ts";
import type { BrokerAccess, CallerApi } from "../../server/access/caller-api.ts";
import { AnswerMemory } from "../../server/operations/answer-memory.ts";
import type { Caller } from "../../server/operations/caller.ts";
import { BidiStream } from "./calls/bidi-stream.ts";
import { decoder } from "./calls/decoder.ts";
import { type Status, statusOf } from "./calls/status.ts";
import { answerUnary } from "./calls/unary.ts";
import { ADMIN_METHODS } from "./methods/admin.ts";
import { GROUP_METHODS } from "./methods/groups.ts";
import { TRANSACTION_METHODS } from "./methods/transactions.ts";
import { serveFetch } from "./streams/fetch-stream.ts";
import { serveGroups } from "./streams/group-stream.ts";
import { serveProduce } from "./streams/produce-stream.ts";

type Stream = PeerStream<GatewayDown, GatewayUp>;

const UNARY_METHODS = new Map(
  Object.entries({ ...ADMIN_METHODS, ...GROUP_METHODS, ...TRANSACTION_METHODS }),
);

/** Leaves space for the envelope within a message between brokers. */
const RESPONSE_BYTES = LIMITS.grpcMessageBytes - 1_024;

export interface ForwardedCallsOptions {
  readonly broker: BrokerAccess & {
    trafficTotals(): TrafficTotals;
    probeReplicas(probe: ReplicaProbe): readonly ProbedReplica[];
  };
  /** Answers a call to the schema registry's leader. */
  readonly registry?: (caller: Caller, request: Uint8Array) => Promise<Uint8Array>;
  readonly ports: Ports;
  readonly config: Pick<
    BrokerConfig,
    "fetchMaxBytes" | "interBrokerListenerName" | "requestTimeoutMs"
  >;
}

export class ForwardedCalls {
  readonly #options: ForwardedCallsOptions;
  readonly #streams = new Set<BidiStream<never>>();
  readonly #memory: AnswerMemory;

  constructor(options: ForwardedCallsOptions) {
    this.#options = options;
    const { clock, memory } = options.ports;
    this.#memory = new AnswerMemory(
      clock,
      () => this.#streams,
      LIMITS.answersBytes,
      memory,
      "forwarded_responses",
    );
  }

  accept(stream: Stream): void {
    stream.onMessage = (first) => {
      if (first.type === "open") this.#open(stream, first);
      else stream.close();
    };
  }

  #open(peer: Stream, open: GatewayOpen): void {
    const { config, ports } = this.#options;
    const { clientAddress } = open;
    // A gateway reaches other brokers on their internal listeners, so it needs those addresses.
    const listenerName = config.interBrokerListenerName;
    const broker = this.#options.broker.as(callerOf(open, listenerName));
    const call = { peer, clientAddress };
    switch (open.method) {
      case "Produce": {
        const stream = this.#bidi(call, CODECS.ProduceRequest);
        // The gateway refuses further writes while a quota pauses the stream.
        stream.givesFeedback = true;
        serveProduce({ broker, ports, stream });
        return;
      }
      case "Fetch": {
        const stream = this.#bidi(call, CODECS.FetchRequest);
        serveFetch({ broker, stream, maxBytes: config.fetchMaxBytes, memory: this.#memory });
        return;
      }
      case "Session":
        serveGroups({ broker, ports, stream: this.#bidi(call, CODECS.GroupCalls) });
        return;
      default:
        peer.onMessage = (request) => {
          peer.onMessage = () => peer.close();
          if (request.type !== "message") return peer.close();
          this.#unary(broker, open, request.bytes).then(
            (bytes) => {
              peer.send({ type: "message", bytes });
              peer.send({ type: "end", error: null });
            },
            (thrown) => peer.send({ type: "end", error: errorOf(statusOf(thrown, ports.logger)) }),
          );
        };
    }
  }

  async #unary(broker: CallerApi, open: GatewayOpen, bytes: Uint8Array): Promise<Uint8Array> {
    const { config, ports, registry } = this.#options;
    const { method: name, timeoutMs: leftMs } = open;
    if (name === "Ping") return bytes;
    if (name === "Registry" && registry) return await registry(broker.caller, bytes);
    if (name === "Traffic") {
      broker.require(name, "describe", "cluster");
      return Buffer.from(JSON.stringify(this.#options.broker.trafficTotals()));
    }
    if (name === "ProbeReplicas") {
      const probe = JSON.parse(bufferOf(bytes).toString()) as ReplicaProbe;
      const topic = broker.topicName(probe.topicId);
      if (topic === undefined) return Buffer.from("[]");
      broker.require(name, "describe", "topic", topic);
      return Buffer.from(JSON.stringify(this.#options.broker.probeReplicas(probe)));
    }
    const method = UNARY_METHODS.get(name);
    if (method === undefined) {
      const message = `broker ${broker.brokerId} runs an older release without ${name}; upgrade it first`;
      throw new OttlaError("UNSUPPORTED_VERSION", message);
    }
    const request = decoder(method.request)(bufferOf(bytes));
    const context = { broker, config, ports };
    const response = await answerUnary(context, { name, method, request, leftMs });
    const encoded = encodeWithin(method.response, response, RESPONSE_BYTES);
    if (encoded !== undefined) return encoded;
    const message = `the response has more than ${RESPONSE_BYTES} bytes; ask for less in one request`;
    throw new OttlaError("LIMIT_EXCEEDED", message);
  }

  #bidi<Request>(
    { clientAddress, peer }: { readonly peer: Stream; readonly clientAddress: string },
    type: MessageDecoder<Request>,
  ): BidiStream<Request> {
    const call = new ForwardedCall(peer, clientAddress, decoder(type));
    const asGrpc = call as unknown as ServerDuplexStream<unknown, Buffer>;
    const stream = new BidiStream<Request>(asGrpc, this.#options.ports);
    this.#streams.add(stream);
    call.on("close", () => this.#streams.delete(stream));
    return stream;
  }
}

/** Gives a peer stream the members of grpc-js's `ServerDuplexStream` that `BidiStream` uses. */
class ForwardedCall extends EventEmitter {
  /** `cutOff` closes the HTTP/2 stream below a call, and then destroys the call. */
  readonly call = { stream: { close: (): void => this.#peer.close() } };
  readonly #peer: Stream;
  readonly #clientAddress: string;
  readonly #decode: (bytes: Buffer) => unknown;
  /** Bounded by the sender, whose producer has a fixed buffer. */
  readonly #unread: GatewayUp[] = [];
  readonly #unwritten: (() => void)[] = [];
  #paused = false;
  #ended = false;

  constructor(peer: Stream, clientAddress: string, decode: (bytes: Buffer) => unknown) {
    super();
    this.#peer = peer;
    this.#clientAddress = clientAddress;
    this.#decode = decode;
    peer.onMessage = (message) => {
      if (!this.#ended) this.#unread.push(message);
      this.#deliver();
    };
    peer.onDrain = () => {
      for (const written of this.#unwritten.splice(0)) written();
    };
    peer.onEnd = () => this.destroy();
    this.on("error", (error: ServiceError) => this.#end(errorOf(error)));
  }

  getPeer(): string {
    return this.#clientAddress;
  }

  write(bytes: Buffer, written: () => void): void {
    if (this.#ended) return;
    if (this.#peer.send({ type: "message", bytes })) queueMicrotask(written);
    else this.#unwritten.push(written);
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    queueMicrotask(() => this.#deliver());
  }

  end(): void {
    this.#end(null);
  }

  destroy(): void {
    this.#ended = true;
    this.emit("close");
  }

  #deliver(): void {
    while (!this.#paused && !this.#ended) {
      const next = this.#unread.shift();
      if (next === undefined) return;
      if (next.type === "message") {
        if (next.confirm) this.#peer.send({ type: "taken" });
        this.emit("data", this.#decode(bufferOf(next.bytes)));
      } else this.emit("end");
    }
  }

  #end(error: ItemError | null): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#peer.send({ type: "end", error });
  }
}

function callerOf(open: GatewayOpen, listenerName: string): Caller {
  const { clientAddress, clientId, host } = open;
  const protocol =
    open.protocol === "grpc" || open.protocol === "internal" ? open.protocol : "http";
  return { ...identityOf(open), protocol, listenerName, clientAddress, host, clientId };
}

function errorOf({ details: message, metadata }: Status): ItemError {
  const code = String(metadata.get("ottla-error-code")[0]);
  const [field] = metadata.get("ottla-error-field");
  return {
    code: isErrorCode(code) ? code : "UNKNOWN_SERVER_ERROR",
    message,
    ...(typeof field === "string" && { field }),
  };
}
