/** The stored form of held events: one line of JSON for a record and all events that came from it. */
import { isDeepStrictEqual } from "node:util";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Event } from "../../core/batch.ts";
import type { Steps } from "../../core/operator.ts";
import type { Binary } from "../../core/rows.ts";
import { parseJson, taggedJson } from "../../json-values.ts";
import type { InputRecord, ProcessorOptions } from "../../plan.ts";
import { isSetupError, timedRecord, warnProcess } from "../failures.ts";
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
  /** For errors, dead letters and kept records. */
  readonly record: InputRecord;
}

/** The topics that get a record at most once. "late" is that of the kept records. */
export const COPIES = ["dead", "late"] as const;
export type Copy = (typeof COPIES)[number];

export interface StoredEvent extends HeldEvent {
  readonly serial: number;
  /** Those that an earlier step has made of the record. */
  readonly copies: readonly Copy[];
}

type Bytes = Binary | null;
type Fields = [number, number, number, number, Bytes, Form, Form];

/** The events share their record. */
export function encodeHeld(events: readonly StoredEvent[]): Binary {
  const { copies, isTimed, record } = events[0]!;
  const { headers, key, offset, timestamp, topic, value } = record;
  const binary = (bytes: Buffer | null): Bytes => bytes && binaryOf(bytes);
  const pairs = headers.map((header) => [header.key, binary(header.value)]);
  const own = events.map(
    (each): Fields => [
      each.serial,
      each.timeMs,
      each.side,
      each.timestamp,
      each.id,
      each.key,
      each.value,
    ],
  );
  const from = [topic, offset, timestamp, binary(key), binary(value), pairs];
  return binaryOf(JSON.stringify(isTimed ? [own] : [own, from, ...copies]));
}

export function decodeHeld(line: Binary, partition: number): StoredEvent[] {
  const [own, from, ...copies] = JSON.parse(bytesOf(line).toString());
  const isTimed = from === undefined;
  const shared = isTimed ? undefined : recordOf(from, partition);
  return (own as Fields[]).map(([serial, timeMs, side, timestamp, id, key, value]) => {
    const record = shared ?? timedRecord({ input: -1, isTimed, id, timestamp }, partition);
    return { serial, timeMs, side, timestamp, id, key, value, isTimed, record, copies };
  });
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
  readonly #written = new Map<Step, string>();
  readonly #steps: readonly Step[];

  /** Undefined after the first warning. */
  #alert: ProcessorOptions["alert"];

  constructor(holder: Step, naming: Naming, alert: ProcessorOptions["alert"] = warnProcess) {
    this.#alert = alert;
    this.#steps = holder.graph.steps;
    for (const step of reachable([holder], ({ inputs }) => inputs)) {
      const topic = step.sink ?? step.source;
      if (topic !== undefined) {
        this.#formats.set(naming.topic(topic), naming.topicFormats(topic));
        if (step.kind === "sink" || topic.isRepartition)
          this.#written.set(step, naming.topic(topic));
      } else if (step.kind === "stateful" && step.label !== "table") {
        this.#formats.set(naming.changelog(step.store), naming.storeFormats(step));
        this.#written.set(step, naming.changelog(step.store));
      }
    }
  }

  *write(event: Event, part: keyof Formats, record: InputRecord): Steps<Form | undefined> {
    const value = event[part];
    for (const make of this.#ways(event, part, record)) {
      try {
        const form = (yield make()) as Form;
        const read = yield this.read(form, part, record);
        // Tagged JSON refuses all that `hasSameParts` cannot see.
        const isTagged = typeof form === "string";
        if (!isTagged && !isDeepStrictEqual(read, value)) continue;
        const isOriginal = !isTagged && form[1] === undefined;
        if (!isOriginal && !hasSameParts(value, read)) continue;
        if (!isOriginal && !isTagged) this.#warnOfCodec(form[0], part);
        return form;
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

  #warnOfCodec(topic: string, part: keyof Formats): void {
    const message = `a ${part} that is not plain data waits for a keyBy, and is stored with the codec of ${topic}; data in private fields is lost unless that codec keeps it; use plain data there, or pass that side through a keyBy of its own`;
    this.#alert?.("OTTLA_STREAMS_CHANGED_STATE", { topic }, message);
    this.#alert = undefined;
  }

  *#ways(
    event: Event,
    part: keyof Formats,
    { topic }: InputRecord,
  ): Generator<() => Form | Promise<Form>> {
    yield () => taggedJson(event[part]);
    // A comparison cannot see private fields, so only identity shows that the record has this value.
    const emitters = emittersOf(event, part).map((id) => this.#steps[id]!);
    if (emitters.some(({ label }) => label === "source" || label === "table")) yield () => [topic];
    for (const [step, name] of this.#written) {
      // A store's codec is meant for its own rows, and may round or trim any other value.
      if (part === "value" && step.store && !(emitters.includes(step) && step.store.isQueryable))
        continue;
      yield async () => [name, await this.#formats.get(name)![part].encode(event[part])];
    }
  }
}

/** The steps that emitted this very key or value. */
function emittersOf(event: Event, part: keyof Formats): number[] {
  const { cause, step } = event;
  return cause !== undefined && cause[part] === event[part]
    ? [step, ...emittersOf(cause, part)]
    : [step];
}

/** Compares classes, entries, getters and fields, also the non-enumerable ones, but not a Date's time. */
function hasSameParts(value: unknown, read: unknown): boolean {
  if (Object.is(value, read)) return true;
  if (typeof value !== "object" || typeof read !== "object" || !value || !read) return false;
  if (Object.getPrototypeOf(value) !== Object.getPrototypeOf(read)) return false;
  if (ArrayBuffer.isView(value)) return isDeepStrictEqual(value, read);
  if (value instanceof Map || value instanceof Set)
    return hasSameParts([...value], [...(read as Iterable<unknown>)]);
  return (
    Reflect.ownKeys(value).every((key) =>
      hasSameParts(Reflect.get(value, key), Reflect.get(read, key)),
    ) &&
    gettersOf(value).every((key) =>
      isDeepStrictEqual(Reflect.get(value, key), Reflect.get(read, key)),
    )
  );
}

function gettersOf(value: object): PropertyKey[] {
  const prototype: object | null = Object.getPrototypeOf(value);
  if (prototype === null || prototype === Object.prototype || Array.isArray(prototype)) return [];
  const own = Reflect.ownKeys(prototype).filter(
    (key) => Object.getOwnPropertyDescriptor(prototype, key)!.get,
  );
  return [...own, ...gettersOf(prototype)];
}
