/** A client's connection in Kafka's protocol. Requests are pipelined, and responses keep their order. */
import { FrameSplitter } from "../../api/kafka/frames.ts";
import { readInt32, text } from "../../core/base/bytes.ts";
import type { ApiName } from "../../core/kafka-wire/api-keys.ts";
import {
  decodeResponse,
  encodeRequest,
  type RequestInputs,
  type Responses,
} from "../../core/kafka-wire/messages.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { ByteStream } from "../../ports/byte-streams.ts";
import type { Timer, Timers } from "../../ports/clock.ts";

/** Above Kafka's default `socket.request.max.bytes`, which bounds a batch. */
const RESPONSE_MAX_BYTES = 128 * 1024 * 1024;

interface Pending {
  readonly api: ApiName;
  readonly timeoutMs: number;
  take(frame: Uint8Array): void;
  fail(error: OttlaError): void;
}

export class KafkaConnection {
  readonly #stream: ByteStream;
  readonly #timers: Timers;
  readonly #clientId: string;
  readonly #splitter = new FrameSplitter(RESPONSE_MAX_BYTES, "client");
  readonly #pending: Pending[] = [];
  #silence: Timer | undefined;
  #correlationId = 0;
  #hasReceived = false;
  #closesWhenIdle = false;
  #failure: OttlaError | undefined;

  constructor(stream: ByteStream, timers: Timers, clientId: string) {
    this.#stream = stream;
    this.#timers = timers;
    this.#clientId = clientId;
    stream.nextBuffer = () => this.#splitter.space;
    stream.onData = (chunk) => this.#receive(chunk);
    stream.onEnd = (reason) => this.close(lost(reason));
  }

  get ended(): boolean {
    return this.#failure !== undefined;
  }

  /**
   * Rejects if the connection ends. `timeoutMs` is how long no byte may arrive once this response is the
   * next one. A timeout ends the connection, because later responses would wait too.
   */
  ask<Name extends ApiName>(
    api: Name,
    version: number,
    body: RequestInputs[Name],
    timeoutMs = 3_000,
  ): Promise<Responses[Name]> {
    return new Promise((resolve, reject) => {
      if (!this.sendOneWay(api, version, body)) throw this.#failure;
      const correlationId = this.#correlationId;
      const take = (frame: Uint8Array): void => {
        const response = decodeResponse(api, version, frame);
        if (!response.ok || response.value.correlationId !== correlationId) {
          const reason = response.ok ? "wrong correlation id" : response.reason;
          this.close(lost(`malformed ${api} response: ${reason}`));
          return;
        }
        this.#pending.shift();
        resolve(response.value.body);
      };
      if (this.#pending.push({ api, timeoutMs, take, fail: reject }) === 1) this.#restartTimer();
    });
  }

  /** Sends a request without expecting its response. False if the connection has ended. */
  sendOneWay<Name extends ApiName>(api: Name, version: number, body: RequestInputs[Name]): boolean {
    if (this.ended) return false;
    const correlationId = ++this.#correlationId;
    const clientId = this.#clientId;
    this.#stream.write(encodeRequest({ api, version, correlationId, clientId, body }));
    return true;
  }

  close(error: OttlaError = lost("closed")): void {
    if (this.ended) return;
    this.#failure = error;
    this.#silence?.cancel();
    this.#stream.destroy();
    for (const pending of this.#pending.splice(0)) pending.fail(error);
  }

  closeWhenIdle(): void {
    this.#closesWhenIdle = true;
    if (this.#pending.length === 0) this.close();
  }

  #receive(chunk: Uint8Array): void {
    const other = this.#hasReceived ? undefined : otherProtocol(chunk);
    this.#hasReceived = true;
    if (other !== undefined) this.close(other);
    if (this.ended) return;
    const { frames, refusal } = this.#splitter.take(chunk);
    for (const frame of frames) this.#pending[0]?.take(frame);
    if (refusal !== undefined) {
      this.close(
        lost(`the response is not Kafka's protocol, or exceeds ${RESPONSE_MAX_BYTES} bytes`),
      );
    }
    this.#restartTimer();
    if (this.#closesWhenIdle) this.closeWhenIdle();
  }

  #restartTimer(): void {
    this.#silence?.cancel();
    const [next] = this.#pending;
    if (next === undefined) return;
    const { api, timeoutMs } = next;
    this.#silence = this.#timers.after(timeoutMs, () =>
      this.close(new OttlaError("REQUEST_TIMED_OUT", `no response to ${api} in ${timeoutMs} ms`)),
    );
  }
}

function lost(reason: string): OttlaError {
  return new OttlaError("NETWORK_EXCEPTION", reason);
}

/** A SETTINGS frame of HTTP/2 reads as a response with correlation id 0, which no request has. */
function otherProtocol(first: Uint8Array): OttlaError | undefined {
  const isHttp2 = first.length >= 8 && first[3] === 4 && readInt32(first, 4) === 0;
  if (!isHttp2 && text(first.subarray(0, 4)) !== "HTTP") return undefined;
  const message = `the port serves ${isHttp2 ? "gRPC" : "HTTP"}; give the address of a Kafka listener`;
  return new OttlaError("INVALID_ARGUMENT", message);
}
