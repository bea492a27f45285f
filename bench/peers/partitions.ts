/** Many partitions on a fresh Ottla cluster: rounds of writes, memory, and a restart. */
import { join } from "node:path";
import { partitionOfKey } from "../../src/core/base/murmur2.ts";
import { type Build, startBuild } from "./clusters.ts";
import type { Readings } from "./comparison.ts";
import { createTopic } from "./kafka-requests.ts";
import { numberOf } from "./kload.ts";
import { outputOf, residentMegabytes, settle } from "./programs.ts";

const TOPIC = "many";
const RECORDS_PER_PARTITION = 10;
const WRITE_TIMEOUT_MS = 300_000;

/** Calls `report` after each step, since a large count takes long. */
export async function manyPartitions(
  build: Build,
  count: 300 | 3_000 | 10_000,
  scale: number,
  report: (readings: Readings) => void,
): Promise<void> {
  const partitions = Math.ceil(count * scale);
  const cluster = await startBuild(build);
  try {
    await createTopic(cluster.kafkaBootstrapServers, TOPIC, { partitions });
    const input = linesFor(partitions);
    const command = [
      process.execPath,
      join(build.directory, "dist/cli/ottla.cjs"),
      ...["produce", TOPIC, "--key-separator", ":", "--timeout-ms", String(WRITE_TIMEOUT_MS)],
      ...["--bootstrap-server", cluster.bootstrapServers.join()],
    ];
    // The command fails unless every record is acknowledged.
    const write = async () =>
      numberOf(await outputOf(command, { timeoutMs: WRITE_TIMEOUT_MS, input }), "seconds");
    await settle();
    report({ [`first${count}`]: await write() });
    report({ [`round${count}`]: await write() });
    const pids = cluster.brokerIds.map((id) => cluster.pidOf(id) as number);
    report({ [`memory${count}`]: residentMegabytes(pids, "VmHWM") });
    if (count === 10_000) return;
    await Promise.all(cluster.brokerIds.map((id) => cluster.stopBroker(id)));
    const began = performance.now();
    await Promise.all(cluster.brokerIds.map((id) => cluster.startBroker(id)));
    report({ [`restart${count}`]: (performance.now() - began) / 1e3 });
    report({ [`after${count}`]: await write() });
  } finally {
    await cluster.stop({ graceful: build.nodeArguments !== undefined });
  }
}

/** `key:value` lines with exactly ten records for every partition. */
export function linesFor(partitions: number): string {
  const keys = new Map<number, string>();
  for (let index = 0; keys.size < partitions; index++) {
    keys.set(partitionOfKey(`key-${index}`, partitions), `key-${index}`);
  }
  const value = "x".repeat(100);
  return [...keys.values()]
    .map((key) => `${key}:${value}\n`)
    .join("")
    .repeat(RECORDS_PER_PARTITION);
}
