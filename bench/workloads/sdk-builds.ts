/** This build's SDK on its own brokers, against another build's SDK on that build's brokers. */
import { resolve } from "node:path";
import { ClientProcess } from "../clients/client-process.ts";
import type { Result } from "../clients/worker.ts";
import { inTurn } from "../in-turn.ts";
import { startBuild, THIS_BUILD } from "../peers/clusters.ts";
import { type Figure, merged } from "../report.ts";

const VALUE_BYTES = 1_024;
const BACKLOG = { valueBytes: VALUE_BYTES, records: 200_000 } as const;
const WRITE = {
  valueBytes: VALUE_BYTES,
  records: Number.MAX_SAFE_INTEGER,
  durationMs: 2_000,
} as const;

interface Loads extends AsyncDisposable {
  readonly writing: () => Promise<number>;
  readonly reading: () => Promise<number>;
}

export async function sdkBuilds(runs: number, baseline: string | undefined): Promise<Figure[]> {
  if (baseline === undefined) throw new Error("sdk-builds needs --baseline, a built copy of Ottla");
  await using ours = await warmedUp(THIS_BUILD.directory);
  await using theirs = await warmedUp(baseline);
  const figures: Figure[] = [];
  for (const load of ["writing", "reading"] as const) {
    for (let run = 0; run < runs; run++) {
      figures.push(
        ...(await inTurn(
          `SDK ${load}`,
          run,
          ["this build", ours[load]],
          ["baseline", theirs[load]],
        )),
      );
    }
  }
  return merged(figures);
}

async function warmedUp(directory: string): Promise<Loads> {
  const cluster = await startBuild({
    directory,
    properties: { "group.initial.rebalance.delay.ms": "0" },
  });
  const client = await ClientProcess.start(cluster, {
    driver: "sdk",
    directory: resolve(directory),
  });
  const { topic, records } = await client.produce(BACKLOG);
  const megabytesOf = ({ recordsPerSecond }: Result): number =>
    (recordsPerSecond * VALUE_BYTES) / 1e6;
  const reading = () => client.consume(topic, { ...BACKLOG, records }).then(megabytesOf);
  await reading();
  return {
    writing: () => client.produce(WRITE).then(megabytesOf),
    reading,
    async [Symbol.asyncDispose]() {
      client[Symbol.dispose]();
      await cluster.stop();
    },
  };
}
