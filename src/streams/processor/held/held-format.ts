/** The stored form of a held event: one line of JSON, with the record that it came from. */
import { isDeepStrictEqual } from "node:util";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Event } from "../../core/batch.ts";
import type { Steps } from "../../core/operator.ts";
import type { Binary } from "../../core/rows.ts";
import { parseJson, taggedJson } from "../../json-values.ts";
import type { InputRecord } from "../../plan.ts";
import { isSetupError, timedRecord } from "../failures.ts";
import { binaryOf, bytesOf } from "../formats.ts";
import { reachable, type Step } from "../graph.ts";
import type { Formats, Naming } from "../naming.ts";

/** Tagged JSON, or a topic and what its codec wrote. Without those bytes, the codec reads the record's. */
export type Form = string | readonly [topic: string, data?: Binary];

export interface HeldEvent extends Pick<Event, "id" | "isTimed" | "timestamp"> {
  /** Its position. */
  readonly timeMs: number;
  /** The number of the step's input. */
  readonly side: number;
  readonly key: Form;
  readonly value: Form;
  /** For errors, dead letters and late records. */
  readonly record: InputRecord;
}

type Bytes = Binary | null;

export function encodeHeld(event: HeldEvent, serial: number): Binary {
  const { headers, key, offset, timestamp, topic, value } = event.record;
  const binary = (bytes: Buffer | null): Bytes => bytes && binaryOf(bytes);
  const pairs = headers.map((header) => [header.key, binary(header.value)]);
  const own = [serial, event.timeMs, event.side, event.timestamp, event.id, event.key, event.value];
  const record = [topic, offset, timestamp, binary(key), binary(value), pairs];
  return binaryOf(JSON.stringify(event.isTimed ? own : [...own, record]));
}

export function decodeHeld(line: Binary, partition: number): HeldEvent & { serial: number } {
  const [serial, timeMs, side, timestamp, id, key, value, from] = JSON.parse(
    bytesOf(line).toString(),
  );
  const isTimed = from === undefined;
  const record = isTimed
    ? timedRecord({ input: -1, isTimed, id }, partition)
    : recordOf(from, partition);
  return { serial, timeMs, side, timestamp, id, key, value, isTimed, record };
}

function recordOf(
  [topic, offset, timestamp, key, value, pairs]: [
    string,
    number,
    number,
    Bytes,
    Bytes,
    [string, Bytes][],
  ],
  partition: number,
): InputRecord {
  const bytes = (data: Bytes): Buffer | null => (data === null ? null : bytesOf(data));
  const headers = pairs.map(([name, data]) => ({ key: name, value: bytes(data) }));
  return { topic, partition, offset, timestamp, key: bytes(key), value: bytes(value), headers };
}

/** A value between two steps has no codec, so it takes the first form that gives it back unchanged. */
export class ValueForms {
  readonly #formats = new Map<string, Formats>();
  /** Without the input topics, whose serializers might register a schema. */
  readonly #written: string[] = [];
  readonly #steps: readonly Step[];

  constructor(holder: Step, naming: Naming) {
    this.#steps = holder.graph.steps;
    for (const step of reachable([holder], ({ inputs }) => inputs)) {
      const { label, sink, source, store } = step;
      const topic = sink ?? source;
      if (topic === undefined && (store === undefined || label === "table")) continue;
      const name = topic ? naming.topic(topic) : naming.changelog(store!);
      const formats = topic ? naming.topicFormats(topic) : naming.storeFormats(step);
      this.#formats.set(name, formats);
      if (source === undefined || source.isRepartition) this.#written.push(name);
    }
  }

  *write(event: Event, part: keyof Formats, record: InputRecord): Steps<Form | undefined> {
    const value = event[part];
    for (const make of this.#ways(event, part, record)) {
      try {
        const form = (yield make()) as Form;
        if (isDeepStrictEqual(yield this.read(form, part, record), value)) return form;
      } catch (error) {
        if (isSetupError(error)) throw error;
      }
    }
    return undefined;
  }

  /** The result must be yielded. */
  read(form: Form, part: keyof Formats, record: InputRecord): unknown {
    if (typeof form === "string") return parseJson(form);
    const [topic, data] = form;
    const format = this.#formats.get(topic)?.[part];
    if (format === undefined) {
      const message = `its ${part} was stored with the codec of ${topic}, which no longer leads to this step`;
      throw new OttlaError("INVALID_RECORD", message);
    }
    if (data !== undefined) return format.decode(data);
    return format.decode(binaryOf(record[part] ?? ""), { topic, headers: record.headers });
  }

  *#ways(
    event: Event,
    part: keyof Formats,
    { topic }: InputRecord,
  ): Generator<() => Form | Promise<Form>> {
    yield () => taggedJson(event[part]);
    // A comparison cannot see private fields, so only identity shows that the record has this value.
    if (isFromSource(event, part, this.#steps)) yield () => [topic];
    for (const name of this.#written)
      yield async () => [name, await this.#formats.get(name)![part].encode(event[part])];
  }
}

function isFromSource(event: Event, part: keyof Formats, steps: readonly Step[]): boolean {
  const { label } = steps[event.step]!;
  if (label === "source" || label === "table") return true;
  const { cause } = event;
  return cause !== undefined && cause[part] === event[part] && isFromSource(cause, part, steps);
}
