/** The sources that are compared, and what each is asked to do. */
import { Consumer } from "../../../src/client/index.ts";
import {
  type ConnectWorker,
  type Settings,
  sourceSettings,
} from "../../../tools/connect/debezium.ts";
import { endOffsetsSum, topicOf } from "../../../tools/connect/site.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import { settle, wait } from "../../peers/programs.ts";
import { inWorker, type Running, type Sample, type Shape, type Stage, sampleOf } from "./stage.ts";

const COMMITS_PER_SECOND = 200;

/** With its defaults, Debezium polls every 500 ms and sends batches of 16 KiB. */
const TUNING: Settings = {
  "max.batch.size": 8_192,
  "max.queue.size": 32_768,
  "poll.interval.ms": 5,
  "producer.override.batch.size": 524_288,
};

/** Starts the source `name` on one table, or lets it go on. */
export type Source = (name: string, table: string) => Promise<Running>;

export function ourSource(stage: Stage, format = "row"): Source {
  return async (name, table) => stage.startOurs("fromPostgres", { name, format, tables: [table] });
}

export function debeziumSource(stage: Stage, worker: ConnectWorker, more: Settings = {}): Source {
  const created = new Set<string>();
  return async (name, table) => {
    const settings = { ...sourceSettings(name, stage.postgres.port, [table]), ...TUNING, ...more };
    await (created.has(name) ? worker.resume(name) : worker.create(name, settings));
    created.add(name);
    return inWorker(worker, name);
  };
}

export interface Task {
  readonly source: Source;
  readonly name: string;
  readonly table: string;
}

/** Runs the source until its topic has `rowsCount` records. */
export async function copy(
  stage: Stage,
  { name, source, table }: Task,
  rowsCount: number,
): Promise<Sample> {
  await settle();
  const count = () => endOffsetsSum(stage.admin, topicOf(name, table)).catch(() => 0);
  return sampleOf(`${name} ${table}`, await source(name, table), { count, rowsCount });
}

/** Starts the source on a table with one row, and waits until it follows the changes. */
export async function follow(stage: Stage, { name, source, table }: Task): Promise<Running> {
  const running = await source(name, table);
  const count = () => endOffsetsSum(stage.admin, topicOf(name, table)).catch(() => 0);
  const hasMoreThan = (what: string, before: number) =>
    eventually(
      `${name} has its ${what}`,
      async () => (await running.check().then(count)) > before,
    ).catch((thrown) => {
      throw new Error(`${thrown}. Its log ends:\n${running.program.stderr}`);
    });
  await hasMoreThan("snapshot", 0);
  const before = await count();
  await stage.client.query(`UPDATE ${table} SET id = id`);
  await hasMoreThan("first change", before);
  return running;
}

/** The sorted times from the answer to a COMMIT until a consumer has the row. The first third is the warm-up. */
export async function latenciesMs(
  stage: Stage,
  task: Task,
  { seconds, shape }: { readonly seconds: number; readonly shape: Shape },
): Promise<number[]> {
  const { name, table } = task;
  await stage.createTable(table, shape);
  await stage.insert(table, shape, [0, 0]);
  const running = await follow(stage, task);
  const topic = topicOf(name, table);
  const [described] = await stage.admin.describeTopics([topic]);
  await using consumer = new Consumer({
    ...stage.cluster.clientOptions,
    isolationLevel: "read_committed",
  });
  await consumer.assign(
    described!.partitions.map(({ partition }) => ({ topic, partition, offset: "beginning" })),
  );
  await settle();
  const total = Math.ceil(seconds * COMMITS_PER_SECOND);
  const committedMs: number[] = [];
  const arrivedMs: number[] = [];
  const text = `INSERT INTO ${table} SELECT n, ${shape.columns.map(([, , value]) => value)} FROM (SELECT $1::int) AS one (n)`;
  const write = async (): Promise<void> => {
    for (let id = 1, startMs = performance.now(); id <= total; id++) {
      const earlyMs = startMs + (1000 * id) / COMMITS_PER_SECOND - performance.now();
      if (earlyMs > 0) await wait(earlyMs);
      await stage.client.query({ name: table, text, values: [id] });
      committedMs[id] = performance.now();
    }
  };
  const read = async (): Promise<void> => {
    let count = 0;
    for await (const { key } of consumer) {
      const { id } = JSON.parse(`${key}`);
      arrivedMs[id] = performance.now();
      if (id > 0 && ++count === total) return;
    }
  };
  await Promise.all([write(), read()]);
  await running.stop();
  return committedMs
    .map((atMs, id) => arrivedMs[id]! - atMs)
    .slice(Math.ceil(total / 3))
    .sort((left, right) => left - right);
}
