/** Runs a workload whose brokers and clients are on the hosts of `tools/network`. */
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { installPipPython } from "../../../tools/compat/confluent-kafka.ts";
import { CACHE_DIRECTORY } from "../../../tools/compat/programs.ts";
import { requireMachine, spawnIsolated } from "../../../tools/network/hosts/isolation.ts";
import { kloadProgram, launcherOf } from "../../peers/toolchain.ts";
import type { Figure } from "../../report.ts";

export interface Sizing {
  readonly runs: number;
  readonly scale: number;
}

const kafka = (): string => launcherOf("kafka");
const python = (): Promise<string> => installPipPython(CACHE_DIRECTORY);

/** What each workload must install first, because the hosts reach no package registry. */
const INSTALLS = {
  "network-sdk": [kloadProgram],
  "network-replication": [kloadProgram, kafka],
  "network-thin": [],
  "network-acks": [],
  "network-return": [],
  "network-vanish": [kafka, python],
  "network-vanish-kafka": [kafka, python],
} as const;

export type NetworkWorkload = keyof typeof INSTALLS;
export const NETWORK_WORKLOADS = Object.keys(INSTALLS) as readonly NetworkWorkload[];

export async function acrossHosts(name: NetworkWorkload, sizing: Sizing): Promise<Figure[]> {
  requireMachine();
  for (const install of INSTALLS[name]) await install();
  const directory = mkdtempSync(join(tmpdir(), "ottla-bench-"));
  const script = fileURLToPath(new URL("isolated.js", import.meta.url));
  const [code] = await once(
    spawnIsolated([script, name, directory, JSON.stringify(sizing)]),
    "exit",
  );
  if (code !== 0) throw new Error(`${name} failed. The brokers' data and logs are in ${directory}`);
  const figures: Figure[] = JSON.parse(readFileSync(join(directory, "figures.json"), "utf8"));
  rmSync(directory, { recursive: true });
  return figures;
}
