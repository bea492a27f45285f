/** Runs examples/kafka-connect. The topic must hold each line of the file once, in order. */

import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "../support/eventually.ts";
import { freePort } from "../support/free-port.ts";
import { runWithKills } from "./exactly-once.ts";
import { examplePath, installJars, JAVA } from "./jars.ts";
import { check, difference, type Suite, type SuiteContext } from "./suite.ts";

const EXAMPLE = "kafka-connect";
const WORKER = "org.apache.kafka.connect.cli.ConnectDistributed";

const lineOf = (index: number): string => `line ${index}`;

/** Retries, because a worker refuses requests until it has started and joined its group. */
async function createConnector(url: string, name: string, body: string): Promise<void> {
  const request = {
    method: "PUT",
    headers: { "content-type": "application/json" },
    body,
  };
  let answer = "";
  await eventually("the worker accepts the connector", async () => {
    try {
      const response = await fetch(`${url}/connectors/${name}/config`, request);
      answer = await response.text();
      if (response.ok) return true;
    } catch (thrown) {
      answer = String(thrown);
    }
    await sleep(250);
    return false;
  }).catch((thrown: unknown) => {
    throw new Error(`${thrown}; its last answer: ${answer}`);
  });
}

export interface Worker {
  /** To be run in the context's directory. */
  readonly command: readonly string[];
  createConnector(name: string, settingsJson: string): Promise<void>;
}

/** Writes an example's worker.properties with this cluster's addresses and a free port. */
export async function prepareWorker(
  { directory, kafkaServers }: SuiteContext,
  example: string,
  jars: string,
): Promise<Worker> {
  const url = `http://127.0.0.1:${await freePort()}`;
  const settings = readFileSync(examplePath(example, "worker.properties"), "utf8");
  // In a properties file, the last value of a name wins.
  const addresses = `bootstrap.servers=${kafkaServers}\nlisteners=${url}\n`;
  writeFileSync(join(directory, "worker.properties"), settings + addresses);
  return {
    command: [...JAVA, "-cp", jars, WORKER, "worker.properties"],
    createConnector: (name, settingsJson) => createConnector(url, name, settingsJson),
  };
}

async function copyFile(context: SuiteContext, jars: string): Promise<readonly string[]> {
  const { admin, directory } = context;
  const worker = await prepareWorker(context, EXAMPLE, jars);
  const connector = readFileSync(examplePath(EXAMPLE, "file-source.json"), "utf8");
  await admin.createTopics([{ name: "file-lines", partitions: 1, replicationFactor: 3 }]);
  const { inputs, records } = await runWithKills(context, {
    command: worker.command,
    options: { directory },
    output: "file-lines",
    outputsPerInput: 1,
    configure: () => worker.createConnector("file-source", connector),
    feed: async (index) => appendFileSync(join(directory, "input.txt"), `${lineOf(index)}\n`),
  });
  return difference(
    "file-lines",
    records.map(({ value }) => String(value)),
    Array.from({ length: inputs }, (_, index) => lineOf(index)),
  );
}

export const kafkaConnect: Suite = {
  name: "Kafka Connect",
  install: async (context) => {
    const jars = await installJars(EXAMPLE, context.cacheDirectory);
    const name =
      "Kafka Connect: copies a file exactly once while brokers and the worker are killed";
    return () => check(context, name, () => copyFile(context, jars));
  },
};
