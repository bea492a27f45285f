/** A worker thread that reports how long small writes take, apart from the load's busy event loop. */
import { setTimeout as sleep } from "node:timers/promises";
import { parentPort, workerData } from "node:worker_threads";
import { connectionTo } from "../../peers/kafka-requests.ts";
import { write } from "./clients.ts";

const PAUSE_MS = 50;

const { address, frame } = workerData as { readonly address: string; readonly frame: Uint8Array };
const client = connectionTo(address);
for (;;) {
  const startedMs = performance.now();
  while (!(await write(client, frame))) await sleep(PAUSE_MS);
  parentPort?.postMessage(performance.now() - startedMs);
  await sleep(PAUSE_MS);
}
