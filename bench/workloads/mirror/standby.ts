/** A standby that follows cuts: their age, their cost to the primary, and the primary's return. */
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Admin, Producer } from "../../../src/client/index.ts";
import { type Cluster, startCluster } from "../../../src/testing/index.ts";
import { LongRun } from "../../../tools/compat/programs.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import { atExit, endOnSignals, outputOf, wait } from "../../peers/programs.ts";
import { type Figure, numberText, quantile } from "../../report.ts";

const AGE_MS = 45_000;
const SAMPLE_MS = 8_000;
/** In the order of the samples, so that a drift of the machine favours neither. */
const HAS_CUTS = [true, false, false, true, true, false, false, true];
const PRODUCERS_COUNT = 4;
const BULK_MEGABYTES = 2_000;
const KILO = randomBytes(1_000);

interface Copier {
  /** As of its last line. */
  copiedBytes: number;
  stop(): Promise<void>;
}

export async function standby(scale: number): Promise<Figure[]> {
  endOnSignals();
  await using primary = await startCluster({ brokers: 3 });
  await using second = await startCluster({ brokers: 3 });
  await using admin = new Admin({ bootstrapServers: primary.bootstrapServers });
  await admin.createTopics([
    { name: "live", partitions: 12 },
    { name: "bulk", partitions: 6, replicationFactor: 1, configs: { "min.insync.replicas": "1" } },
  ]);
  const agesMs = await cutAges(primary, second, AGE_MS * scale);
  const [withCuts, plain] = await transactionRates(primary, second, SAMPLE_MS * scale);
  const megabytes = Math.ceil(BULK_MEGABYTES * scale);
  const copiedBytes = await bringBack(primary, second, megabytes);
  return [
    {
      name: "standby: age of the newest cut at 1,000 records/s, p99",
      unit: "ms",
      values: [quantile(agesMs, 0.99)],
    },
    {
      name: "standby: transactions against a plain mirror",
      unit: "x",
      values: [withCuts / plain],
      note: `${numberText(withCuts)} against ${numberText(plain)} per second`,
    },
    {
      name: "standby: copied to bring back the primary, beyond the 1 MB written meanwhile",
      unit: "%",
      values: [(100 * (copiedBytes / 1e6 - 1)) / megabytes],
      note: `${copiedBytes} bytes in all, for ${megabytes} MB`,
    },
  ];
}

function mirrorCommand(to: Cluster, line: string, from?: Cluster): string[] {
  const source = from ? ["--source", from.kafkaBootstrapServers.join()] : [];
  return [
    process.execPath,
    "dist/cli/ottla.cjs",
    "mirror",
    ...line.split(" "),
    "-b",
    to.bootstrapServers.join(),
    ...source,
  ];
}

/** Resolves once it has caught up, and has a cut if it should. */
async function startCopier(from: Cluster, to: Cluster, options: string): Promise<Copier> {
  let isReady = false;
  const program = new LongRun(mirrorCommand(to, `run --output json ${options}`, from), (line) => {
    const { behindCount, copiedBytes = 0, counts } = JSON.parse(line);
    copier.copiedBytes = copiedBytes;
    isReady = behindCount === 0 && (counts.cut === 1 || !options.includes("--consistent"));
  });
  const cancel = atExit(() => void program.kill());
  const copier: Copier = { copiedBytes: 0, stop: () => program.kill().then(cancel) };
  await eventually("the copier follows", () => isReady, 600_000);
  return copier;
}

/** Sorted samples, one every 100 ms. */
async function cutAges(primary: Cluster, second: Cluster, durationMs: number): Promise<number[]> {
  const copier = await startCopier(primary, second, "--topics live --consistent");
  await using producer = new Producer({ bootstrapServers: primary.bootstrapServers });
  await using admin = new Admin({ bootstrapServers: second.bootstrapServers });
  const agesMs: number[] = [];
  const sends: Promise<unknown>[] = [];
  for (const startMs = performance.now(); sends.length < durationMs; await wait(100)) {
    while (sends.length < performance.now() - startMs)
      sends.push(producer.send({ topic: "live", key: `${sends.length}`, value: KILO }));
    agesMs.push((await admin.describeMirrors())[0]?.cutAgeMs ?? Infinity);
  }
  await Promise.all(sends);
  await copier.stop();
  return agesMs.sort((left, right) => left - right);
}

/** With and without cuts. Each transaction writes to two partitions. */
async function transactionRates(
  primary: Cluster,
  second: Cluster,
  sampleMs: number,
): Promise<[number, number]> {
  const { bootstrapServers } = primary;
  const producers = Array.from(
    { length: PRODUCERS_COUNT },
    (_, at) => new Producer({ bootstrapServers, transactionalId: `p${at}` }),
  );
  const rate = async (durationMs: number): Promise<number> => {
    let count = 0;
    const endMs = performance.now() + durationMs;
    const loops = producers.map(async (producer, at) => {
      for (; performance.now() < endMs; count++)
        await producer.transaction((tx) =>
          Promise.all(
            [at, at + PRODUCERS_COUNT].map((partition) =>
              tx.send({ topic: "live", partition, value: KILO }),
            ),
          ),
        );
    });
    await Promise.all(loops);
    return (1_000 * count) / durationMs;
  };
  await rate(3 * sampleMs);
  const rates: [number, number] = [0, 0];
  for (const hasCuts of HAS_CUTS) {
    const copier = await startCopier(
      primary,
      second,
      `--topics live${hasCuts ? " --consistent" : ""}`,
    );
    rates[hasCuts ? 0 : 1] += (2 * (await rate(sampleMs))) / HAS_CUTS.length;
    await copier.stop();
  }
  await Promise.all(producers.map((producer) => producer.close()));
  return rates;
}

/** The primary has 5 MB that the standby never got. Returns the bytes of the reversed copy. */
async function bringBack(primary: Cluster, second: Cluster, megabytes: number): Promise<number> {
  const run = (...command: Parameters<typeof mirrorCommand>) =>
    outputOf(mirrorCommand(...command), { timeoutMs: 120_000 });
  const saveTo = mkdtempSync(join(tmpdir(), "ottla-standby-"));
  await writeBulk(primary, megabytes);
  await (
    await startCopier(
      primary,
      second,
      "--topics bulk --consistent --replication-factor 1 --config min.insync.replicas=1",
    )
  ).stop();
  await writeBulk(primary, 5);
  await run(second, `failover --topics bulk --to cut --save-to ${saveTo}`);
  await writeBulk(second, 1);
  await run(primary, "demote --topics bulk");
  await run(primary, `rewind --topics bulk --save-to ${saveTo}`, second);
  rmSync(saveTo, { recursive: true });
  const reversed = await startCopier(second, primary, "--topics bulk --consistent");
  await reversed.stop();
  return reversed.copiedBytes;
}

async function writeBulk({ bootstrapServers }: Cluster, megabytes: number): Promise<void> {
  await using producer = new Producer({ bootstrapServers });
  const value = randomBytes(10_000);
  const records = Array.from({ length: 100 }, (_, at) => ({ partition: at % 6, value }));
  for (let left = megabytes; left > 0; left--) await producer.sendBatch("bulk", records);
}
