/**
 * Reads a key on the instance that owns it. A forwarded query is
 * `GET <advertisedUrl>?store=&key=&fromMs=&toMs=`, and its answer is `{ "answer" }`. Key and answer are
 * base64url. 503 means that the instance does not run the key's task. It never forwards again.
 */

import { onAbort } from "../../adapters/system/on-abort.ts";
import { abortable } from "../../client/abort.ts";
import { invalidArgument } from "../../client/arguments.ts";
import { errorMessage } from "../../client/consumer/dead-letters.ts";
import { closedError } from "../../client/errors.ts";
import { int64, object, optional } from "../../client/shapes.ts";
import { base64Url } from "../../core/base/bytes.ts";
import { partitionOfKey } from "../../core/base/murmur2.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { Plan, QueryableStore, TimeRange } from "../plan.ts";
import type { Clients } from "./clients.ts";
import type { Instance } from "./instance.ts";
import type { Settings } from "./options.ts";

const RETRY_MS = 100;
/** A frozen owner never answers, and its tasks move meanwhile. */
const ATTEMPT_MS = 5_000;
/** The URL must fit into Node's 16 KiB of headers. */
const KEY_BYTES = 8_192;
const KEY_CHARACTERS = Math.ceil((KEY_BYTES * 4) / 3);

/** It fits `http.createServer` and Express. */
export type QueryHandler = (
  request: { readonly method?: string | undefined; readonly url?: string | undefined },
  response: {
    writeHead(status: number, headers: Record<string, string>): unknown;
    end(body: string): unknown;
  },
) => Promise<void>;

export interface QueryParts {
  readonly clients: Clients;
  readonly plan: Plan;
  readonly settings: Settings;
  readonly stop: AbortSignal;
  /** Undefined until the application has started. */
  readonly instance: () => Instance | undefined;
}

interface Lookup {
  readonly store: QueryableStore;
  readonly key: Uint8Array;
  readonly range: TimeRange;
}

/** The answer, or why there is none yet. */
type Attempt = Uint8Array | string;

const parseRange = object<TimeRange>({ fromMs: optional(int64), toMs: optional(int64) });

export class Queries {
  readonly #parts: QueryParts;

  constructor(parts: QueryParts) {
    this.#parts = parts;
  }

  async get(store: QueryableStore, key: unknown, range: TimeRange = {}): Promise<unknown> {
    const { clients, settings, stop } = this.#parts;
    const lookup = { store, range: parseRange(range, "range"), key: await store.encodeKey(key) };
    if (lookup.key.length > KEY_BYTES)
      throw invalidArgument("key", key, `at most ${KEY_BYTES} bytes`);
    const deadlineMs = clients.nowMs() + settings.queryTimeoutMs;
    while (!stop.aborted) {
      const attempt = (await this.#readHere(lookup)) ?? (await this.#forward(lookup, deadlineMs));
      if (typeof attempt !== "string") return await store.decode(attempt);
      if (clients.nowMs() + RETRY_MS >= deadlineMs) {
        const message = `a query of ${store.name} got no answer within queryTimeoutMs (${settings.queryTimeoutMs}): ${attempt}`;
        throw new OttlaError("REQUEST_TIMED_OUT", message);
      }
      await clients.environment.timers.sleep(RETRY_MS, stop).catch(() => undefined);
    }
    throw closedError("application");
  }

  readonly handler: QueryHandler = async ({ method, url = "" }, response) => {
    const [status, body] =
      method === "GET" ? await this.#answer(url) : [405, { message: "expected GET" }];
    response.writeHead(status, {
      allow: "GET",
      "cache-control": "no-store",
      "content-type": "application/json",
      "x-content-type-options": "nosniff",
    });
    response.end(JSON.stringify(body));
  };

  async #answer(url: string): Promise<[status: number, body: object]> {
    try {
      const given = Object.fromEntries(new URLSearchParams(url.slice(url.indexOf("?") + 1)));
      const { key, store } = given;
      if (key === undefined || key.length > KEY_CHARACTERS || !/^[\w-]*$/.test(key)) {
        throw invalidArgument("key", key, `at most ${KEY_BYTES} bytes in base64url`);
      }
      const answer = await this.#readHere({
        store: this.#parts.plan.storeOf(store),
        key: Buffer.from(key, "base64url"),
        range: parseRange(given, "range"),
      });
      if (answer === undefined) return [503, { message: "the key's task is not running here" }];
      return [200, { answer: base64Url(answer) }];
    } catch (thrown) {
      const { code, message } = toOttlaError(thrown);
      return [code === "INVALID_ARGUMENT" ? 400 : 500, { message }];
    }
  }

  async #readHere(lookup: Lookup): Promise<Uint8Array | undefined> {
    const { key, range, store } = lookup;
    const instance = this.#parts.instance();
    const task = instance?.tasks.find(store.subtopology, partitionOf(instance, lookup));
    return await task?.read((state) => store.read(state, key, range));
  }

  async #forward(lookup: Lookup, deadlineMs: number): Promise<Attempt> {
    const { key, range, store } = lookup;
    const instance = this.#parts.instance();
    if (instance === undefined) return "the application has not started; call run()";
    const source = store.subtopology.sources[0]?.topic as string;
    const owner = instance.assignor.urlOf(source, partitionOf(instance, lookup));
    if (owner === undefined) return "the key's task is moving or being restored";
    if (owner === "") return "the instance that owns the key has no advertisedUrl";
    const url = new URL(owner);
    for (const [name, value] of Object.entries({
      store: store.name,
      key: base64Url(key),
      ...range,
    })) {
      if (value !== undefined) url.searchParams.set(name, String(value));
    }
    const response = await this.#fetch(url.href, deadlineMs).catch(errorMessage);
    if (typeof response === "string") return `${owner}: ${response}`;
    const { body, status } = response;
    const answer = status === 200 ? /^\{"answer":"([\w-]*)"\}$/.exec(body)?.[1] : undefined;
    if (answer !== undefined) return Buffer.from(answer, "base64url");
    const problem = `${owner} answered ${status} ${JSON.stringify(body.slice(0, 200))}`;
    if (status >= 500 || status === 429) return problem;
    const message = `${problem}; expected an answer of Streams.handler`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "advertisedUrl" });
  }

  async #fetch(url: string, deadlineMs: number): Promise<{ status: number; body: string }> {
    const { clients, settings, stop } = this.#parts;
    const attempt = new AbortController();
    const { signal } = attempt;
    const waitMs = Math.max(0, Math.min(ATTEMPT_MS, deadlineMs - clients.nowMs()));
    const timer = clients.environment.timers.after(waitMs, () => attempt.abort());
    const forget = onAbort(stop, () => attempt.abort());
    try {
      const response = await abortable(settings.fetch(url, { signal }), signal);
      return { status: response.status, body: await abortable(response.text(), signal) };
    } finally {
      timer.cancel();
      forget();
    }
  }
}

function partitionOf({ parts }: Instance, { key, store }: Lookup): number {
  return partitionOfKey(key, parts.topics.tasksOf(store.subtopology));
}
