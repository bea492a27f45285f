/** Debezium as a second opinion on the source's changes. */
import { JAVA } from "../compat/jars.ts";
import { eventually } from "../support/eventually.ts";
import { ConnectWorker, installSource, sourceSettings } from "./debezium.ts";
import { readRecords } from "./judge.ts";
import { endOffsetsSum, type Site, TWIN, TWIN_TABLES, topicOf } from "./site.ts";
import { differencesFromDebezium } from "./verdicts.ts";

const NAME = "debezium";
const WAIT_MS = 240_000;

/**
 * Both take their snapshots of the same rows, before the load begins. Debezium is then stopped until the
 * faults have ended, and reads the changes from its slot, so that a difference is not its own fault.
 */
export async function startReference(site: Site): Promise<void> {
  const twins = site.copies.get(TWIN)!;
  for (const copy of twins) copy.start();
  await using worker = await startWorker(site);
  await worker.create(NAME, sourceSettings(NAME, site.postgres.port, TWIN_TABLES));
  await eventually(
    "the twin has taken its snapshot",
    () => twins.some(({ output }) => output.includes("following the changes")),
    WAIT_MS,
  );
  const streams = `SELECT 1 FROM pg_replication_slots JOIN pg_stat_replication ON pid = active_pid
    WHERE slot_name = '${NAME}' AND state = 'streaming'`;
  await until(
    worker,
    "Debezium has taken its snapshot",
    async () => (await site.postgres.psql("-c", streams)) !== "",
  );
  await untilLastChange(site, worker);
  await worker.stop(NAME);
}

/** Lets Debezium catch up, and returns the differences. */
export async function compareWithReference(site: Site): Promise<string[]> {
  await using worker = await startWorker(site);
  await worker.resume(NAME);
  await untilLastChange(site, worker);
  await worker.stop(NAME);
  const differences: string[] = [];
  for (const table of TWIN_TABLES) {
    const ours = await readRecords(site, topicOf(TWIN, table));
    const theirs = await readRecords(site, topicOf(NAME, table));
    site.say(`${table}: ${ours.length} records, and ${theirs.length} of Debezium`);
    differences.push(...differencesFromDebezium(ours, theirs).map((text) => `${table}: ${text}`));
  }
  return differences;
}

async function startWorker({ cluster, directory }: Site): Promise<ConnectWorker> {
  const kafkaServers = cluster.kafkaBootstrapServers;
  return ConnectWorker.start({ java: JAVA, jars: await installSource(), directory, kafkaServers });
}

/** Each commits its changes in order, so when both have this one, they have all. */
async function untilLastChange(site: Site, worker: ConnectWorker): Promise<void> {
  const sql = "INSERT INTO sessions VALUES (nextval('fresh_keys'), 0) RETURNING id";
  const id = (await site.postgres.psql("-c", sql)).trim();
  for (const topic of [TWIN, NAME].map((source) => topicOf(source, "sessions"))) {
    const hasIt = async () =>
      (await endOffsetsSum(site.admin, topic)) > 0 &&
      (await readRecords(site, topic)).some(({ key }) => key === id);
    await until(worker, `${topic} has the last change`, hasIt);
  }
}

function until(
  worker: ConnectWorker,
  what: string,
  condition: () => Promise<boolean>,
): Promise<void> {
  return eventually(what, () => worker.check(NAME).then(condition), WAIT_MS, 500);
}
