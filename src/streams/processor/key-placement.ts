/**
 * Inputs that meet in a join or a store must have each key in the partition that their partitioner picks.
 * The only input of a store may follow any partitioner, but not two.
 */
import { crc32 } from "node:zlib";
import { invalidArgument } from "../../client/arguments.ts";
import { partitionOfKey } from "../../core/base/murmur2.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { RecentKeys } from "../core/recent-keys.ts";
import type { Binary } from "../core/rows.ts";
import { type Entry, type InputRecord, refused } from "../core/time/input.ts";
import type { SourcePartitioner } from "../topology/types.ts";
import { keyName } from "./failures.ts";
import { binaryOf } from "./formats.ts";
import { isSource, reachable, type SourceStep, type Step, stepTitle } from "./graph.ts";

/** A topic is judged by this many records, or by all that are queued at once if those are more. */
const RECENT_RECORDS = 1_000;
/** The most frequent stray keys count for nothing, so that a few wrong writers stop nobody. */
const TOLERATED_KEYS = 2;
const MAX_STRAY_SHARE = 0.1;

interface Recent {
  count: number;
  strays: { readonly serial: number; readonly id: Binary }[];
}

/** Where the keys of a store's only input were seen, from the first that its partitioner would put elsewhere. */
interface Strays {
  readonly partitions: RecentKeys;
  hasAny: boolean;
  /** Those that were seen in another partition too. */
  readonly split: Set<Binary>;
}

/** An instance has one for each subtopology, which all its tasks share. */
export class KeyPlacement {
  /** Set for good once an input has proved to follow another partitioner. No batch may run then. */
  failure: OttlaError | undefined;
  readonly #partitioner: SourcePartitioner;
  readonly #topic: string;
  readonly #checked = new Map<string, Recent>();
  readonly #alone = new Map<string, Strays>();

  /** Throws INVALID_ARGUMENT if the sources of the stores declare different partitioners. */
  constructor(steps: readonly Step[]) {
    const groups = steps
      .filter((step) => step.store ?? step.table)
      .map((step) => reachable([step], ({ inputs }) => inputs).filter(isSource));
    const first = groups[0]?.[0] ?? steps.find(isSource)!;
    this.#partitioner = partitionerOf(first);
    this.#topic = first.source.name;
    const other = groups.flat().find((step) => partitionerOf(step) !== this.#partitioner);
    if (other !== undefined) {
      const message = `${describe(first)} and ${describe(other)} are processed together, so they need the same partitioner; declare the one that both topics are written with, or pass the one that is not murmur2 through a keyBy`;
      throw new OttlaError("INVALID_ARGUMENT", message, { field: "partitioner" });
    }
    for (const { source } of groups.filter(({ length }) => length > 1).flat())
      if (!source.isRepartition) this.#checked.set(source.name, { count: 0, strays: [] });
    for (const { source } of groups.flat()) {
      if (source.isRepartition || this.#checked.has(source.name)) continue;
      this.#alone.set(source.name, {
        partitions: new RecentKeys(),
        hasAny: false,
        split: new Set(),
      });
    }
  }

  partitionOf(key: Uint8Array, count: number): number {
    const partitioner = this.#partitioner;
    if (partitioner === "murmur2") return partitionOfKey(key, count);
    if (partitioner === "crc32") return crc32(key) % count;
    const partition = partitioner({ topic: this.#topic, key, partitionsCount: count });
    if (Number.isInteger(partition) && partition >= 0 && partition < count) return partition;
    throw invalidArgument("the result of partitioner", partition, `0 to ${count - 1}`);
  }

  /** Refuses the entries that are in the wrong one of `count` partitions. */
  check(topic: string, entries: Entry[], count: number): void {
    if (count <= 1) return;
    const [recent, strays] = [this.#checked.get(topic), this.#alone.get(topic)];
    if (recent !== undefined) this.#checkJoined(topic, recent, entries, count);
    else if (strays !== undefined) this.#checkAlone(topic, strays, entries, count);
  }

  #checkAlone(topic: string, strays: Strays, entries: readonly Entry[], count: number): void {
    for (const { record, refusal } of entries) {
      const { key, partition } = record;
      if (key === null || refusal !== undefined) continue;
      const isStray = this.partitionOf(key, count) !== partition;
      strays.hasAny ||= isStray;
      if (!strays.hasAny) continue;
      const id = binaryOf(key);
      const other = strays.partitions.get(id);
      if (other === undefined) strays.partitions.set(id, partition);
      else if (other !== partition && strays.split.add(id).size > TOLERATED_KEYS) {
        const message = `${topic} has the key ${keyName(id)} in partitions ${other} and ${partition}, and other keys in two partitions too, so their state would be split; give its producers one partitioner (for murmur2 in librdkafka, set partitioner=murmur2_random), or pass it through a keyBy`;
        this.failure ??= new OttlaError("INVALID_PARTITIONS", message, { field: "partitioner" });
        return;
      }
    }
  }

  #checkJoined(topic: string, recent: Recent, entries: Entry[], count: number): void {
    let example: string | undefined;
    for (let at = 0; at < entries.length; at++) {
      const { record, refusal } = entries[at]!;
      const { key } = record;
      if (key === null || refusal?.reason === "redriven" || refusal?.reason === "failed") continue;
      const serial = recent.count++;
      const partition = this.partitionOf(key, count);
      if (partition === record.partition) continue;
      const why = `its key belongs in partition ${partition} by the partitioner ${nameOf(this.#partitioner)}`;
      entries[at] = refused(record, { reason: "wrong-partition", why, keyPartition: partition });
      recent.strays.push({ serial, id: binaryOf(key) });
      example = `${placeOf(record)} belongs in partition ${partition}`;
    }
    if (example === undefined) return;
    const judged = Math.min(recent.count, Math.max(RECENT_RECORDS, entries.length));
    recent.strays = recent.strays.filter(({ serial }) => serial >= recent.count - judged);
    const counted = [...Map.groupBy(recent.strays, ({ id }) => id).values()]
      .map(({ length }) => length)
      .sort((one, other) => other - one)
      .slice(TOLERATED_KEYS)
      .reduce((sum, length) => sum + length, 0);
    if (counted < judged * MAX_STRAY_SHARE) return;
    const message = `${topic} is joined or merged with another topic, but ${recent.strays.length} of its last ${judged} keys are not where the partitioner ${nameOf(this.#partitioner)} puts them (${example}), so results would be wrong; write a new topic with that partitioner (for murmur2 in librdkafka, set partitioner=murmur2_random), pass this one through a keyBy, or join it as a global table; if all these topics share another partitioner, declare it on their sources, as in { partitioner: "crc32" }`;
    this.failure ??= new OttlaError("INVALID_PARTITIONS", message, { field: "partitioner" });
  }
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
