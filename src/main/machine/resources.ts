/** Checks that the machine has the memory and the ports for all of its brokers. */
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { bindError } from "../local-cluster.ts";
import { MEMORY_LEAST_BYTES, mebibytes, thisMachine } from "../preflight.ts";

const MIB = 1024 * 1024;
const SUPERVISOR_BYTES = 64 * MIB;
const HEAP_LEAST_BYTES = 256 * MIB;

/** Each broker's share of the memory. Throws NOT_ENOUGH_MEMORY. */
export function memoryShareBytes(
  count: number,
  memoryBytes: number = Math.min(thisMachine.memoryBytes, totalmem()),
): number {
  const fitCount = Math.floor((memoryBytes - SUPERVISOR_BYTES) / MEMORY_LEAST_BYTES);
  if (count <= fitCount) return memoryBytes / count;
  throw new OttlaError(
    "NOT_ENOUGH_MEMORY",
    `--processes is ${count}, which needs at least ${mebibytes(count * MEMORY_LEAST_BYTES + SUPERVISOR_BYTES)} of memory, but there are ${mebibytes(memoryBytes)}; add memory, or give at most --processes ${Math.max(1, fitCount)}`,
    { field: "--processes" },
  );
}

/**
 * Each broker sees the whole memory, and Node would let its heap take half of that. It gets half of
 * its share instead, unless the operator has set a limit.
 */
export function nodeArgumentsFor(
  shareBytes: number,
  { env, execArgv }: Pick<NodeJS.Process, "env" | "execArgv"> = process,
): readonly string[] {
  // A debugger's port cannot be shared.
  const given = execArgv.filter((flag) => !flag.startsWith("--inspect"));
  const heapBytes = Math.max(HEAP_LEAST_BYTES, shareBytes / 2);
  const isChosen = /max.(?:old.space|heap).size/.test([...given, env["NODE_OPTIONS"]].join());
  if (isChosen || heapBytes >= getHeapStatistics().heap_size_limit) return given;
  return [...given, `--max-old-space-size=${Math.floor(heapBytes / MIB)}`];
}

/** Rejects with PORT_IN_USE. The broker itself reports an address that is not this machine's. */
export async function refusePortsInUse(brokers: readonly BrokerConfig[]): Promise<void> {
  for (const { listeners, nodeId } of brokers) {
    for (const [index, { host, name, port }] of listeners.entries()) {
      if ((await bindError({ host, port })) !== "EADDRINUSE") continue;
      const ports = brokers.map((broker) => broker.listeners[index]?.port).join(", ");
      throw new OttlaError(
        "PORT_IN_USE",
        `listeners: ${host || "*"}:${port}, the port of broker ${nodeId}, is in use by another process; with --processes ${brokers.length}, ${name} needs the ports ${ports}`,
        { field: "listeners" },
      );
    }
  }
}
