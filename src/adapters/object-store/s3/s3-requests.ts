/** Signs requests to S3, and retries them within a deadline. */
import { setTimeout as sleep } from "node:timers/promises";
import { exponentialBackoffMs } from "../../../core/base/backoff.ts";
import type { S3Location } from "../../../core/config/remote/store-url.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Pace } from "../../../ports/object-store.ts";
import { DEADLINE_MS, unavailable } from "../store-calls.ts";
import { Credentials } from "./credentials.ts";
import { exchange, type HttpRequest, type HttpResponse } from "./exchange.ts";
import { type Failure, failureOfConnection } from "./failures.ts";
import { type Route, routeTo } from "./route.ts";
import { Signer } from "./signer.ts";

export interface S3Options {
  readonly environment: NodeJS.ProcessEnv;
  /** An attempt ends if its connection moves no byte for this long. Default 20,000. */
  readonly idleMs?: number;
  /** The longest wait before the second attempt. It doubles with each further one. Default 100. */
  readonly backoffMs?: number;
}

export interface S3Call<Result> extends Pick<HttpRequest, "method" | "responseBytes"> {
  /** Completes "cannot ...". */
  readonly what: string;
  /** With the prefix; "" for the bucket itself. */
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: readonly Uint8Array[];
  /** It ends the call by rejecting with an `OttlaError`. */
  readonly pace?: Pace | undefined;
  readonly read: (response: HttpResponse) => Outcome<Result>;
  /** Called if the store refuses a retry. It returns the result if an earlier attempt took effect. */
  readonly recover?: () => Promise<{ readonly result: Result } | undefined>;
}

export type Outcome<Result> = { readonly result: Result } | Failure;

const ATTEMPTS_COUNT = 5;
/** A call's deadline starts again whenever it has moved this much. A trickle does not keep it alive. */
const PROGRESS_BYTES = 16 * 1024;
const THROTTLED_FACTOR = 5;
const RETRY_AFTER_MAX_MS = 20_000;

export class S3Requests {
  readonly #location: S3Location;
  readonly #credentials: Credentials;
  readonly #environment: NodeJS.ProcessEnv;
  readonly #idleMs: number;
  readonly #backoffMs: number;
  /** After the store has asked for fewer requests, all calls wait until then. */
  #throttledUntilMs = 0;
  #route: Route | undefined;

  constructor(location: S3Location, options: S3Options) {
    this.#location = location;
    this.#credentials = new Credentials(location, options.environment);
    this.#environment = options.environment;
    this.#idleMs = options.idleMs ?? 20_000;
    this.#backoffMs = options.backoffMs ?? 100;
  }

  /** Every request is idempotent, so one with an unknown outcome may be sent again. */
  async call<Result>(call: S3Call<Result>): Promise<Result> {
    let endMs = performance.now() + DEADLINE_MS;
    const leftMs = (): number => endMs - performance.now();
    const pace: Pace = async (wantedBytes) => {
      const sinceMs = performance.now();
      const bytes = await call.pace?.(wantedBytes);
      endMs += performance.now() - sinceMs;
      return bytes ?? wantedBytes;
    };
    let movedBytes = 0;
    const onMoved = (bytes: number): void => {
      movedBytes += bytes;
      if (movedBytes < PROGRESS_BYTES) return;
      movedBytes = 0;
      endMs = performance.now() + DEADLINE_MS;
    };
    let nextMs = 0;
    let expiredCount = 0;
    for (let attempt = 1; ; attempt++) {
      const waitMs = Math.max(nextMs, this.#throttledUntilMs) - performance.now();
      if (waitMs > 0) await sleep(waitMs);
      const route = await this.#currentRoute();
      const outcome = await this.#attempt(call, { route, pace, leftMs, onMoved });
      if ("result" in outcome) return outcome.result;
      const { kind } = outcome;
      const reason = outcome.reason + (route.proxy ? ` (through the proxy ${route.proxy})` : "");
      if (outcome.isUntrusted) this.#route = undefined;
      if (kind === "expired" || kind === "config") this.#credentials.forget();
      if (kind === "config" || (kind === "expired" && ++expiredCount > 1)) {
        const recovered = attempt > 1 ? await call.recover?.() : undefined;
        if (recovered !== undefined) return recovered.result;
        throw new OttlaError(
          "INVALID_CONFIG",
          `cannot ${call.what} in ${this.#location.url}: ${reason}`,
        );
      }
      nextMs = performance.now() + this.#delayMs(outcome, attempt);
      if (kind === "throttled") this.#throttledUntilMs = Math.max(this.#throttledUntilMs, nextMs);
      if (attempt === ATTEMPTS_COUNT || nextMs >= endMs) {
        throw unavailable(this.#location.url, call.what, `${reason} (attempt ${attempt})`);
      }
    }
  }

  /** The CA file is read again after a certificate was refused, so a new CA needs no restart. */
  async #currentRoute(): Promise<Route> {
    const location = this.#location;
    this.#route ??= await routeTo(urlOf(location, { key: "" }), this.#environment, location.caFile);
    return this.#route;
  }

  #delayMs({ kind, retryAfterMs = 0 }: Failure, attempt: number): number {
    const firstMs = this.#backoffMs * (kind === "throttled" ? THROTTLED_FACTOR : 1);
    const mostMs = exponentialBackoffMs({ firstMs, maxMs: Infinity }, attempt - 1);
    return Math.max((mostMs * (1 + Math.random())) / 2, Math.min(retryAfterMs, RETRY_AFTER_MAX_MS));
  }

  async #attempt<Result>(
    call: S3Call<Result>,
    sending: Pick<HttpRequest, "route" | "pace" | "leftMs" | "onMoved">,
  ): Promise<Outcome<Result>> {
    const { method, responseBytes, body = [] } = call;
    const url = urlOf(this.#location, call);
    const { accessKeyId, secretAccessKey, sessionToken = "" } = await this.#credentials.get();
    // The body is not signed. Its Content-MD5 is, and the store checks the body against that.
    const signed = await new Signer({
      method,
      url: url.href,
      headers: { ...call.headers },
      service: "s3",
      region: this.#location.region,
      accessKeyId,
      secretAccessKey,
      sessionToken,
    }).sign();
    const headers = Object.fromEntries(signed.headers);
    const request = { method, url, headers, body, responseBytes, idleMs: this.#idleMs, ...sending };
    return exchange(request).then(call.read, (thrown: unknown) => {
      if (thrown instanceof OttlaError) throw thrown;
      return failureOfConnection(thrown);
    });
  }
}

export function urlOf(
  location: S3Location,
  { key, query = {} }: Pick<S3Call<unknown>, "key" | "query">,
): URL {
  const { addressing, bucket, endpoint } = location;
  const url = new URL(endpoint);
  const names = key === "" ? [] : key.split("/");
  if (addressing === "virtual") url.hostname = `${bucket}.${url.hostname}`;
  else names.unshift(bucket);
  url.pathname = names.map(encode).join("/");
  url.search = Object.entries(query)
    .map(([name, value]) => `${name}=${encode(value)}`)
    .join("&");
  return url;
}

/** As RFC 3986 and the signature do. */
function encode(text: string): string {
  return encodeURIComponent(text).replace(
    /[!'()*]/g,
    (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}
