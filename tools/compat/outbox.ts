/** Runs examples/outbox. The topic must hold one event for each committed order, in order. */
import { readFileSync } from "node:fs";
import { runWithKills } from "./exactly-once.ts";
import { examplePath, installJars } from "./jars.ts";
import { prepareWorker } from "./kafka-connect.ts";
import { findPostgres, startPostgres } from "./postgres.ts";
import { check, difference, type Suite, type SuiteContext } from "./suite.ts";

const EXAMPLE = "outbox";
const TOPIC = "order-events";

async function relayOrders(
  context: SuiteContext,
  jars: string,
  programs: string,
): Promise<readonly string[]> {
  await using postgres = await startPostgres(programs);
  await postgres.psql("-f", examplePath(EXAMPLE, "schema.sql"));
  await context.admin.createTopics([{ name: TOPIC, partitions: 1, replicationFactor: 3 }]);
  const worker = await prepareWorker(context, EXAMPLE, jars);
  const settings = JSON.parse(readFileSync(examplePath(EXAMPLE, "connector.json"), "utf8"));
  const connector = JSON.stringify({ ...settings, "database.port": `${postgres.port}` });

  // One psql at a time places the orders that have queued up, each after one that is rolled back.
  let queued: string[] = [];
  let placing: Promise<unknown> = Promise.resolve();
  function feed(index: number): Promise<unknown> {
    const statements = [
      "BEGIN; CALL place_order('rolled back', 0); ROLLBACK",
      `CALL place_order('alice', ${index})`,
    ];
    queued.push(...statements.flatMap((each) => ["-c", each]));
    placing = placing.then(() => {
      const words = queued;
      queued = [];
      return words.length === 0 ? "" : postgres.psql(...words);
    });
    return placing;
  }

  const { records } = await runWithKills(context, {
    command: worker.command,
    options: { directory: context.directory },
    output: TOPIC,
    outputsPerInput: 1,
    configure: () => worker.createConnector("outbox", connector),
    feed,
  });
  await placing;
  const orders = await postgres.psql(
    "-c",
    "SELECT customer, to_jsonb(orders) FROM orders ORDER BY id",
  );
  const events = records.map(({ key, value }) => `${key}|${value}`);
  return difference(TOPIC, events, orders.trimEnd().split("\n"));
}

export const outbox: Suite = {
  name: "Debezium outbox",
  onRequest: true,
  install: async (context) => {
    const programs = await findPostgres();
    const jars = await installJars(EXAMPLE, context.cacheDirectory);
    const name =
      "Debezium outbox: relays each committed order once while brokers and the worker are killed";
    return () => check(context, name, () => relayOrders(context, jars, programs));
  },
};
