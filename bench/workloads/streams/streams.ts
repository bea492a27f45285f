/** `ottla/streams` beside Kafka Streams: one instance each, exactly once, on the same brokers. */
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { Consumer } from "../../../src/client/index.ts";
import { type Figure, numberText } from "../../report.ts";
import { LIBRARIES, type Library, type Progress, partitionsOf, Stage } from "./stage.ts";

const WINDOWED_RECORDS = 1_800_000;
const TIMED_TURNS = 10;
/** Far below the timeouts of the application that is frozen meanwhile. */
const TURN_MS = 1_500;
const KEY_BY_RECORDS = 900_000;
const BACKLOG_RECORDS = 200_000;
const WINDOWED_KEYS = 10_000;
const KEYS = 1_000_000;
const RESTART_MS = 300_000;

/** The first two thirds of a backlog warm the application, and the rest is timed. */
export async function streamsRate(scale: number): Promise<Figure[]> {
  await using stage = await Stage.open();
  const count = Math.ceil(WINDOWED_RECORDS * scale);
  await stage.send(count, (index) => index % WINDOWED_KEYS);
  const rates: number[] = [];
  const memory: number[] = [];
  for (const library of LIBRARIES) {
    stage.start(await stage.command(library, "windows"));
    const warm = await stage.committed(library, (count * 2) / 3);
    const end = await stage.committed(library);
    rates.push(rateOf(warm, end));
    memory.push(stage.peakMemory());
    await stage.kill();
  }
  return [
    ratio("windowed count, against Kafka Streams", rates, "records/s"),
    ratio("memory of the windowed count, against Kafka Streams", memory, "MB"),
  ];
}

/** The builds take turns on one backlog, each frozen while the other runs. Their first turns are not timed. */
export async function streamsAgainst(baseline: string, scale: number): Promise<Figure[]> {
  const root = resolve(baseline);
  if (!existsSync(join(root, "dist/streams/index.js"))) {
    throw new Error(`--baseline is ${baseline}; it must be a built copy of Ottla 0.3.0 or later`);
  }
  await using stage = await Stage.open();
  const count = Math.ceil(WINDOWED_RECORDS * scale);
  await stage.send(count, (index) => index % WINDOWED_KEYS);
  const rates: Record<"ours" | "baseline", number[]> = { ours: [], baseline: [] };
  const turnsOf = async function* (name: string, build = {}): AsyncGenerator<number, undefined> {
    const pid = stage.start(await stage.command("ottla", "windows", { name, ...build }));
    for (let last: Progress = { count: 0, atMs: 0 }; ; ) {
      // The transaction that was frozen does not count.
      const first = await stage.committed(name, last.count + 1);
      for (last = first; last.count < count && last.atMs < first.atMs + TURN_MS; )
        last = await stage.committed(name, last.count + 1);
      if (last.count >= count) return;
      process.kill(pid, "SIGSTOP");
      yield rateOf(first, last);
      process.kill(pid, "SIGCONT");
    }
  };
  const [ours, theirs] = [turnsOf("ours"), turnsOf("baseline", { root })];
  for (let turn = 0; turn <= TIMED_TURNS; turn++) {
    const [one, other] = [await ours.next(), await theirs.next()];
    if (one.done || other.done) break;
    if (turn === 0) continue;
    rates.ours.push(one.value);
    rates.baseline.push(other.value);
  }
  if (rates.ours.length === 0)
    throw new Error(`--scale is ${scale}, which is too little input for a timed turn`);
  const values = rates.ours.map((rate, pair) => rate / rates.baseline[pair]!);
  return [
    { name: "windowed count, against the baseline", unit: "x", values },
    { name: "windowed count", unit: "records/s", values: rates.ours },
    { name: "windowed count of the baseline", unit: "records/s", values: rates.baseline },
  ];
}

/** The input is in order, so every record should be counted. The second half is timed. */
export async function streamsKeyBy(scale: number): Promise<Figure[]> {
  await using stage = await Stage.open();
  const count = Math.ceil(KEY_BY_RECORDS * scale);
  await stage.send(count, (index) => index % WINDOWED_KEYS);
  const rates: number[] = [];
  const counted: Figure[] = [];
  for (const library of LIBRARIES) {
    stage.start(await stage.command(library, "keyBy"));
    // Each record has two offsets: one in the input, and one in the repartition topic.
    const warm = await stage.committed(library, count);
    rates.push(rateOf(warm, await stage.drained(library)) / 2);
    const values = [await stage.counted(library)];
    counted.push({ name: `counted by ${library}, of ${count}`, unit: "records", values });
    await stage.kill();
  }
  return [ratio("keyBy and windowed count, against Kafka Streams", rates, "records/s"), ...counted];
}

/** Two new applications with a keyBy and a window. The second finds ten times the backlog. */
export async function streamsBacklog(scale: number, mode: "keyBy" | "loop"): Promise<Figure[]> {
  await using stage = await Stage.open(1);
  const count = Math.ceil(BACKLOG_RECORDS * scale);
  const memory: number[] = [];
  for (const [name, added] of Object.entries({ short: count, long: 9 * count })) {
    await stage.send(added, (index) => index % WINDOWED_KEYS);
    stage.start(await stage.command("ottla", mode, { name }));
    await stage.drained(name);
    memory.unshift(stage.peakMemory());
    await stage.kill();
  }
  const what = mode === "loop" ? "memory around a loop" : "memory";
  return [ratio(`${what} with a backlog of ${10 * count} records, against ${count}`, memory, "MB")];
}

export async function streamsRestart(scale: number): Promise<Figure[]> {
  await using stage = await Stage.open();
  const keys = Math.ceil(KEYS * scale);
  await stage.send(keys, (index) => index);
  const restartMs: number[] = [];
  const memory: number[] = [];
  for (const library of LIBRARIES) {
    const command = await stage.command(library, "totals");
    stage.start(command);
    await stage.committed(library);
    memory.push(stage.peakMemory());
    restartMs.push(await timeRestart(stage, library, command));
    await stage.kill();
  }
  return [
    ratio(`first result after kill -9 with ${keys} keys, against Kafka Streams`, restartMs, "ms"),
    ratio(`memory with ${keys} keys, against Kafka Streams`, memory, "MB"),
  ];
}

/** Ends when a known key's second record is counted as 2, which takes the state from before the kill. */
async function timeRestart(
  stage: Stage,
  topic: Library,
  command: readonly string[],
): Promise<number> {
  const { clientOptions } = stage.cluster;
  await using probe = new Consumer({ ...clientOptions, isolationLevel: "read_uncommitted" });
  await using consumer = new Consumer({ ...clientOptions, isolationLevel: "read_committed" });
  await consumer.assign(await probe.endOffsets(partitionsOf(topic)));
  await stage.kill();
  await stage.send(1, () => LIBRARIES.indexOf(topic));
  const startMs = performance.now();
  stage.start(command);
  for await (const { value } of consumer.messages({ signal: AbortSignal.timeout(RESTART_MS) })) {
    if (String(value) !== "2")
      throw new Error(`${topic} counted ${value} after the kill; expected 2`);
    break;
  }
  return performance.now() - startMs;
}

/** Replication does not affect the application's memory, so one broker saves time. */
export async function streamsKeys(scale: number): Promise<Figure[]> {
  await using stage = await Stage.open(1);
  const keys = Math.ceil(KEYS * scale);
  await stage.send(10 * keys, (index) => index);
  stage.start(await stage.command("ottla", "totals"));
  const tenth = await stage.committed("ottla", keys);
  const small = stage.peakMemory();
  const end = await stage.committed("ottla");
  const rate = rateOf(tenth, end);
  return [
    ratio(`memory with ${10 * keys} keys, against ${keys}`, [stage.peakMemory(), small], "MB"),
    { name: "count of new keys", unit: "records/s", values: [rate] },
  ];
}

function rateOf(from: Progress, to: Progress): number {
  return (1_000 * (to.count - from.count)) / (to.atMs - from.atMs);
}

function ratio(name: string, [one = 0, other = 0]: readonly number[], unit: string): Figure {
  const note = `${numberText(one)} and ${numberText(other)} ${unit}`;
  return { name, unit: "x", values: [one / other], note };
}
