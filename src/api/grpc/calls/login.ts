/**
 * Logs in each gRPC call before its handler starts. Until then the call's stream stays paused, so
 * grpc-js buffers no message of an unknown client. Health checks need no login.
 */
import type { Http2Stream } from "node:http2";
import type { Metadata, ServerInterceptingCall, ServerInterceptor } from "@grpc/grpc-js";
import { certificateOfCall } from "../../../adapters/grpc/listener.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Logger } from "../../../ports/logger.ts";
import { HeaderLogin } from "../../../server/access/login/header-login.ts";
import type { ListenerLogin } from "../../../server/access/login/listener-login.ts";
import { anonymousCaller, type Caller } from "../../../server/operations/caller.ts";
import { clientIdOf } from "./client-id.ts";
import { statusOf } from "./status.ts";

const OPEN_PREFIX = "/grpc.health.v1.Health/";
/**
 * A refused client usually closes its stream. The broker waits for that, because from Node 26 on a
 * reset discards a status that has not been written yet.
 */
const CLOSE_DELAY_MS = 250;

export interface ServedCall {
  getPeer(): string;
  readonly metadata: Metadata;
}

/** The internals of grpc-js's call. A wrapping call would hide them from the code that reads them. */
interface Below {
  readonly stream: Http2Stream;
  readonly metadata: Metadata;
}

export interface CallersOptions {
  readonly listenerName: string;
  readonly logger: Logger;
  /** Undefined if all clients are anonymous. */
  readonly login: ListenerLogin | undefined;
}

/** Knows who makes each call of one listener. */
export class Callers {
  readonly interceptors: readonly ServerInterceptor[];
  readonly #options: CallersOptions;
  readonly #known = new WeakMap<Metadata, Caller>();

  constructor(options: CallersOptions) {
    this.#options = options;
    this.interceptors = options.login ? [this.#interceptor(new HeaderLogin(options.login))] : [];
  }

  of(call: ServedCall): Caller {
    if (this.#options.login === undefined) return this.#anonymous(call.getPeer(), call.metadata);
    const caller = this.#known.get(call.metadata);
    if (caller !== undefined) return caller;
    throw new OttlaError("SASL_AUTHENTICATION_FAILED", "this listener demands a login");
  }

  #anonymous(peer: string, metadata: Metadata): Caller {
    return anonymousCaller(this.#options.listenerName, peer, clientIdOf(metadata), "grpc");
  }

  #interceptor(login: HeaderLogin): ServerInterceptor {
    const { logger } = this.#options;
    return ({ path }, call) => {
      if (path.startsWith(OPEN_PREFIX)) return call as ServerInterceptingCall;
      const { metadata, stream } = call as unknown as Below;
      const start = call.start.bind(call);
      const credentials = {
        caller: this.#anonymous(call.getPeer(), metadata),
        connection: stream.session ?? stream,
        header: metadata.get("authorization")[0]?.toString(),
        certified: certificateOfCall(call)?.principal,
      };
      call.start = (listener) => {
        login
          .callerOf(credentials)
          .then((caller) => {
            this.#known.set(metadata, caller);
            start(listener);
          })
          .catch((thrown: unknown) => {
            call.sendStatus(statusOf(thrown, logger));
            // A stream closes only once it has been read, so the request is discarded.
            stream.removeAllListeners("data").resume();
            setTimeout(() => stream.close(), CLOSE_DELAY_MS).unref();
          });
      };
      return call as ServerInterceptingCall;
    };
  }
}
