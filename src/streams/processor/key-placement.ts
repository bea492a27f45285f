/**
 * Each key of a topic that feeds a store must be in the partition that the topic's partitioner picks.
 * A join or a declaration says which partitioner that is. Otherwise each partition's own keys show it.
 */
import { invalidArgument } from "../../client/arguments.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { Steps } from "../core/operator.ts";
import { PARTITIONERS, PartitionerEvidence } from "../core/partitioner-evidence.ts";
import { afterNumbers, type Binary, keyedRow, timedRow } from "../core/rows.ts";
import { type Entry, type InputRecord, refused } from "../core/time/input.ts";
import type { ProcessorOptions, StateReader } from "../plan.ts";
import type { SourcePartitioner } from "../topology/types.ts";
import { binaryOf, bytesOf } from "./formats.ts";
import {
  type GraphStore,
  isSource,
  reachable,
  type SourceStep,
  type Step,
  stepTitle,
} from "./graph.ts";

/** A topic is judged by this many records, or by all that are queued at once if those are more. */
const RECENT_RECORDS = 1_000;
/** The most frequent stray keys count for nothing, so that a few wrong writers stop nobody. */
const TOLERATED_KEYS = 2;
const MAX_STRAY_SHARE = 0.1;
/** Enough to show even a mix of two partitioners on two partitions. */
const STORED_KEYS = 40;

const FIXES = {
  joined:
    'write a new topic with that partitioner (for murmur2 in librdkafka, set partitioner=murmur2_random), pass this one through a keyBy, or join it as a global table; if all these topics share another partitioner, declare it on their sources, as in { partitioner: "crc32" }',
  alone:
    'give its producers one partitioner (for murmur2 in librdkafka, set partitioner=murmur2_random) and write a new topic, or pass it through a keyBy; if they share one already, declare it on the source, as in { partitioner: "crc32" }',
};

interface PlacedTopic {
  readonly name: string;
  readonly isJoined: boolean;
  readonly isDeclared: boolean;
  readonly stores: readonly GraphStore[];
  /** Each partition's committed offset when the instance first read it. Those records count as well placed. */
  readonly earlier: Map<number, number>;
  /** The keyed records that the instance has read. */
  count: number;
  strays: { readonly serial: number; readonly id: Binary }[];
}

/** Refuses the entries that are in the wrong partition. */
export type PlacementCheck = (topic: string, entries: Entry[]) => Steps;

/** An instance has one for each subtopology, which all its tasks share. */
export class KeyPlacement {
  /** Set for good once an input has proved to follow another partitioner. No batch may run then. */
  failure: OttlaError | undefined;
  readonly #partitioner: SourcePartitioner;
  readonly #topic: string;
  readonly #topics = new Map<string, PlacedTopic>();

  /** Throws INVALID_ARGUMENT if the sources of the stores declare different partitioners. */
  constructor(steps: readonly Step[]) {
    const stateful = steps.filter((step) => step.store ?? step.table);
    const groups = stateful.map((step) =>
      reachable([step], ({ inputs }) => inputs).filter(isSource),
    );
    const first = groups[0]?.[0] ?? steps.find(isSource)!;
    this.#partitioner = partitionerOf(first);
    this.#topic = first.source.name;
    const other = groups.flat().find((step) => partitionerOf(step) !== this.#partitioner);
    if (other !== undefined) {
      const message = `${describe(first)} and ${describe(other)} are processed together, so they need the same partitioner; declare the one that both topics are written with, or pass the one that is not murmur2 through a keyBy`;
      throw new OttlaError("INVALID_ARGUMENT", message, { field: "partitioner" });
    }
    const inputs = [...new Set(groups.flat())].filter(({ source }) => !source.isRepartition);
    for (const [name, sources] of Map.groupBy(inputs, ({ source }) => source.name)) {
      const isFed = (group: SourceStep[]): boolean => group.some((step) => sources.includes(step));
      this.#topics.set(name, {
        name,
        isJoined: groups.some((group) => group.length > 1 && isFed(group)),
        isDeclared: sources.some(({ time }) => time.partitioner !== undefined),
        stores: stateful.filter((_, at) => isFed(groups[at]!)).flatMap(({ store }) => store ?? []),
        earlier: new Map(),
        count: 0,
        strays: [],
      });
    }
  }

  partitionOf(key: Uint8Array, count: number, partitioner = this.#partitioner): number {
    if (typeof partitioner === "string") return PARTITIONERS[partitioner](key, count);
    const partition = partitioner({ topic: this.#topic, key, partitionsCount: count });
    if (Number.isInteger(partition) && partition >= 0 && partition < count) return partition;
    throw invalidArgument("the result of partitioner", partition, `0 to ${count - 1}`);
  }

  forTask({ committed, partition, state, tasksOf }: ProcessorOptions): PlacementCheck {
    const offsetOf = (name: string): number => committed?.get(name)?.offset ?? 0;
    for (const { earlier, name } of this.#topics.values())
      if (!earlier.has(partition)) earlier.set(partition, offsetOf(name));
    const evidences = new Map<string, PartitionerEvidence>();
    const placement = this;
    return function* (name, entries) {
      const [topic, count] = [placement.#topics.get(name), tasksOf(name)];
      if (topic === undefined || count <= 1) return;
      if (topic.isJoined || topic.isDeclared) return placement.#check(topic, entries, count);
      let evidence = evidences.get(name);
      if (evidence === undefined) {
        evidence = new PartitionerEvidence(partition, count);
        for (const store of offsetOf(name) > 0 ? topic.stores : [])
          for (const key of (yield storedKeys(store, state)) as Uint8Array[]) evidence.add(key);
        evidences.set(name, evidence);
      }
      placement.#check(topic, entries, count, evidence);
    };
  }

  #check(topic: PlacedTopic, entries: Entry[], count: number, shown?: PartitionerEvidence): void {
    const suspects: number[] = [];
    const firstSerial = topic.count;
    for (let at = 0; at < entries.length; at++) {
      const { record, refusal } = entries[at]!;
      const { key } = record;
      if (key === null || (refusal !== undefined && refusal.reason !== "wrong-time")) continue;
      topic.count++;
      const expected = shown === undefined ? this.#partitioner : shown.partitioner;
      if (expected === undefined && shown!.isFull) continue;
      const fits =
        expected !== undefined && this.partitionOf(key, count, expected) === record.partition;
      if (!fits) suspects.push(at);
      if (!fits || !shown?.isFull) shown?.add(key);
    }
    // The verdict waits for the last entry, which may still show a custom partitioner.
    const partitioner = shown === undefined ? this.#partitioner : shown.partitioner;
    if (partitioner === undefined) return;
    const rival = partitioner === "crc32" ? "murmur2" : "crc32";
    let example: string | undefined;
    for (const at of suspects) {
      const { record } = entries[at]!;
      const partition = this.partitionOf(record.key!, count, partitioner);
      if (partition === record.partition || shown?.explains(rival, record.key!) === false) continue;
      const why = `its key belongs in partition ${partition} by the partitioner ${nameOf(partitioner)}`;
      entries[at] = refused(record, { reason: "wrong-partition", why, keyPartition: partition });
      const serial = Math.min(firstSerial + at, topic.count - 1);
      topic.strays.push({ serial, id: binaryOf(record.key!) });
      example = `${placeOf(record)} belongs in partition ${partition}`;
    }
    if (example !== undefined) this.#judge(topic, entries.length, partitioner, example);
  }

  #judge(topic: PlacedTopic, queued: number, by: SourcePartitioner, example: string): void {
    const known = topic.earlier.values().reduce((sum, offset) => sum + offset, topic.count);
    const judged = Math.min(known, Math.max(RECENT_RECORDS, queued));
    topic.strays = topic.strays.filter(({ serial }) => serial >= topic.count - judged);
    const counted = [...Map.groupBy(topic.strays, ({ id }) => id).values()]
      .map(({ length }) => length)
      .sort((one, other) => other - one)
      .slice(TOLERATED_KEYS)
      .reduce((sum, length) => sum + length, 0);
    if (counted < judged * MAX_STRAY_SHARE) return;
    const [use, fixes] = topic.isJoined
      ? ["is joined or merged with another topic", FIXES.joined]
      : ["feeds a store", FIXES.alone];
    const message = `${topic.name} ${use}, but ${topic.strays.length} of its last ${judged} keys are not where the partitioner ${nameOf(by)} puts them (${example}), so results would be wrong; ${fixes}`;
    this.failure ??= new OttlaError("INVALID_PARTITIONS", message, { field: "partitioner" });
  }
}

/** Some of a store's keys, which stand for the records before the committed offset. */
async function storedKeys(store: GraphStore, state: StateReader): Promise<Uint8Array[]> {
  const rowsOf = async (gte: Binary, lt: Binary): Promise<Binary[]> => {
    const range = { gte: bytesOf(gte), lt: bytesOf(lt), limit: STORED_KEYS };
    return (await state.scan(store.name, range)).map(({ key }) => binaryOf(key));
  };
  const keyed = await rowsOf(keyedRow(""), "l");
  if (keyed.length > 0 || store.findWindows === undefined)
    return keyed.map((row) => bytesOf(row.slice(1)));
  return (await rowsOf(timedRow(0), "u")).map((row) => bytesOf(afterNumbers(row, 1)));
}

function placeOf({ offset, partition }: InputRecord): string {
  return `the key at offset ${offset} of partition ${partition}`;
}

function partitionerOf({ time }: SourceStep): SourcePartitioner {
  return time.partitioner ?? "murmur2";
}

function nameOf(partitioner: SourcePartitioner): string {
  return typeof partitioner === "string" ? partitioner : "function";
}

function describe(step: SourceStep): string {
  const { isRepartition, name } = step.source;
  return `${isRepartition ? `keyBy "${name}"` : stepTitle(step)} (${nameOf(partitionerOf(step))})`;
}
