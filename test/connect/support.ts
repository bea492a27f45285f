/** A cluster and a PostgreSQL server for a test file, and a database of its own for each test. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Client } from "pg";
import { afterAll, beforeAll, onTestFinished } from "vitest";
import { Admin, type RawRecord } from "../../src/client/index.ts";
import { GUARD_SQL } from "../../src/connect/source/whole-rows.ts";
import { readTopic } from "../../src/connect/topics.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { findPostgres, type Postgres, startPostgres } from "../../tools/compat/postgres.ts";
import { ottla, spawnCommand } from "../support/cli.ts";
import { WatchedProcess } from "../support/watched-process.ts";

export interface World {
  cluster: Cluster;
  postgres: Postgres;
  admin: Admin;
}

export function useWorld({ brokers = 1, settings = [] as string[] } = {}): World {
  const world = {} as World;
  beforeAll(async () => {
    const programs = await findPostgres();
    [world.cluster, world.postgres] = await Promise.all([
      startCluster({ brokers }),
      startPostgres(programs, ["max_replication_slots=60", ...settings]),
    ]);
    world.admin = new Admin({ bootstrapServers: world.cluster.bootstrapServers });
  });
  afterAll(async () => {
    await world.admin?.close();
    await Promise.all([world.cluster?.stop(), world.postgres?.[Symbol.asyncDispose]()]);
  });
  return world;
}

let count = 0;

/** Everything in it ends with the test. `name` is also meant for the test's connector. */
export async function newCase(world: World) {
  const name = `case${++count}`;
  await world.postgres.psql("-c", `CREATE DATABASE ${name}`);
  const url = world.postgres.url.replace(/postgres$/, name);
  const directory = mkdtempSync(join(tmpdir(), "ottla-connect-"));
  const file = join(directory, "connect.yaml");
  const running: WatchedProcess[] = [];
  const sessions: Client[] = [];
  onTestFinished(async () => {
    await Promise.all([
      ...running.map((each) => each.stop("SIGKILL")),
      ...sessions.map((each) => each.end()),
    ]);
    rmSync(directory, { recursive: true, force: true });
  });
  const cluster = () => ["-b", world.cluster.bootstrapServers.join()];
  const session = async () => {
    const client = new Client(url).on("error", () => undefined);
    sessions.push(client);
    await client.connect();
    return client;
  };
  const setup = await session();
  await setup.query(GUARD_SQL).finally(() => setup.end());
  return {
    name,
    url,
    directory,
    file,
    session,
    /** On a new connection, so it works after a restart. Returns the rows of the last statement. */
    async sql(text: string) {
      const client = await session();
      return [await client.query(text).finally(() => client.end())].flat().at(-1)!.rows;
    },
    /** JSON is YAML. */
    write: (content: object) => writeFileSync(file, JSON.stringify(content, null, 1)),
    start(words: string[] = [], environment: Record<string, string> = {}) {
      const child = spawnCommand(["connect", file, ...cluster(), ...words], { environment });
      running.push(new WatchedProcess(child));
      return running.at(-1)!;
    },
    /** Runs `ottla connect WORDS` to its end. */
    command: (...words: string[]) =>
      ottla(["connect", ...words, ...cluster()], { timeoutMs: 90_000 }),
  };
}

/** The committed records. Empty while the topic does not exist. */
export async function recordsOf({ admin, cluster }: World, topic: string): Promise<RawRecord[]> {
  const records: RawRecord[] = [];
  if ((await admin.listTopics({ topics: [topic] })).length === 0) return records;
  const client = { bootstrapServers: cluster.bootstrapServers };
  await readTopic({ admin, client, signal: new AbortController().signal }, topic, (batch) => {
    for (const record of batch) records.push(record);
  });
  return records;
}
