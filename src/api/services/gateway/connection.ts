/** The SDK's connection to a broker, over the gateway channel and on behalf of a caller. */

import { onAbort } from "../../../adapters/system/on-abort.ts";
import type {
  Calls,
  FetchRequest,
  FetchResponse,
  GroupAnswersMessage,
  GroupCallsMessage,
  ProduceResponse,
  ShareRequest,
  ShareResponse,
  StreamName,
  UnaryCalls,
  UnaryName,
} from "../../../client/cluster/messages.ts";
import type {
  CallOptions,
  ClientStream,
  Connection,
  ProduceStream,
  StreamEvents,
} from "../../../client/cluster/transport.ts";
import { deserializer, serializer } from "../../../client/cluster/wire.ts";
import { abortedError } from "../../../client/errors.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { identityOf } from "../../../core/security/identity.ts";
import type { Timers } from "../../../ports/clock.ts";
import type { GatewayDown, GatewayUp } from "../../../ports/gateway-messages.ts";
import type { PeerStream } from "../../../ports/peer-network.ts";
import type { Caller } from "../../../server/operations/caller.ts";

export interface ConnectionOptions {
  readonly caller: Caller;
  readonly timers: Timers;
  /** Names the broker in errors. */
  readonly name: string;
  readonly open: () => PeerStream<GatewayUp, GatewayDown>;
  /** Gets the size of each fetch response. */
  readonly onFetched?: ((bytes: number) => void) | undefined;
  /** Gets the wait of each notice that a quota pauses a Produce stream. */
  readonly onThrottled?: ((waitMs: number) => void) | undefined;
}

interface CallEvents {
  onMessage(bytes: Uint8Array): void;
  /** The error is undefined if the broker ended the call without one. */
  onEnd(error: OttlaError | undefined): void;
}

interface OpenCall {
  send(bytes: Uint8Array, taken?: () => void): void;
  halfClose(): void;
  /** Ends the call without an event. */
  close(): void;
  fail(error: OttlaError): void;
}

const NO_BYTES = new Uint8Array(0);

export class GatewayConnection implements Connection {
  readonly #options: ConnectionOptions;
  readonly #calls = new Set<OpenCall>();

  constructor(options: ConnectionOptions) {
    this.#options = options;
  }

  async call<Name extends UnaryName>(
    name: Name,
    request: UnaryCalls[Name]["request"],
    options: CallOptions,
  ): Promise<UnaryCalls[Name]["response"]> {
    const bytes = await this.exchange(name, serializer(name)(request), options);
    return deserializer(name)(bytes) as UnaryCalls[Name]["response"];
  }

  /** A unary call with an encoded request and response. */
  exchange(method: string, request: Uint8Array, options: CallOptions): Promise<Uint8Array> {
    const { signal, timeoutMs } = options;
    if (signal?.aborted === true) return Promise.reject(abortedError(signal));
    return new Promise((resolve, reject) => {
      let response: Uint8Array = NO_BYTES;
      const call = this.#open(method, Math.max(1, Math.ceil(timeoutMs)), {
        onMessage: (bytes) => {
          response = bytes;
        },
        onEnd: (error) => {
          late.cancel();
          forget?.();
          if (error === undefined) resolve(response);
          else reject(error);
        },
      });
      const late = this.#options.timers.after(timeoutMs, () => {
        const message = `${method} to ${this.#options.name}: no response within ${Math.ceil(timeoutMs)} ms`;
        call.fail(new OttlaError("REQUEST_TIMED_OUT", message));
      });
      const forget = signal && onAbort(signal, () => call.fail(abortedError(signal)));
      call.send(request);
    });
  }

  openProduce(events: StreamEvents<ProduceResponse>): ProduceStream {
    return this.#stream("Produce", {
      onMessage: (response) => {
        if (response.throttleMs) this.#options.onThrottled?.(response.throttleMs);
        events.onMessage(response);
      },
      onEnd: (...end) => events.onEnd(...end),
    });
  }

  openFetch(events: StreamEvents<FetchResponse>): ClientStream<FetchRequest> {
    return this.#stream("Fetch", events);
  }

  openSession(events: StreamEvents<GroupAnswersMessage>): ClientStream<GroupCallsMessage> {
    return this.#stream("Session", events);
  }

  openShare(events: StreamEvents<ShareResponse>): ClientStream<ShareRequest> {
    return this.#stream("ShareSession", events);
  }

  async ready(timeoutMs: number): Promise<void> {
    await this.exchange("Ping", NO_BYTES, { timeoutMs }).catch((cause: unknown) => {
      const message = `${this.#options.name} does not accept connections`;
      throw new OttlaError("NETWORK_EXCEPTION", message, { cause });
    });
  }

  close(): void {
    const calls = [...this.#calls];
    // As with a socket, the calls fail after the current turn.
    setImmediate(() => {
      for (const call of calls) call.fail(this.#broken("the connection was closed"));
    });
  }

  #stream<Name extends StreamName>(
    name: Name,
    events: StreamEvents<Calls[Name]["response"]>,
  ): ProduceStream<Calls[Name]["request"]> {
    const [serialize, deserialize] = [serializer(name), deserializer(name)];
    const call = this.#open(name, 0, {
      onMessage: (bytes) => {
        if (name === "Fetch") this.#options.onFetched?.(bytes.length);
        events.onMessage(deserialize(bytes));
      },
      onEnd: (error) =>
        events.onEnd(error ?? this.#broken(`it ended the ${name} stream`), error === undefined),
    });
    return {
      send: (request, handedOver) => call.send(serialize(request), handedOver),
      finish: call.halfClose,
      close: call.close,
    };
  }

  #open(method: string, timeoutMs: number, events: CallEvents): OpenCall {
    const { clientAddress, clientId, host, protocol } = this.#options.caller;
    const stream = this.#options.open();
    const unconfirmed: (() => void)[] = [];
    const end = (error: OttlaError | undefined): void => {
      if (!this.#calls.has(call)) return;
      call.close();
      events.onEnd(error);
    };
    const call: OpenCall = {
      send: (bytes, taken) => {
        if (taken !== undefined) unconfirmed.push(taken);
        stream.send({ type: "message", bytes, confirm: taken !== undefined });
      },
      halfClose: () => void stream.send({ type: "half-close" }),
      close: () => {
        this.#calls.delete(call);
        stream.close();
      },
      fail: end,
    };
    this.#calls.add(call);
    stream.onMessage = (down) => {
      if (down.type === "message") events.onMessage(down.bytes);
      else if (down.type === "taken") unconfirmed.shift()?.();
      else if (down.error === null) end(undefined);
      else {
        const { code, field, message } = down.error;
        end(new OttlaError(code, message, field === undefined ? {} : { field }));
      }
    };
    // A stream can end within `send`, where the SDK expects no event.
    stream.onEnd = (reason) => queueMicrotask(() => end(this.#broken(reason)));
    const caller = { ...identityOf(this.#options.caller), protocol, clientAddress, host, clientId };
    stream.send({ type: "open", method, ...caller, timeoutMs });
    return call;
  }

  #broken(reason: string): OttlaError {
    return new OttlaError("NETWORK_EXCEPTION", `${this.#options.name}: ${reason}`);
  }
}
