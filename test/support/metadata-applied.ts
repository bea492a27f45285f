/**
 * A change returns once the controller has committed it, and the other brokers apply it a moment
 * later. A test that relies on the change at any broker must wait for them.
 */
import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { text } from "node:stream/consumers";
import type { Cluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";

const APPLIED = /^kafka_server_broker_metadata_metrics_last_applied_record_offset (\S+)$/m;

/** Waits until every running node has applied the metadata that any of them had at this call. */
export async function metadataApplied(cluster: Cluster): Promise<void> {
  const ids = [...cluster.brokerIds, ...cluster.controllerIds].filter((id) =>
    cluster.isRunning(id),
  );
  const indexes = () => Promise.all(ids.map((id) => appliedIndex(cluster, id)));
  const newest = Math.max(...(await indexes()));
  await eventually(`every node has applied metadata index ${newest}`, async () =>
    (await indexes()).every((index) => index >= newest),
  );
}

async function appliedIndex(cluster: Cluster, id: number): Promise<number> {
  const index = APPLIED.exec(await metricsOf(cluster, id))?.[1];
  if (index === undefined) throw new Error(`node ${id} exports no applied metadata index`);
  return Number(index);
}

async function metricsOf(cluster: Cluster, id: number): Promise<string> {
  const url = `${cluster.httpUrlOf(id)}/metrics`;
  if (!url.startsWith("https:")) return await (await fetch(url)).text();
  const { auth, caFile } = cluster.security;
  const options = { ca: readFileSync(caFile), auth: `${auth.username}:${auth.password}` };
  const response = new Promise<IncomingMessage>((resolve, reject) => {
    get(url, options, resolve).on("error", reject);
  });
  return await text(await response);
}
