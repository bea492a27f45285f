/** `ottla connect` against Debezium, on the same database and brokers. */
import { installSink, installSource, type Settings } from "../../../tools/connect/debezium.ts";
import { topicOf } from "../../../tools/connect/site.ts";
import { settle } from "../../peers/programs.ts";
import { type Figure, numberText, quantile } from "../../report.ts";
import { copy, debeziumSource, follow, latenciesMs, ourSource } from "./sources.ts";
import { inWorker, type Running, type Sample, Stage, sampleOf, shapesOf } from "./stage.ts";

export interface Sizing {
  readonly scale: number;
  readonly nodeArguments: readonly string[] | undefined;
}

export const CONNECT_ROWS: Readonly<Record<string, (sizing: Sizing) => Promise<Figure[]>>> = {
  "connect-changes": (sizing) => sources("changes", sizing),
  "connect-snapshot": (sizing) => sources("snapshot", sizing),
  "connect-sink": sinks,
  "connect-memory": memory,
};

const LATENCY_SECONDS = 15;
/** A sink's progress is read from every such row, because counting all would take CPU from it. */
const PROBED_EVERY = 250;

function ratio(
  name: string,
  [one, other]: [number, number],
  unit: string,
  target?: string,
): Figure {
  const note = `${numberText(one)} against ${numberText(other)} ${unit}${target ? `; target ${target}` : ""}`;
  return { name: `connect: ${name}`, unit: "x", values: [one / other], note };
}

function faster(name: string, ours: Sample, theirs: Sample): Figure {
  return ratio(name, [ours.rowsPerSecond, theirs.rowsPerSecond], "rows/s", "at least 2");
}

function smaller(name: string, ours: readonly Sample[], theirs: readonly Sample[], most: number) {
  const peakOf = (all: readonly Sample[]) => Math.max(...all.map((each) => each.peakMegabytes));
  return ratio(name, [peakOf(ours), peakOf(theirs)], "MB", `at most ${most}`);
}

/** Debezium does each task twice in one worker, and its faster sample counts. Each of ours is a new process. */
function best(...samples: Sample[]): Sample {
  return samples.reduce((one, other) => (other.rowsPerSecond > one.rowsPerSecond ? other : one));
}

async function sources(
  kind: "changes" | "snapshot",
  { nodeArguments, scale }: Sizing,
): Promise<Figure[]> {
  const jars = await installSource();
  await using stage = await Stage.start(nodeArguments);
  const debezium = debeziumSource(stage, await stage.startWorker(jars));
  const sides = {
    cold: debezium,
    row: ourSource(stage),
    warm: debezium,
    envelope: ourSource(stage, "debezium"),
  };
  const figures: Figure[] = [];
  const [ours, theirs]: [Sample[], Sample[]] = [[], []];
  const shapes = shapesOf(scale);
  for (const shape of shapes) {
    const { name: table, rowsCount } = shape;
    const tasks = Object.entries(sides).map(([side, source]) => ({
      source,
      table,
      name: `${table}${side}`,
    }));
    await stage.createTable(table, shape);
    await stage.insert(table, shape, [0, 0]);
    if (kind === "changes") for (const task of tasks) await (await follow(stage, task)).stop();
    await stage.insert(table, shape, [1, rowsCount]);
    const samples: Sample[] = [];
    for (const task of tasks) samples.push(await copy(stage, task, rowsCount));
    const [cold, row, warm, envelope] = samples as [Sample, Sample, Sample, Sample];
    figures.push(
      faster(`${kind}, ${table}`, row, best(cold, warm)),
      faster(`${kind}, ${table}, in Debezium's envelope`, envelope, best(cold, warm)),
    );
    ours.push(row, envelope);
    theirs.push(warm);
  }
  figures.push(smaller(`${kind}, memory against Connect`, ours, theirs, 0.25));
  if (kind === "snapshot") return figures;
  const load = { seconds: LATENCY_SECONDS * Math.min(1, scale), shape: shapes[0]! };
  const oursMs = await latenciesMs(
    stage,
    { source: sides.row, name: "ours", table: "first" },
    load,
  );
  const theirsMs = await latenciesMs(
    stage,
    { source: debezium, name: "theirs", table: "second" },
    load,
  );
  const at = (share: number): [number, number] => [
    quantile(oursMs, share),
    quantile(theirsMs, share),
  ];
  return [
    ...figures,
    ratio("from a commit to a consumer, median", at(0.5), "ms"),
    ratio("from a commit to a consumer, p99", at(0.99), "ms", "at most 0.5"),
  ];
}

/** The JDBC sink needs a schema in each record. Without the envelope, that schema is as small as it can be. */
const WITH_SCHEMAS: Settings = Object.fromEntries(
  ["key", "value"].flatMap((part) => [
    [`${part}.converter`, "org.apache.kafka.connect.json.JsonConverter"],
    [`${part}.converter.schemas.enable`, true],
  ]),
);
const FLAT_ROWS: Settings = {
  ...WITH_SCHEMAS,
  transforms: "flat",
  "transforms.flat.type": "io.debezium.transforms.ExtractNewRecordState",
  "decimal.handling.mode": "precise",
};
const JDBC_SINK: Settings = {
  ...WITH_SCHEMAS,
  "connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector",
  "connection.username": "postgres",
  "connection.password": "postgres",
  "insert.mode": "upsert",
  "primary.key.mode": "record_key",
  "delete.enabled": true,
  "tasks.max": 2,
  "batch.size": 5_000,
  "dialect.postgres.unnest.insert.enabled": true,
  "consumer.override.max.poll.records": 5_000,
  "consumer.override.isolation.level": "read_committed",
};

async function sinks({ nodeArguments, scale }: Sizing): Promise<Figure[]> {
  const jars = await installSink();
  await using stage = await Stage.start(nodeArguments);
  const worker = await stage.startWorker(jars);
  const url = `jdbc:postgresql://127.0.0.1:${stage.postgres.port}/postgres`;
  const figures: Figure[] = [];
  const [ours, theirs]: [Sample[], Sample[]] = [[], []];
  for (const shape of shapesOf(scale)) {
    const { name: table, rowsCount } = shape;
    await stage.createTable(table, shape);
    await stage.insert(table, shape, [1, rowsCount]);
    const [rows, flat] = [`${table}rows`, `${table}flat`];
    await copy(stage, { source: ourSource(stage), name: rows, table }, rowsCount);
    const debezium = debeziumSource(stage, worker, FLAT_ROWS);
    await copy(stage, { source: debezium, name: flat, table }, rowsCount);
    const fill = async (side: string, start: (name: string) => Promise<Running>) => {
      const name = `${table}${side}`;
      await stage.createTable(name, shape);
      await settle();
      const probe = `SELECT FROM ${name} WHERE id = ANY (ARRAY(SELECT generate_series(${rowsCount}, 1, -${PROBED_EVERY})))`;
      const count = async () => (await stage.client.query(probe)).rowCount! * PROBED_EVERY;
      return sampleOf(`sink ${name}`, await start(name), { count, rowsCount });
    };
    const startJdbc = async (name: string): Promise<Running> => {
      const own = { topics: topicOf(flat, table), "collection.name.format": name };
      await worker.create(name, { ...JDBC_SINK, ...own, "connection.url": url });
      return inWorker(worker, name);
    };
    const cold = await fill("cold", startJdbc);
    const row = await fill("row", async (name) => {
      const topics = [{ topic: topicOf(rows, table), table: name, mode: "upsert" }];
      return stage.startOurs("toPostgres", { name, topics });
    });
    const warm = await fill("warm", startJdbc);
    figures.push(faster(`into PostgreSQL, ${table}`, row, best(cold, warm)));
    ours.push(row);
    theirs.push(warm);
  }
  return [...figures, smaller("a sink's memory against Connect", ours, theirs, 0.25)];
}

/** The smaller transaction is just over the 32 MiB that a source holds in memory to commit them atomically. */
async function memory({ nodeArguments, scale }: Sizing): Promise<Figure[]> {
  await using stage = await Stage.start(nodeArguments);
  const source = ourSource(stage);
  const figures: Figure[] = [];
  for (const shape of shapesOf(0.6 * scale)) {
    const measure = async (times: number): Promise<[Sample, Sample]> => {
      const [table, rowsCount] = [`${shape.name}${times}`, times * shape.rowsCount];
      const changes = { source, table, name: `${table}changes` };
      await stage.createTable(table, shape);
      await stage.insert(table, shape, [0, 0]);
      await (await follow(stage, changes)).stop();
      await stage.insert(table, shape, [1, rowsCount], rowsCount);
      const snapshot = { source, table, name: `${table}snapshot` };
      return [await copy(stage, changes, rowsCount), await copy(stage, snapshot, rowsCount)];
    };
    const [small, large] = [await measure(1), await measure(10)];
    for (const [at, what] of ["transaction", "table"].entries())
      figures.push(
        smaller(
          `memory with ten times the ${what}, ${shape.name}`,
          [large[at]!],
          [small[at]!],
          1.2,
        ),
      );
  }
  return figures;
}
