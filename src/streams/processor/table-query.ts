/** What `query` returns, for `Streams` and `TestDriver`. It asks the tasks of a store, and decodes their answers. */
import { invalidArgument } from "../../client/arguments.ts";
import { int64, object, optional } from "../../client/shapes.ts";
import type { Binary } from "../core/rows.ts";
import type { Subtopology, TimeRange } from "../plan.ts";
import type { Query, TableScan } from "../topology/types.ts";
import { binaryOf, bytesOf } from "./formats.ts";
import type { KeyAnswer, QueryableStore, Question, RangeAnswer } from "./store-query.ts";
import { tableScan } from "./table-scan.ts";

/** Reaches a store's tasks, wherever they run. */
export interface StoreTasks {
  count(): Promise<number>;
  /** Waits for a task that is moving. */
  ask(partition: number, question: Question): Promise<Uint8Array>;
  /** Gives undefined if the task does not answer at the first attempt. */
  askOnce(partition: number, question: Question): Promise<Uint8Array | undefined>;
}

/** With another partitioner, each key is in its expected partition by a chance of one in two at most. */
const SAMPLE_ROWS = 16;

export const timeRange = object<TimeRange>({ fromMs: optional(int64), toMs: optional(int64) });

export type UntypedQuery = Query<unknown, unknown> & TableScan<unknown, unknown>;

export function tableQuery(store: QueryableStore, tasks: StoreTasks): UntypedQuery {
  const { formats } = store;
  const finder = new KeyFinder(store, tasks);
  return {
    async get(key, range = {}) {
      if (key === null || key === undefined)
        throw invalidArgument("key", key, "a key of the table");
      const answer = await finder.find(await formats.key.encode(key), timeRange(range, "range"));
      if (answer === null) return undefined;
      if (typeof answer === "string") return await formats.value.decode(answer);
      return await Promise.all(
        answer.map(async (each) => ({ ...each, value: await formats.value.decode(each.value) })),
      );
    },
    ...tableScan({
      formats,
      partitions() {
        if (!store.hasWindows) return tasks.count();
        const allowed = "a table without windows; read windows by their key, with get";
        throw invalidArgument("table", store.name, allowed);
      },
      read: async (partition, question) => parsed(await tasks.ask(partition, question)),
    }),
  };
}

/**
 * A key is looked for where the partitioner puts it. A producer may use another one, so a miss is
 * final only once a sample of the store's keys has been found in the right place.
 */
class KeyFinder {
  readonly #subtopology: Subtopology;
  readonly #tasks: StoreTasks;
  #placement: "unknown" | "expected" | "other";

  constructor(store: QueryableStore, tasks: StoreTasks) {
    this.#subtopology = store.subtopology;
    this.#tasks = tasks;
    this.#placement = store.hasInputKeys ? "unknown" : "expected";
  }

  async find(key: Binary, range: TimeRange): Promise<KeyAnswer> {
    const tasks = this.#tasks;
    const question = { key, ...range };
    const count = await tasks.count();
    const home = this.#subtopology.partitionOf(bytesOf(key), count);
    const answer = parsed<KeyAnswer>(await tasks.ask(home, question));
    if (isFound(answer) || count === 1) return answer;
    if (this.#placement === "unknown") await this.#sample(count);
    if (this.#placement !== "other") return answer;
    const others = await Promise.all(partitionsOf(count).map((each) => tasks.ask(each, question)));
    return others.map(parsed<KeyAnswer>).find(isFound) ?? answer;
  }

  async #sample(count: number): Promise<void> {
    const question = { gte: "", lt: undefined, limit: SAMPLE_ROWS };
    const answers = await Promise.all(
      partitionsOf(count).map((partition) => this.#tasks.askOnce(partition, question)),
    );
    const placed = answers.flatMap((answer, partition) =>
      (answer === undefined ? [] : parsed<RangeAnswer>(answer).rows).map(
        ([key]) => this.#subtopology.partitionOf(bytesOf(key), count) === partition,
      ),
    );
    if (placed.includes(false)) this.#placement = "other";
    else if (placed.length >= SAMPLE_ROWS) this.#placement = "expected";
  }
}

function partitionsOf(count: number): number[] {
  return Array.from({ length: count }, (_, partition) => partition);
}

function isFound(answer: KeyAnswer): boolean {
  return typeof answer === "string" || (answer !== null && answer.length > 0);
}

function parsed<Answer>(bytes: Uint8Array): Answer {
  return JSON.parse(binaryOf(bytes)) as Answer;
}
