/** The ids of a machine's brokers. Every log directory has a copy, because a drive may fail. */
import { readFile } from "node:fs/promises";
import { dirname } from "node:path";
import { makeDurableDirectory } from "../../adapters/disk/durable-directory.ts";
import { replaceFile } from "../../adapters/disk/replace-file.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import { PROCESSES_FOLDER } from "./core/layout.ts";

export interface StoredBrokers {
  /** `--processes` of the latest start, which decides the ports. */
  readonly processes: number;
  /** The brokers that are members of the cluster. Empty if the first has always run alone. */
  readonly brokerIds: readonly BrokerId[];
}

function fileIn(directory: string): string {
  return `${directory}/${PROCESSES_FOLDER}/brokers.json`;
}

/** Rejects with DIRECTORY_DAMAGED. */
export async function readStoredBrokers(logDirs: readonly string[]): Promise<StoredBrokers> {
  const copies: StoredBrokers[] = [];
  for (const file of logDirs.map(fileIn)) {
    // The broker reports a directory that cannot be read.
    const text = await readFile(file, "utf8").catch(() => undefined);
    if (text !== undefined) copies.push(parse(file, text));
  }
  return {
    processes: Math.max(1, ...copies.map(({ processes }) => processes)),
    brokerIds: [...new Set(copies.flatMap(({ brokerIds }) => brokerIds))].sort((a, b) => a - b),
  };
}

/** Rejects only if no copy could be written. */
export async function storeBrokers(
  logDirs: readonly string[],
  stored: StoredBrokers,
): Promise<void> {
  const results = await Promise.allSettled(
    logDirs.map(fileIn).map(async (file) => {
      await makeDurableDirectory(dirname(file));
      await replaceFile(file, Buffer.from(`${JSON.stringify(stored)}\n`));
    }),
  );
  if (results.every((result) => result.status === "rejected")) throw results[0]?.reason;
}

function parse(file: string, text: string): StoredBrokers {
  try {
    const stored: StoredBrokers = JSON.parse(text);
    if ([stored.processes, ...stored.brokerIds].every(Number.isInteger)) return stored;
  } catch {
    // Reported below, like a wrong value.
  }
  const message = `${file} is malformed; delete this file, and start with the same --processes as before`;
  throw new OttlaError("DIRECTORY_DAMAGED", message, { field: "log.dirs" });
}
