/** What a piece of work costs: processor time, and the bytes that brokers send for it. */
import { readFileSync } from "node:fs";
import type { Cluster } from "../../src/testing/index.ts";
import { processSeconds } from "../workloads/processor.ts";

/** Microseconds of `seconds` for each unit. `work` returns its number of units. */
export async function microsPerUnit(
  seconds: () => number,
  work: () => Promise<number>,
): Promise<number> {
  const before = seconds();
  const units = await work();
  return ((seconds() - before) * 1e6) / units;
}

/** Processor time of all brokers so far, with their worker processes. */
export function clusterSeconds(cluster: Cluster): number {
  return sum(cluster.brokerIds.map((id) => familySeconds(cluster.pidOf(id) as number)));
}

function familySeconds(pid: number): number {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").match(/\d+/g) ?? [];
  return processSeconds(pid) + sum(children.map((child) => familySeconds(Number(child))));
}

/** The bytes of records that all brokers have sent to readers of the topic. */
export async function bytesOut(cluster: Cluster, topic: string): Promise<number> {
  const series = `kafka_server_brokertopicmetrics_bytesout_total{topic="${topic}"} `;
  const pages = await Promise.all(
    cluster.brokerIds.map(async (id) => (await fetch(`${cluster.httpUrlOf(id)}/metrics`)).text()),
  );
  const lines = pages.flatMap((page) => page.split("\n")).filter((line) => line.startsWith(series));
  return sum(lines.map((line) => Number(line.slice(series.length))));
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
