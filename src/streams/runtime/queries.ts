/**
 * Asks a task on the instance that runs it. A forwarded question is
 * `GET <advertisedUrl>?store=&partition=`, with `key=&fromMs=&toMs=` or `gte=&lt=&limit=`, and its answer is
 * `{ "answer" }`. Keys and the answer are base64url. Without `partition`, the key decides. 503 means
 * that the instance does not run the task. It never forwards again.
 */

import { onAbort } from "../../adapters/system/on-abort.ts";
import { abortable } from "../../client/abort.ts";
import { invalidArgument } from "../../client/arguments.ts";
import { errorMessage } from "../../client/consumer/dead-letters.ts";
import { closedError } from "../../client/errors.ts";
import { integer } from "../../client/shapes.ts";
import { base64Url } from "../../core/base/bytes.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { LIMITS } from "../../core/model/limits.ts";
import type { Binary } from "../core/rows.ts";
import type { QueryablePlan } from "../processor/compile.ts";
import { binaryOf, bytesOf } from "../processor/formats.ts";
import { MAX_ANSWER_ROWS, type QueryableStore, type Question } from "../processor/store-query.ts";
import { tableQuery, timeRange, type UntypedQuery } from "../processor/table-query.ts";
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
  readonly plan: QueryablePlan;
  readonly settings: Settings;
  readonly stop: AbortSignal;
  /** Undefined until the application has started. */
  readonly instance: () => Instance | undefined;
}

interface Lookup {
  readonly store: QueryableStore;
  readonly partition: number;
  readonly question: Question;
}

/** The result, or why there is none yet. */
type Attempt<Result> = Result | string;

const NOT_STARTED = "the application has not started; call run()";

export class Queries {
  readonly #parts: QueryParts;
  readonly #queries = new Map<QueryableStore, UntypedQuery>();

  constructor(parts: QueryParts) {
    this.#parts = parts;
  }

  of(store: QueryableStore): UntypedQuery {
    const query =
      this.#queries.get(store) ??
      tableQuery(store, {
        count: () => this.#retrying(store, async () => this.#tasksOf(store) || NOT_STARTED),
        ask: (partition, question) =>
          this.#retrying(store, (untilMs) => this.#ask({ store, partition, question }, untilMs)),
        askOnce: async (partition, question) => {
          const asked = this.#ask({ store, partition, question }, Infinity);
          const attempt = await asked.catch(errorMessage);
          return typeof attempt === "string" ? undefined : attempt;
        },
      });
    this.#queries.set(store, query);
    return query;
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

  async #retrying<Result extends number | Uint8Array>(
    { name }: QueryableStore,
    call: (deadlineMs: number) => Promise<Attempt<Result>>,
  ): Promise<Result> {
    const { clients, settings, stop } = this.#parts;
    const deadlineMs = clients.nowMs() + settings.queryTimeoutMs;
    while (!stop.aborted) {
      const attempt = await call(deadlineMs);
      if (typeof attempt !== "string") return attempt;
      if (clients.nowMs() + RETRY_MS >= deadlineMs) {
        const message = `a query of ${name} got no answer within queryTimeoutMs (${settings.queryTimeoutMs}): ${attempt}`;
        throw new OttlaError("REQUEST_TIMED_OUT", message);
      }
      await clients.environment.timers.sleep(RETRY_MS, stop).catch(() => undefined);
    }
    throw closedError("application");
  }

  async #ask(lookup: Lookup, deadlineMs: number): Promise<Attempt<Uint8Array>> {
    const { question } = lookup;
    const bytes = "key" in question ? question.key : question.gte + (question.lt ?? "");
    if (bytes.length > KEY_BYTES)
      throw invalidArgument(
        "key",
        bytes,
        `at most ${KEY_BYTES} bytes, also for a range's two ends`,
      );
    return (await this.#readHere(lookup)) ?? (await this.#forward(lookup, deadlineMs));
  }

  async #answer(url: string): Promise<[status: number, body: object]> {
    try {
      const given = Object.fromEntries(new URLSearchParams(url.slice(url.indexOf("?") + 1)));
      const question = questionOf(given);
      const store = this.#parts.plan.storeOf(given["store"]);
      const partition =
        "key" in question && given["partition"] === undefined
          ? store.subtopology.partitionOf(bytesOf(question.key), this.#tasksOf(store))
          : integer(0, LIMITS.partitionsPerTopicCount)(given["partition"], "partition");
      const answer = await this.#readHere({ store, partition, question });
      if (answer === undefined) return [503, { message: "the task is not running here" }];
      return [200, { answer: base64Url(answer) }];
    } catch (thrown) {
      const { code, message } = toOttlaError(thrown);
      return [code === "INVALID_ARGUMENT" ? 400 : 500, { message }];
    }
  }

  /** 0 until the application has started. */
  #tasksOf({ subtopology }: QueryableStore): number {
    return this.#parts.instance()?.parts.topics.tasksOf(subtopology) ?? 0;
  }

  async #readHere({ partition, question, store }: Lookup): Promise<Uint8Array | undefined> {
    const task = this.#parts.instance()?.tasks.find(store.subtopology, partition);
    return await task?.read((state) => store.answer(state, question));
  }

  async #forward(lookup: Lookup, deadlineMs: number): Promise<Attempt<Uint8Array>> {
    const { partition, question, store } = lookup;
    const source = store.subtopology.sources[0]?.topic as string;
    const owner = this.#parts.instance()?.assignor.urlOf(source, partition);
    if (owner === undefined) return `task ${partition} is moving or being restored`;
    if (owner === "") return `the instance that runs task ${partition} has no advertisedUrl`;
    const url = new URL(owner);
    url.searchParams.set("store", store.name);
    for (const [name, value] of Object.entries({ partition, ...question })) {
      if (value === undefined) continue;
      url.searchParams.set(
        name,
        typeof value === "string" ? base64Url(bytesOf(value)) : `${value}`,
      );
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

function questionOf(given: Readonly<Record<string, string>>): Question {
  const { gte, key, limit, lt } = given;
  if (gte === undefined) return { key: keyOf(key, "key"), ...timeRange(given, "range") };
  return {
    gte: keyOf(gte, "gte"),
    lt: lt === undefined ? undefined : keyOf(lt, "lt"),
    limit: integer(1, MAX_ANSWER_ROWS)(limit, "limit"),
  };
}

function keyOf(text: string | undefined, field: string): Binary {
  if (text === undefined || text.length > KEY_CHARACTERS || !/^[\w-]*$/.test(text))
    throw invalidArgument(field, text, `at most ${KEY_BYTES} bytes in base64url`);
  return binaryOf(Buffer.from(text, "base64url"));
}
