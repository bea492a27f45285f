/** One Apache Kafka broker on free ports, from the jars that Kafka's Java tools use. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "../support/free-port.ts";
import { LongRun, run } from "./programs.ts";

const CLUSTER_ID = "b3R0bGEtY29tcGF0LW1tMg";
const environment = { JAVA_TOOL_OPTIONS: "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC" };

/** Resolves when the process has been started, which is before it accepts connections. */
export async function startKafka(
  tool: readonly string[],
  directory: string,
): Promise<{ readonly address: string; readonly process: LongRun }> {
  const address = `127.0.0.1:${await freePort()}`;
  const controller = `127.0.0.1:${await freePort()}`;
  const file = join(directory, "kafka.properties");
  writeFileSync(
    file,
    `process.roles=broker,controller
node.id=1
controller.quorum.voters=1@${controller}
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://${address},CONTROLLER://${controller}
advertised.listeners=PLAINTEXT://${address}
log.dirs=${join(directory, "kafka-data")}
log.cleaner.enable=false
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
group.initial.rebalance.delay.ms=0
`,
  );
  const format = ["kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c", file];
  await run([...tool, ...format], { environment });
  const process = new LongRun([...tool, "kafka.Kafka", file], () => undefined, { environment });
  return { address, process };
}
