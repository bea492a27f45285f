/** `ottla/streams` beside Kafka Streams: one instance each, exactly once, on the same brokers. */
import { Consumer } from "../../../src/client/index.ts";
import { type Figure, numberText } from "../../report.ts";
import { LIBRARIES, type Library, PARTITIONS, Stage } from "./stage.ts";

const WINDOWED_RECORDS = 1_800_000;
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
    rates.push((1_000 * (end.count - warm.count)) / (end.atMs - warm.atMs));
    memory.push(stage.peakMemory());
    await stage.kill();
  }
  return [
    ratio("windowed count, against Kafka Streams", rates, "records/s"),
    ratio("memory of the windowed count, against Kafka Streams", memory, "MB"),
  ];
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
  const partitions = Array.from({ length: PARTITIONS }, (_, partition) => ({ topic, partition }));
  await using probe = new Consumer({ ...clientOptions, isolationLevel: "read_uncommitted" });
  await using consumer = new Consumer({ ...clientOptions, isolationLevel: "read_committed" });
  await consumer.assign(await probe.endOffsets(partitions));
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
  const rate = (1_000 * (end.count - tenth.count)) / (end.atMs - tenth.atMs);
  return [
    ratio(`memory with ${10 * keys} keys, against ${keys}`, [stage.peakMemory(), small], "MB"),
    { name: "count of new keys", unit: "records/s", values: [rate] },
  ];
}

function ratio(name: string, [one = 0, other = 0]: readonly number[], unit: string): Figure {
  const note = `${numberText(one)} and ${numberText(other)} ${unit}`;
  return { name, unit: "x", values: [one / other], note };
}
