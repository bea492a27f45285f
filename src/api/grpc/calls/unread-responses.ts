/** Counts the responses of unary calls until their clients have read them. */
import type { ServerUnaryCall } from "@grpc/grpc-js";
import { ENHANCE_YOUR_CALM, streamOf } from "../../../adapters/grpc/cut-off.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { AnswerMemory, AnswerReader } from "../../../server/operations/answer-memory.ts";
import { GRPC_LIMITS } from "../limits.ts";

type Call = ServerUnaryCall<unknown, unknown>;

export class UnreadResponses {
  readonly all: Set<AnswerReader> = new Set();
  readonly #ports: Pick<Ports, "clock" | "logger">;
  readonly #memory: AnswerMemory;
  /** By the client's address and port. */
  readonly #unreadBytes = new Map<string, number>();

  constructor(ports: Pick<Ports, "clock" | "logger">, memory: AnswerMemory) {
    this.#ports = ports;
    this.#memory = memory;
  }

  /** Throws THROTTLING_QUOTA_EXCEEDED if the call's connection has too much to read already. */
  check(call: Call): void {
    const most = GRPC_LIMITS.connectionAnswersBytes;
    if ((this.#unreadBytes.get(call.getPeer()) ?? 0) <= most) return;
    const message = `this connection has more than ${most} bytes of unread responses; read them first`;
    throw new OttlaError("THROTTLING_QUOTA_EXCEEDED", message);
  }

  add(call: Call, unreadBytes: number): void {
    const stream = streamOf(call);
    if (stream.destroyed) return;
    const { clock, logger } = this.#ports;
    const client = call.getPeer();
    const forget = (): void => {
      if (this.all.delete(response)) this.#count(client, -unreadBytes);
    };
    const evict = (): void => {
      logger.warn("disconnected a client that does not read its responses", {
        client,
        queuedBytes: unreadBytes,
      });
      forget();
      stream.close(ENHANCE_YOUR_CALM);
    };
    const response = { unreadBytes, unreadSinceMs: clock.monotonicMs(), evict };
    this.all.add(response);
    this.#count(client, unreadBytes);
    stream.once("close", forget);
    this.#memory.onQueued(unreadBytes);
  }

  #count(client: string, bytes: number): void {
    const sum = (this.#unreadBytes.get(client) ?? 0) + bytes;
    if (sum === 0) this.#unreadBytes.delete(client);
    else this.#unreadBytes.set(client, sum);
  }
}
