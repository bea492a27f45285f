/** `ottla apply --check` of 5,000 topics against 500. Each size has its own cluster of one broker. */
import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { PACKAGE_ROOT } from "../../src/adapters/system/package-root.ts";
import { startCluster } from "../../src/testing/index.ts";
import type { Figure } from "../report.ts";

const COMMAND = join(PACKAGE_ROOT, "dist", "cli", "ottla.cjs");

export async function applyCheck(runs: number, scale: number): Promise<Figure[]> {
  const count = Math.ceil(500 * scale);
  const few = await checkMs(count, runs);
  const many = await checkMs(10 * count, runs);
  const ratios = many.map((ms, run) => ms / few[run]!);
  return [
    { name: `apply --check, ${count} topics`, unit: "ms", values: few },
    { name: `apply --check, ${10 * count} topics`, unit: "ms", values: many },
    { name: `apply --check, ${10 * count} / ${count} topics`, unit: "x", values: ratios },
  ];
}

/** Times the whole command, including its start. It fails if the command finds a difference. */
async function checkMs(count: number, runs: number): Promise<number[]> {
  await using cluster = await startCluster({ brokers: 1 });
  const file = join(cluster.directory, "topics.yaml");
  const entry = (n: number): string =>
    `  - name: topic-${n}\n    partitions: 1\n    configs: { retention.ms: 3d, segment.bytes: 64MiB }\n`;
  await writeFile(file, `topics:\n${Array.from({ length: count }, (_, n) => entry(n)).join("")}`);
  const words = [COMMAND, "apply", file, "-b", cluster.bootstrapServers.join()];
  const apply = async (...flags: string[]): Promise<number> => {
    const began = performance.now();
    await promisify(execFile)(process.execPath, [...words, ...flags], { maxBuffer: Infinity });
    return performance.now() - began;
  };
  await apply("--timeout-ms", "600000");
  // The first check warms up the broker's JIT.
  await apply("--check");
  const samples: number[] = [];
  for (let run = 0; run < runs; run++) samples.push(await apply("--check"));
  return samples;
}
