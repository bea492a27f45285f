/** `ottla/streams` beside Kafka Streams: one instance each, exactly once, on the same brokers. */
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { Consumer } from "../../../src/client/index.ts";
import type { Figure } from "../../report.ts";
import {
  LIBRARIES,
  type Library,
  type Progress,
  partitionsOf,
  rateOf,
  ratio,
  Stage,
} from "./stage.ts";

const WINDOWED_RECORDS = 1_800_000;
/** Several commits, because progress shows only once a second. */
const SAMPLE_MS = 6_000;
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

/** Both builds count one backlog at the same time, so a slow moment hits both. The first sample is not timed. */
export async function streamsAgainst(baseline: string, scale: number): Promise<Figure[]> {
  const root = resolve(baseline);
  if (!existsSync(join(root, "dist/streams/index.js"))) {
    throw new Error(`--baseline is ${baseline}; it must be a built copy of Ottla`);
  }
  await using stage = await Stage.open();
  const count = Math.ceil(WINDOWED_RECORDS * scale);
  await stage.send(count, (index) => index % WINDOWED_KEYS);
  const rates: Record<"ours" | "baseline", number[]> = { ours: [], baseline: [] };
  stage.start(await stage.command("ottla", "windows", { name: "ours" }));
  stage.start(await stage.command("ottla", "windows", { name: "baseline", root }));
  const sample = async (name: string, from: Progress): Promise<Progress> => {
    const untilMs = performance.now() + SAMPLE_MS;
    let last = from;
    while (last.count < count && last.atMs < untilMs)
      last = await stage.committed(name, last.count + 1);
    return last;
  };
  const start: Progress = { count: 0, atMs: 0, cpuMs: 0 };
  for (let [ours, theirs] = [start, start]; ;) {
    const [one, other] = await Promise.all([sample("ours", ours), sample("baseline", theirs)]);
    if (one.count >= count || other.count >= count) break;
    if (ours !== start) {
      rates.ours.push(rateOf(ours, one));
      rates.baseline.push(rateOf(theirs, other));
    }
    [ours, theirs] = [one, other];
  }
  if (rates.ours.length === 0)
    throw new Error(`--scale is ${scale}, which is too little input for a timed sample`);
  const values = rates.ours.map((rate, pair) => rate / rates.baseline[pair]!);
  return [
    { name: "windowed count, against the baseline", unit: "x", values },
    { name: "windowed count", unit: "records/s", values: rates.ours },
    { name: "windowed count of the baseline", unit: "records/s", values: rates.baseline },
  ];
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
