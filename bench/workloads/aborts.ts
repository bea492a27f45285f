/** What aborted transactions cost a log: 500,000 of them against 50,000. */
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { NODE_FLAGS } from "../../src/main/node-flags.ts";
import { type Figure, numberText } from "../report.ts";

const PROCESS = fileURLToPath(new URL("aborts-process.js", import.meta.url));

export type AbortsRun = { readonly name: string; readonly unit: string; readonly value: number }[];

async function measure(count: number): Promise<AbortsRun> {
  const args = [...NODE_FLAGS, "--expose-gc", PROCESS, String(count)];
  return JSON.parse((await promisify(execFile)(process.execPath, args)).stdout);
}

export async function aborts(): Promise<Figure[]> {
  const few = await measure(50_000);
  const many = await measure(500_000);
  return many.map(({ name, unit, value }, at) => {
    const base = few[at]?.value as number;
    return {
      name: `${name}, 500,000 aborts against 50,000`,
      unit: "x",
      values: [value / base],
      note: `${numberText(value)} and ${numberText(base)} ${unit}`,
    };
  });
}
