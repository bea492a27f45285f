/** Runs kload (`generators/kload.c`), the load generator on librdkafka. */
import { outputOf } from "./programs.ts";

const TIMEOUT_MS = 300_000;

/** Consecutive partitions. A load without one uses all. */
export interface Range {
  readonly first: number;
  readonly count: number;
}

export interface Load {
  readonly range?: Range;
  readonly topic: string;
  readonly records: number;
  /** Size of a record's value. */
  readonly bytes: number;
}

export interface Transfer {
  readonly records: number;
  readonly seconds: number;
}

export interface Latency {
  readonly records: number;
  /** From the producer's call to consumption, in ms. */
  readonly p50: number;
  readonly p99: number;
  readonly p999: number;
  readonly max: number;
}

export class Kload {
  readonly #command: string;
  readonly #bootstrap: string;
  readonly #properties: readonly string[];

  /** `properties` are librdkafka's, as KEY=VALUE. */
  constructor(command: string, addresses: readonly string[], properties: readonly string[] = []) {
    this.#properties = properties.flatMap((property) => ["-X", property]);
    this.#command = command;
    this.#bootstrap = addresses.join(",");
  }

  /** Produces a number of records as fast as possible. Returns records per second. */
  async throughput(
    { topic, records, bytes, range }: Load,
    properties: readonly string[] = [],
  ): Promise<number> {
    const extra = [...flagsOf(range), ...properties.flatMap((property) => ["-X", property])];
    const output = await this.#run("throughput", topic, ["-n", records, "-s", bytes, ...extra]);
    return numberOf(output, "recordsPerSecond");
  }

  /** Produces as fast as possible for some time. */
  async bulk(topic: string, bytes: number, seconds: number, range?: Range): Promise<Transfer> {
    const flags = ["-d", seconds, "-s", bytes, ...flagsOf(range)];
    return transferOf(await this.#run("throughput", topic, flags));
  }

  /** Reads every partition from its start. */
  async consume(topic: string, records: number): Promise<Transfer> {
    return transferOf(await this.#run("consume", topic, ["-n", records]));
  }

  /** The seconds that such a read takes with its first fetch, which `consume` leaves out. */
  async wholeRead(topic: string, records: number, range: Range): Promise<number> {
    const output = await this.#run("consume", topic, ["-n", records, ...flagsOf(range)]);
    return numberOf(output, "wholeSeconds");
  }

  /**
   * Reads a topic whose partitions have equal shares of the records, and fails on any other count.
   * The time includes the first fetch, which is a large part of a topic with many partitions.
   */
  async readEvenly(topic: string, records: number): Promise<Transfer> {
    const output = await this.#run("consume", topic, ["-n", records, "-e"]);
    return { records: numberOf(output, "records"), seconds: numberOf(output, "wholeSeconds") };
  }

  /** Sends 100-byte records at a steady rate. */
  async latency(topic: string, recordsPerSecond: number, seconds: number): Promise<Latency> {
    const flags = ["-r", recordsPerSecond, "-d", seconds, "-s", 100];
    return latencyOf(await this.#run("latency", topic, flags));
  }

  /** The longest time between two acknowledgements of partition 0, in seconds. */
  async gap(topic: string, seconds: number): Promise<number> {
    return numberOf(await this.#run("gap", topic, ["-d", seconds]), "longestGapSeconds");
  }

  #run(mode: string, topic: string, flags: readonly (string | number)[]): Promise<string> {
    const command = [this.#command, "-b", this.#bootstrap, mode, "-t", topic, ...flags.map(String)];
    return outputOf([...command, ...this.#properties], { timeoutMs: TIMEOUT_MS });
  }
}

function flagsOf(range: Range | undefined): readonly (string | number)[] {
  return range === undefined ? [] : ["-p", range.first, "-c", range.count];
}

export function transferOf(output: string): Transfer {
  return { records: numberOf(output, "records"), seconds: numberOf(output, "seconds") };
}

export function latencyOf(output: string): Latency {
  const of = (field: string): number => numberOf(output, field);
  return {
    records: of("records"),
    p50: of("p50"),
    p99: of("p99"),
    p999: of("p999"),
    max: of("max"),
  };
}

/** A field of the JSON object on the last line of a generator's output. */
export function numberOf(output: string, field: string): number {
  const line = output.trim().split("\n").at(-1) ?? "";
  let parsed: unknown;
  try {
    parsed = JSON.parse(line);
  } catch (cause) {
    throw new Error(`not JSON: ${line.slice(0, 200)}`, { cause });
  }
  const value = (parsed as Readonly<Record<string, unknown>> | null)?.[field];
  if (typeof value !== "number") throw new Error(`no number ${field} in ${line.slice(0, 400)}`);
  return value;
}
