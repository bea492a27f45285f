/** The cost of each kind of step: beside Kafka Streams, with a long grace, at a trickle, and in a scan. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Figure } from "../../report.ts";
import { LIBRARIES, type Mode, rateOf, ratio, Stage } from "./stage.ts";

interface Step {
  readonly name: string;
  readonly mode: Mode;
  /** Of "input". Kafka Streams needs about half a minute to reach its full rate. */
  readonly records: number;
  readonly graceMs: (records: number) => number;
}

const KEYS = 10_000;
/** Kafka's default for exactly-once. */
const COMMIT_INTERVAL_MS = 100;
const STEPS: readonly Step[] = [
  { name: "count", mode: "totals", records: 9_000_000, graceMs: () => 0 },
  // Kafka Streams does not order the records after a repartition topic, so any of them can come last.
  { name: "window after keyBy", mode: "keyBy", records: 3_000_000, graceMs: (records) => records },
  { name: "table join", mode: "table", records: 6_000_000, graceMs: () => 0 },
  { name: "stream join", mode: "join", records: 1_000_000, graceMs: () => 60_000 },
];
const GRACE = { records: 400_000, keys: 10, longMs: 60_000, shortMs: 1_000 } as const;
const TRICKLE = { partitions: 48, perSecond: 21, warmSeconds: 40, seconds: 20 } as const;
const SCAN_ROWS = 300_000;

/** The first two thirds of each backlog warm the application, and the rest is timed. */
export async function streamsSteps(scale: number): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const { graceMs, mode, name, records } of STEPS) {
    await using stage = await Stage.open();
    const count = Math.ceil(records * scale);
    if (mode === "table") await stage.send(KEYS, (index) => index, "other");
    if (mode === "join") await stage.send(count, (index) => index % KEYS, "other");
    await stage.send(count, (index) => index % KEYS);
    const rates: number[] = [];
    for (const library of LIBRARIES) {
      const options = { graceMs: graceMs(count), commitIntervalMs: COMMIT_INTERVAL_MS };
      stage.start(await stage.command(library, mode, options));
      // A record has a second offset in the repartition topic, or a partner in "other".
      const offsets = mode === "keyBy" || mode === "join" ? 2 : 1;
      const warm = await stage.committed(library, (offsets * count * 2) / 3);
      const end = await (mode === "keyBy" ? stage.drained(library) : stage.committed(library));
      rates.push(rateOf(warm, end) / offsets);
      await stage.kill();
      const counted = await stage.counted(library, mode);
      if (counted !== count) throw new Error(`${name}: ${library} counted ${counted} of ${count}`);
    }
    figures.push(ratio(`${name}, against Kafka Streams`, rates, "records/s"));
  }
  return figures;
}

/** Few keys, so that each has many records within the grace. The second half is timed. */
export async function streamsGrace(scale: number): Promise<Figure[]> {
  await using stage = await Stage.open(1);
  const count = Math.ceil(GRACE.records * scale);
  for (const topic of ["other", "input"] as const)
    await stage.send(count, (index) => index % GRACE.keys, topic);
  const micros: number[] = [];
  for (const graceMs of [GRACE.longMs, GRACE.shortMs]) {
    const name = `grace-${graceMs}`;
    stage.start(await stage.command("ottla", "join", { name, graceMs }));
    const warm = await stage.committed(name, count);
    const end = await stage.committed(name);
    micros.push((1_000 * (end.cpuMs - warm.cpuMs)) / (end.count - warm.count));
    await stage.kill();
  }
  return [ratio("a join's CPU per record with a grace of 60 s, against 1 s", micros, "µs")];
}

/** A keyBy and a window over partitions that are mostly quiet. */
export async function streamsTrickle(): Promise<Figure[]> {
  const { partitions, perSecond, seconds, warmSeconds } = TRICKLE;
  await using stage = await Stage.open(1, partitions);
  stage.start(await stage.command("ottla", "keyBy", { graceMs: 5_000 }));
  const trickle = async (forSeconds: number): Promise<void> => {
    const startMs = performance.now();
    for (let sent = 0; sent < forSeconds * perSecond; sent++) {
      await sleep(Math.max(0, startMs + (1_000 * sent) / perSecond - performance.now()));
      await stage.sendNow();
    }
  };
  await trickle(warmSeconds);
  const before = [stage.cpuMs(), stage.brokerCpuMs()];
  await trickle(seconds);
  const [application = 0, broker = 0] = [stage.cpuMs(), stage.brokerCpuMs()].map(
    (cpuMs, at) => (cpuMs - before[at]!) / (10 * seconds),
  );
  await stage.committed("ottla", undefined, "input");
  return [
    {
      name: `application and broker at ${perSecond} records/s on ${partitions} partitions`,
      unit: "% of a core",
      values: [application + broker],
      note: `${application.toFixed(1)} and ${broker.toFixed(1)}`,
    },
  ];
}

/** A new process opens the state of an earlier one, and reads all rows. */
export async function streamsScan(scale: number): Promise<Figure[]> {
  await using stage = await Stage.open(1);
  const rows = Math.ceil(SCAN_ROWS * scale);
  const command = await stage.command("ottla", "totals");
  const memory: number[] = [];
  let rate = 0;
  for (const [added, total] of [
    [rows, rows],
    [9 * rows, 10 * rows],
  ] as const) {
    await stage.send(added, (index) => index);
    stage.start(command);
    await stage.committed("ottla");
    await stage.kill();
    const startMs = performance.now();
    const scanned = await stage.firstLine(command.with(command.indexOf("totals"), "scan"));
    if (Number(scanned) !== total) throw new Error(`scanned ${scanned} of ${total} rows`);
    rate = (1_000 * total) / (performance.now() - startMs);
    memory.unshift(stage.peakMemory());
    await stage.kill();
  }
  return [
    ratio(`memory while scanning ${10 * rows} rows, against ${rows}`, memory, "MB"),
    { name: "scan, with the process's start", unit: "rows/s", values: [rate] },
  ];
}
