/** The client's port to brokers. gRPC implements it, and so does the simulator. */
import type { OttlaError } from "../../core/model/errors.ts";
import type { BrokerAddress } from "./core/metadata-cache.ts";
import type {
  FetchRequest,
  FetchResponse,
  GroupAnswersMessage,
  GroupCallsMessage,
  ProduceRequest,
  ProduceResponse,
  ShareRequest,
  ShareResponse,
  UnaryCalls,
  UnaryName,
} from "./messages.ts";

export interface StreamEvents<Response> {
  onMessage(response: Response): void;
  /** Called about four times a second while a slow link delivers one response. */
  readonly onReceiving?: (() => void) | undefined;
  /**
   * Called once, as the last event. It is not called after the client's own `close`. `isClean` means
   * that the broker ended the stream with the status OK, after it answered every request that it read.
   */
  onEnd(error: OttlaError, isClean?: boolean): void;
}

export interface ClientStream<Request> {
  /** Copies all bytes of the request before it returns; queues while the stream is connecting. */
  send(request: Request): void;
  close(): void;
}

/** A stream that reports when a request has left, for acks 0. */
export interface ProduceStream<Request = ProduceRequest> extends ClientStream<Request> {
  /**
   * `handedOver` is called once the request is written to the network, unless the stream ends
   * first.
   */
  send(request: Request, handedOver?: () => void): void;
  /** Half-closes the stream. The broker reads the remaining requests and then ends the stream. */
  finish(): void;
}

export interface CallOptions {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

/** One attempt of a call that can be repeated. */
export interface AttemptOptions extends CallOptions {
  /** While the response is arriving, `timeoutMs` starts again, up to this total. Default: it does not. */
  readonly limitMs?: number | undefined;
  /** Called when the response begins to arrive, and while it does. Needs `limitMs`. */
  readonly onReceiving?: (() => void) | undefined;
}

/**
 * Gives a silent broker `attemptMs`, and a response that is arriving all of the call's time. An attempt
 * gets at least half of what earlier ones have spent, so that it outlasts a congested link in the end.
 */
export function attemptOf(
  { signal, timeoutMs }: CallOptions,
  attemptMs: number,
  spentMs = 0,
): AttemptOptions {
  const silentMs = Math.max(attemptMs, Math.floor(spentMs / 2));
  return { signal, timeoutMs: Math.min(timeoutMs, silentMs), limitMs: timeoutMs };
}

export interface Connection {
  /**
   * Rejects with the broker's error, with NETWORK_EXCEPTION if the broker cannot be reached,
   * REQUEST_TIMED_OUT after `timeoutMs`, ABORTED.
   */
  call<Name extends UnaryName>(
    name: Name,
    request: UnaryCalls[Name]["request"],
    options: AttemptOptions,
  ): Promise<UnaryCalls[Name]["response"]>;
  openProduce(events: StreamEvents<ProduceResponse>): ProduceStream;
  openFetch(events: StreamEvents<FetchResponse>): ClientStream<FetchRequest>;
  openSession(events: StreamEvents<GroupAnswersMessage>): ClientStream<GroupCallsMessage>;
  openShare(events: StreamEvents<ShareResponse>): ClientStream<ShareRequest>;
  /** Settles once the broker is connected; rejects with NETWORK_EXCEPTION after `timeoutMs`. */
  ready(timeoutMs: number): Promise<void>;
  /** Whether a missing answer can mean that a busy broker has yet to accept the connection. */
  mayBeQueued?(): boolean;
  close(): void;
}

export interface Transport {
  connect(address: BrokerAddress): Connection;
}
