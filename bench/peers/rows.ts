/** The names that `--only` takes, and the rows that start Ottla clusters of their own. */

import { type Build, startBuild } from "./clusters.ts";
import type { Side } from "./comparison.ts";
import { deviceBytesPerByte } from "./everyday.ts";
import { unusedHttpCost } from "./http-cost.ts";
import type { Journal } from "./journal.ts";
import { LOADS, type Load, type LoadName } from "./loads.ts";
import { newGroupsRow } from "./new-groups.ts";
import { oldData } from "./old-data.ts";
import { manyPartitions } from "./partitions.ts";
import { secureRow } from "./secure.ts";
import { partitionsCpu } from "./thousands.ts";
import type { WarmUpLimits } from "./warm-up.ts";

const HTTP_COST_PAIRS = 7;

interface Context extends WarmUpLimits {
  readonly journal: Journal;
  readonly side: Side;
  readonly build: Build;
  readonly scale: number;
  readonly round: number;
  readonly rounds: number;
  readonly seconds: number;
  readonly baseline?: string | undefined;
}

interface FreshRow {
  /** For the time estimate. */
  readonly seconds: number;
  run(context: Context): Promise<void>;
}

function partitionsRow(count: 300 | 3_000 | 10_000, seconds: number): FreshRow {
  return {
    seconds,
    run: ({ journal, side, build, scale, round }) =>
      manyPartitions(build, count, scale, (readings) => journal.add(side, round, readings)),
  };
}

export const FRESH_ROWS: Readonly<Record<string, FreshRow>> = {
  "device-bytes": {
    seconds: 30,
    async run({ journal, side, build, scale, round }) {
      journal.add(side, round, { deviceBytes: await deviceBytesPerByte(build, scale) });
    },
  },
  "partitions-300": partitionsRow(300, 10),
  "partitions-3000": partitionsRow(3_000, 40),
  "old-data": {
    seconds: 240,
    async run({ journal, side, round, ...rest }) {
      if (round === 1) await oldData(rest, (each, readings) => journal.add(side, each, readings));
    },
  },
  "partitions-cpu": {
    seconds: 300,
    async run({ journal, side, round, ...rest }) {
      if (round > 1) return;
      await partitionsCpu(rest, (each, readings) => journal.add(side, each, readings));
    },
  },
  "start-cluster": {
    seconds: 5,
    async run({ journal, side, build, round }) {
      // The first start loads the harness and fills the cache of compiled code.
      if (round === 1) await (await startBuild(build)).stop();
      const began = performance.now();
      const cluster = await startBuild(build);
      journal.add(side, round, { clusterStart: (performance.now() - began) / 1e3 });
      await cluster.stop();
    },
  },
  "http-unused": {
    seconds: 20,
    async run({ journal, side, build, scale }) {
      for (let pair = 1; pair <= Math.ceil(HTTP_COST_PAIRS * scale); pair++) {
        journal.add(side, pair, await unusedHttpCost(build, pair));
      }
    },
  },
  secure: {
    seconds: 900,
    async run({ side, round, ...rest }) {
      if (side === "ottla" && round === 1) await secureRow("secure", rest);
    },
  },
  "readers-tls": {
    seconds: 400,
    async run({ side, round, ...rest }) {
      if (side === "ottla" && round === 1) await secureRow("readers-tls", rest);
    },
  },
  "new-groups": {
    seconds: 145,
    async run({ journal, side, build, scale }) {
      if (side === "ottla") await newGroupsRow(build, scale, journal);
    },
  },
  "partitions-10000": partitionsRow(10_000, 60),
};

export const LOAD_NAMES = Object.keys(LOADS) as readonly LoadName[];
/** The rows of the paired mode. */
export const PAIRED_ROWS: readonly string[] = [...LOAD_NAMES, ...Object.keys(FRESH_ROWS)];

export function needsJava(names: readonly LoadName[]): boolean {
  return names.some((name) => (LOADS[name] as Load).needsJava === true);
}
