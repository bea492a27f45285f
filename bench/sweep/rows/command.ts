/** `ottla produce` and `ottla consume` against kcat, and a new process's first record against kafkajs. */
import { appendFileSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PACKAGE_ROOT } from "../../../src/adapters/system/package-root.ts";
import { Admin, Consumer } from "../../../src/client/index.ts";
import { type Cluster, startCluster } from "../../../src/testing/index.ts";
import { run } from "../../../tools/compat/programs.ts";
import type { Figure } from "../../report.ts";
import { generatorSeconds, ownSeconds } from "../../workloads/processor.ts";
import { compare } from "../compare.ts";
import { microsPerUnit } from "../costs.ts";
import { orderOf, writeBacklog } from "../orders.ts";
import type { Rows, Sweep } from "../sweep.ts";

const PARTITIONS = 6;
const STARTS_COUNT = 5;
const COMMAND = `"${process.execPath}" dist/cli/ottla.cjs`;
const CPU = { unit: "µs of CPU per record", target: "at most 1.5x" } as const;

const json = (index: number, itemsCount?: number) => JSON.stringify(orderOf(index, itemsCount));
const csv = (index: number) => `${orderOf(index).customer},${index},paid,${index % 1_000}.50`;
const dumped = (offset: number) =>
  JSON.stringify({ partition: 0, offset, key: orderOf(offset).customer, value: json(offset) });

const FILES = [
  { name: "JSON lines of 230 bytes", count: 1_000_000, line: json },
  { name: "JSON lines of 10 KB", count: 20_000, line: (index: number) => json(index, 200) },
  { name: "keyed CSV lines of 35 bytes", count: 1_000_000, line: csv, ours: "-K ,", kcat: "-K ," },
  // kcat cannot read a dump, so it writes each line as a value.
  { name: "a dump, with --input json", count: 300_000, line: dumped, ours: "--input json" },
];
const BACKLOGS = [
  { topic: "short", name: "230 bytes", count: 1_000_000 },
  { topic: "long", name: "10 KB", count: 20_000, itemsCount: 200, perSend: 50 },
];
const OUTPUTS = [
  { name: "values", ours: "", kcat: "" },
  { name: "JSON", ours: "--output json", kcat: "-J" },
];

export const ROWS: Rows = {
  "command-produce": commandProduce,
  "command-consume": commandConsume,
  "first-record": firstRecord,
};

async function commandProduce({ runs, scale }: Sweep): Promise<Figure[]> {
  await using cluster = await startCluster({ brokers: 1 });
  await using admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
  using folder = mkdtempDisposableSync(join(tmpdir(), "ottla-sweep-"));
  const figures: Figure[] = [];
  for (const [index, shape] of FILES.entries()) {
    const count = Math.ceil(shape.count * scale);
    const file = join(folder.path, String(index));
    for (let from = 0; from < count; from += 1_000) {
      const length = Math.min(1_000, count - from);
      appendFileSync(
        file,
        Array.from({ length }, (_, at) => `${shape.line(from + at)}\n`).join(""),
      );
    }
    const writing = (command: (topic: string) => string) => async (): Promise<number> => {
      const topic = crypto.randomUUID();
      await admin.createTopics([{ name: topic, partitions: PARTITIONS }]);
      const micros = await commandMicros(cluster, command(topic), count);
      check(await recordsIn(cluster, topic), count);
      await admin.deleteTopics([topic]);
      return micros;
    };
    const { kcat = "", name, ours = "" } = shape;
    figures.push(
      ...(await compare({
        ...CPU,
        title: `produce ${name}`,
        runs,
        ours: ["ottla", writing((topic) => `${COMMAND} produce ${topic} ${ours} "${file}"`)],
        theirs: ["kcat", writing((topic) => `${kcatOf(cluster, topic)} -P ${kcat} < "${file}"`)],
      })),
    );
  }
  return figures;
}

async function commandConsume({ runs, scale }: Sweep): Promise<Figure[]> {
  await using cluster = await startCluster({ brokers: 1 });
  using folder = mkdtempDisposableSync(join(tmpdir(), "ottla-sweep-"));
  const file = join(folder.path, "output");
  const figures: Figure[] = [];
  for (const backlog of BACKLOGS) {
    const { topic } = backlog;
    const count = Math.ceil(backlog.count * scale);
    await writeBacklog(cluster, { ...backlog, partitions: PARTITIONS, count });
    const reading = (command: string) => async (): Promise<number> => {
      const micros = await commandMicros(cluster, `${command} > "${file}"`, count);
      check(Number.parseInt((await run(["wc", "-l", file])).stdout, 10), count);
      return micros;
    };
    for (const { kcat, name, ours } of OUTPUTS) {
      figures.push(
        ...(await compare({
          ...CPU,
          title: `consume ${backlog.name} as ${name}`,
          runs,
          ours: ["ottla", reading(`${COMMAND} consume ${topic} --from beginning -e ${ours}`)],
          theirs: ["kcat", reading(`${kcatOf(cluster, topic)} -C -q -e ${kcat}`)],
        })),
      );
    }
  }
  return figures;
}

/** `@ottla/client` has the same files as `ottla`, so one package stands for both. */
async function firstRecord({ runs, scale }: Sweep): Promise<Figure[]> {
  const startsCount = Math.ceil(STARTS_COUNT * scale);
  const figures: Figure[] = [];
  for (const brokers of [1, 3]) {
    await using cluster = await startCluster({ brokers });
    await using admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
    await admin.createTopics([{ name: "first", partitions: PARTITIONS }]);
    const sends = {
      ottla: `new library.Producer({ bootstrapServers: ${JSON.stringify(cluster.bootstrapServers)} })
        .send({ topic: "first", value: "x" })`,
      kafkajs: `const brokers = ${JSON.stringify(cluster.kafkaBootstrapServers)};
        const producer = new library.Kafka({ brokers, logLevel: 0 }).producer();
        producer.connect().then(() => producer.send({ topic: "first", messages: [{ value: "x" }] }))`,
    };
    let sentCount = 0;
    for (const loader of ["import", "require"]) {
      const starting = (name: keyof typeof sends) => async (): Promise<number> => {
        const [type, load] =
          loader === "import"
            ? ["module", `import * as library from "${name}"`]
            : ["commonjs", `const library = require("${name}")`];
        // `performance.now()` counts from the start of the process.
        const program = `${load}; ${sends[name]}.then(() => { console.log(performance.now()); process.exit() })`;
        const command = [process.execPath, `--input-type=${type}`, "--eval", program];
        let totalMs = 0;
        for (let start = 0; start < startsCount; start++, sentCount++) {
          totalMs += Number((await run(command, { directory: PACKAGE_ROOT })).stdout);
        }
        return totalMs / startsCount;
      };
      figures.push(
        ...(await compare({
          title: `first record by ${loader}, cluster of ${brokers}`,
          unit: "ms",
          target: "at most 1x",
          runs,
          ours: ["SDK", starting("ottla")],
          theirs: ["kafkajs", starting("kafkajs")],
        })),
      );
    }
    check(await recordsIn(cluster, "first"), sentCount);
  }
  return figures;
}

function kcatOf({ kafkaBootstrapServers }: Cluster, topic: string): string {
  return `kcat -b ${kafkaBootstrapServers.join()} -t ${topic} -X fetch.wait.max.ms=50 -X queued.min.messages=1000000`;
}

/** Includes the command's start. */
function commandMicros(cluster: Cluster, command: string, count: number): Promise<number> {
  const environment = { OTTLA_BOOTSTRAP_SERVERS: cluster.bootstrapServers.join() };
  const childrenSeconds = (): number => generatorSeconds() - ownSeconds();
  return microsPerUnit(childrenSeconds, async () => {
    await run(["sh", "-c", command], { directory: PACKAGE_ROOT, environment });
    return count;
  });
}

async function recordsIn({ bootstrapServers }: Cluster, topic: string): Promise<number> {
  await using consumer = new Consumer({ bootstrapServers });
  const partitions = Array.from({ length: PARTITIONS }, (_, partition) => ({ topic, partition }));
  return (await consumer.endOffsets(partitions)).reduce((total, { offset }) => total + offset, 0);
}

function check(count: number, expected: number): void {
  if (count !== expected) throw new Error(`found ${count} records; expected ${expected}`);
}
