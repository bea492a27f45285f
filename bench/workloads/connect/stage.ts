/** Three brokers, PostgreSQL, and the two sides that copy its tables. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Client } from "pg";
import { Admin } from "../../../src/client/index.ts";
import { GUARD_SQL } from "../../../src/connect/source/whole-rows.ts";
import { type Cluster, startCluster } from "../../../src/testing/index.ts";
import { findPostgres, type Postgres, startPostgres } from "../../../tools/compat/postgres.ts";
import { LongRun } from "../../../tools/compat/programs.ts";
import { connectCommand } from "../../../tools/connect/copy.ts";
import { ConnectWorker } from "../../../tools/connect/debezium.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import { endOnSignals, residentMegabytes, wait } from "../../peers/programs.ts";

/** The flags of connect-distributed.sh. */
const JAVA = [
  ...["java", "-Xms256M", "-Xmx2G", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20"],
  ...["-XX:InitiatingHeapOccupancyPercent=35", "-XX:MaxInlineLevel=15"],
  "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
];
const COPY_MS = 300_000;
const WARM_UP_SHARE = 0.2;

export interface Shape {
  readonly name: string;
  readonly rowsCount: number;
  /** Each column beside `id`: its name, its type, and its value in row `n`. */
  readonly columns: readonly (readonly [string, string, string])[];
}

const columnsOf = (suffix: number | ""): Shape["columns"] => [
  [`quantity${suffix}`, "int", "n % 1000"],
  [`price${suffix}`, "numeric(12, 2)", "n / 100.0"],
  [`placed${suffix}`, "timestamptz", "timestamptz '2026-01-01' + n * interval '1.000003 s'"],
  [`note${suffix}`, "text", `md5((n + ${suffix || 0})::text)`],
];

/** As JSON, a row takes about 130 bytes or 1.2 KB. */
export function shapesOf(scale: number): Shape[] {
  const wide = Array.from({ length: 10 }, (_, at) => columnsOf(at)).flat();
  return [
    { name: "narrow", rowsCount: Math.ceil(300 * scale) * 1_000, columns: columnsOf("") },
    { name: "wide", rowsCount: Math.ceil(50 * scale) * 1_000, columns: wide },
  ];
}

/** A connector that has been told to start. */
export interface Running {
  readonly program: LongRun;
  /** Rejects if it has failed. */
  check(): Promise<void>;
  /** Keeps the slot and the position. */
  stop(): Promise<void>;
}

export function inWorker(worker: ConnectWorker, name: string): Running {
  return {
    program: worker.program,
    check: () => worker.check(name),
    stop: () => worker.stop(name),
  };
}

export class Stage implements AsyncDisposable {
  readonly #stack = new AsyncDisposableStack();
  readonly #directory = mkdtempSync(join(tmpdir(), "ottla-bench-"));
  readonly #nodeArguments: readonly string[];
  cluster!: Cluster;
  admin!: Admin;
  postgres!: Postgres;
  client!: Client;

  private constructor(nodeArguments: readonly string[]) {
    this.#nodeArguments = nodeArguments;
  }

  /** `nodeArguments` are for Ottla's connectors. */
  static async start(nodeArguments: readonly string[] = []): Promise<Stage> {
    endOnSignals();
    const stage = new Stage(nodeArguments);
    const stack = stage.#stack;
    stack.defer(() => rmSync(stage.#directory, { recursive: true }));
    // Vacuums and checkpoints would fall into the samples by chance.
    const settings = ["autovacuum=off", "max_wal_size=16GB", "checkpoint_timeout=1h"];
    settings.push("shared_buffers=1GB", "max_replication_slots=40");
    stage.postgres = stack.use(await startPostgres(await findPostgres(), settings));
    stage.cluster = stack.use(await startCluster({ properties: { "num.partitions": 6 } }));
    stage.admin = stack.use(new Admin(stage.cluster.clientOptions));
    await stage.postgres.psql("-c", GUARD_SQL);
    stage.client = stack.adopt(new Client(stage.postgres.url), (client) => client.end());
    await stage.client.connect();
    return stage;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stack.disposeAsync();
  }

  async startWorker(jars: string): Promise<ConnectWorker> {
    const kafkaServers = this.cluster.kafkaBootstrapServers;
    const options = { java: JAVA, jars, directory: this.#directory, kafkaServers };
    return this.#stack.use(await ConnectWorker.start(options));
  }

  /** Starts `ottla connect` with one connector. */
  startOurs(kind: string, connector: { readonly name: string; [field: string]: unknown }): Running {
    const file = join(this.#directory, `${connector.name}.yaml`);
    writeFileSync(file, JSON.stringify({ [kind]: [{ url: this.postgres.url, ...connector }] }));
    const command = connectCommand(file, this.cluster.bootstrapServers);
    const program = new LongRun(command.toSpliced(1, 0, ...this.#nodeArguments), () => undefined);
    this.#stack.defer(() => program.kill());
    const check = () =>
      Promise.race([program.ended.then(() => Promise.reject(new Error(program.stderr))), wait(0)]);
    return { program, check, stop: () => program.stop() };
  }

  async createTable(table: string, { columns }: Shape): Promise<void> {
    const definitions = columns.map(([name, type]) => `${name} ${type}`);
    await this.client.query(`CREATE TABLE ${table} (id bigint PRIMARY KEY, ${definitions});
      ALTER TABLE ${table} REPLICA IDENTITY FULL`);
  }

  /** Inserts the rows `first` to `last`, in transactions of `rowsPerCommit`. */
  async insert(
    table: string,
    { columns }: Shape,
    [first, last]: [number, number],
    rowsPerCommit = 100,
  ) {
    await this.client.query(`DO $$ BEGIN FOR start IN ${first}..${last} BY ${rowsPerCommit} LOOP
      SET LOCAL synchronous_commit = off;
      INSERT INTO ${table} SELECT n, ${columns.map(([, , value]) => value)}
        FROM generate_series(start, least(start + ${rowsPerCommit - 1}, ${last})) AS n;
      COMMIT;
    END LOOP; END $$`);
    // The first scan of new rows writes their pages again.
    await this.client.query(`VACUUM ANALYZE ${table}`);
  }
}

export interface Sample {
  readonly rowsPerSecond: number;
  readonly peakMegabytes: number;
}

/** Waits until `count` has reached `rowsCount`, and stops the connector. Its start and the first fifth are not timed. */
export async function sampleOf(
  name: string,
  running: Running,
  { count, rowsCount }: { readonly count: () => Promise<number>; readonly rowsCount: number },
): Promise<Sample> {
  let first = { rows: 0, atMs: performance.now() };
  let last = first;
  let idleCount = 0;
  const isDone = async (): Promise<boolean> => {
    const rows = await count();
    if (rows === last.rows) {
      if (++idleCount % 100 === 0) await running.check();
      return false;
    }
    last = { rows, atMs: performance.now() };
    if (first.rows < WARM_UP_SHARE * rowsCount && rows < rowsCount) first = last;
    return rows >= rowsCount;
  };
  await eventually(`${name} has ${rowsCount} rows`, isDone, COPY_MS, 50).catch((thrown) => {
    throw new Error(`${thrown}; it has ${last.rows}. Its log ends:\n${running.program.stderr}`);
  });
  const rowsPerSecond = Math.round((1000 * (last.rows - first.rows)) / (last.atMs - first.atMs));
  const peakMegabytes = Math.round(residentMegabytes([running.program.pid!], "VmHWM"));
  await running.stop();
  process.stderr.write(`  ${name}: ${rowsPerSecond} rows/s, ${peakMegabytes} MB\n`);
  return { rowsPerSecond, peakMegabytes };
}
