/** Runs a count in `@kafkats/flow`, a stream processing library for any Kafka. */
import { join } from "node:path";
import { Producer } from "../../src/client/index.ts";
import { runWithKills, wrongCounts } from "./exactly-once.ts";
import { PROGRAMS } from "./program-client.ts";
import { installPackages } from "./programs.ts";
import { check, type Suite, type SuiteContext } from "./suite.ts";

const VERSION = "0.12.0";

const keyOf = (index: number): string => `key${index % 11}`;

async function countKeys(context: SuiteContext, installed: string): Promise<readonly string[]> {
  const { admin, bootstrapServers, directory, kafkaServers } = context;
  await admin.createTopics(
    ["flow-events", "flow-counts"].map((name) => ({ name, partitions: 3, replicationFactor: 3 })),
  );
  await using producer = new Producer({ bootstrapServers });
  const { inputs, records } = await runWithKills(context, {
    command: [process.execPath, join(PROGRAMS, "kafkats-flow.mjs"), installed, kafkaServers],
    options: { directory },
    output: "flow-counts",
    outputsPerInput: 1,
    // Its producer keeps retrying on a dead transaction coordinator, and then the application stops.
    sparesBrokers: true,
    feed: (index) => producer.send({ topic: "flow-events", key: keyOf(index), value: "event" }),
  });
  return wrongCounts(
    records,
    Array.from({ length: inputs }, (_, index) => keyOf(index)),
  );
}

export const kafkatsFlow: Suite = {
  name: "@kafkats/flow",
  onRequest: true,
  install: async (context) => {
    const installed = join(context.cacheDirectory, `kafkats-flow-${VERSION}`);
    await installPackages(installed, [`@kafkats/flow@${VERSION}`]);
    const name = "@kafkats/flow: counts exactly once while the application is killed";
    return () => check(context, name, () => countKeys(context, installed));
  },
};
