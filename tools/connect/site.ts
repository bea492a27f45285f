/** What the drill runs on: three brokers, PostgreSQL, and two copies of each connector. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Admin, type IsolationLevel } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { findPostgres, type Postgres, startPostgres } from "../compat/postgres.ts";
import { createApplication, EVENTS_TOPIC, TABLES } from "./application.ts";
import { Copy, connectCommand } from "./copy.ts";

export const SOURCE = "shop";
/** The source with `format: debezium`. */
export const TWIN = "twin";
/** Debezium skips TRUNCATE, and the others would only add time. */
export const TWIN_TABLES: readonly string[] = TABLES.filter(
  (table) => !["carts", "imports", "pgbench_accounts"].includes(table),
);
export const TARGET_DATABASE = "target";
export const FORMATS = ["parquet", "jsonl"] as const;

export const topicOf = (source: string, table: string): string => `${source}.public.${table}`;
export const TOPICS: readonly string[] = [
  ...TABLES.map((table) => topicOf(SOURCE, table)),
  EVENTS_TOPIC,
];

export interface Site {
  readonly cluster: Cluster;
  readonly admin: Admin;
  readonly postgres: Postgres;
  readonly directory: string;
  /** By the name of their file. None has been started. */
  readonly copies: ReadonlyMap<string, readonly Copy[]>;
  readonly say: (text: string) => void;
}

export interface SiteOptions extends Pick<Site, "directory" | "say"> {
  readonly hasTwin: boolean;
}

export async function startSite(stack: AsyncDisposableStack, options: SiteOptions): Promise<Site> {
  const { directory, hasTwin, say } = options;
  // The judge needs every record, also those that a later one replaces.
  const properties = { "num.partitions": 3, "log.cleaner.min.compaction.lag.ms": 86_400_000 };
  const cluster = stack.use(await startCluster({ brokers: 3, properties, topics: [EVENTS_TOPIC] }));
  const admin = stack.use(new Admin(cluster.clientOptions));
  const postgres = stack.use(await startPostgres(await findPostgres()));
  await createApplication(postgres);
  await postgres.psql("-c", `CREATE DATABASE ${TARGET_DATABASE}`);
  const { url } = postgres;
  const copied = [
    ...TABLES.map((table) => ({ topic: topicOf(SOURCE, table), table, mode: "upsert" })),
    { topic: EVENTS_TOPIC, table: EVENTS_TOPIC, mode: "append" },
  ];
  for (const format of FORMATS) mkdirSync(join(directory, format));
  const files = {
    [SOURCE]: { fromPostgres: [{ name: SOURCE, url, tables: TABLES, outbox: "outbox" }] },
    tables: { toPostgres: [{ name: "tables", url: targetUrl(postgres), topics: copied }] },
    files: {
      toFiles: FORMATS.map((format) => ({
        name: format,
        url: join(directory, format),
        topics: TOPICS,
        format,
        interval: "5s",
      })),
    },
    ...(hasTwin && {
      [TWIN]: { fromPostgres: [{ name: TWIN, url, tables: TWIN_TABLES, format: "debezium" }] },
    }),
  };
  const copies = new Map<string, Copy[]>();
  for (const [name, content] of Object.entries(files)) {
    const file = join(directory, `${name}.yaml`);
    writeFileSync(file, JSON.stringify(content, null, 2));
    const command = connectCommand(file, cluster.bootstrapServers);
    const pair = [1, 2].map((number) => new Copy(`${name}-${number}`, command, directory));
    for (const copy of pair) stack.defer(() => copy.stop("SIGKILL"));
    copies.set(name, pair);
  }
  return { cluster, admin, postgres, directory, copies, say };
}

export function targetUrl({ url }: Postgres): string {
  return url.replace(/postgres$/, TARGET_DATABASE);
}

/** Markers count too. Zero while the topic does not exist. */
export async function endOffsetsSum(
  admin: Admin,
  topic: string,
  isolationLevel: IsolationLevel = "read_committed",
): Promise<number> {
  const [found] = await admin.listTopics({ topics: [topic] });
  if (found === undefined) return 0;
  const ends = await admin.listOffsets(
    found.partitions.map(({ partition }) => ({ topic, partition, offset: "end" })),
    { isolationLevel },
  );
  return ends.reduce((sum, { offset }) => sum + offset, 0);
}
