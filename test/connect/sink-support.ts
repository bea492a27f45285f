/** What the tests of both sinks need: topics with records, their dead letters, and DuckDB. */
import { DuckDBInstance } from "@duckdb/node-api";
import { onTestFinished } from "vitest";
import { headerText, Producer, type ProducerRecord } from "../../src/client/index.ts";
import { recordsOf, type World } from "./support.ts";

export type Sent = Omit<ProducerRecord, "topic">;

/** Creates the topic, and returns a function that sends to it. */
export async function newTopic(
  world: World,
  name: string,
  { partitions = 1, compact = false } = {},
) {
  const configs = {
    "cleanup.policy": compact ? "compact" : "delete",
    "max.message.bytes": 2 ** 23,
  };
  await world.admin.createTopics([{ name, partitions, configs }]);
  const producer = new Producer({ ...world.cluster.clientOptions, maxRequestSize: 2 ** 23 });
  onTestFinished(() => producer.close());
  return (records: readonly Sent[]) =>
    Promise.all(records.map((record) => producer.send({ ...record, topic: name })));
}

export function typed(types: Record<string, string>): Sent["headers"] {
  return [{ key: "ottla.types", value: JSON.stringify(types) }];
}

/** The offset and the reason of each. */
export async function deadLettersOf(world: World, name: string): Promise<[number, string][]> {
  return (await recordsOf(world, `connect.${name}.dead-letters`)).map((each) => [
    Number(headerText(each, "ottla.dlq.offset")),
    headerText(each, "ottla.dlq.error.message")!,
  ]);
}

export async function duck(query: string): Promise<Record<string, unknown>[]> {
  const instance = await DuckDBInstance.create(":memory:", {
    autoinstall_known_extensions: "false",
  });
  const connection = await instance.connect();
  try {
    return (await connection.runAndReadAll(query)).getRowObjectsJson();
  } finally {
    connection.closeSync();
    instance.closeSync();
  }
}
