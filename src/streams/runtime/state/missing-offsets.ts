/** Without a ledger, only the internal topics tell a partition whose offset was deleted from one that is unread. */
import type { ListedOffset, TopicDescription } from "../../../client/admin/types.ts";
import { readInt64 } from "../../../core/base/bytes.ts";
import { isStoreFact } from "../../core/rows.ts";
import type { InputRecord, Plan } from "../../plan.ts";
import { binaryOf } from "../../processor/formats.ts";
import type { Clients } from "../clients.ts";
import type { Committed } from "../core/continuity.ts";
import { type MissingOffsets, storesOf } from "../core/start-checks.ts";
import { committedRecords } from "./committed-records.ts";

/** How many timestamps of each input partition are looked for in a repartition topic. */
const SAMPLE_TIMES = 10_000;

interface Search {
  readonly clients: Clients;
  readonly plan: Plan;
  /** The application's topics that exist. */
  readonly topics: readonly TopicDescription[];
  readonly offsets: readonly Committed[];
  readonly signal: AbortSignal;
}

type Start = Pick<ListedOffset, "partition" | "timestamp">;

export async function findMissingOffsets(search: Search): Promise<MissingOffsets[]> {
  const { clients, offsets, plan, signal, topics } = search;
  const found: MissingOffsets[] = [];
  for (const { sinks, sources, stores } of plan.subtopologies) {
    const isOwn = (name: string): boolean => stores.some((each) => each.changelogTopic === name);
    for (const { isRepartition, topic } of sources) {
      const input = topics.find(({ name }) => name === topic);
      const holders = topics.filter(({ name }) => plan.lineage.fed.get(topic)?.includes(name));
      const queries = (input?.partitions ?? [])
        .map((_, partition) => ({ topic, partition, offset: { timestampMs: 0 } }))
        .filter(
          ({ partition }) =>
            !offsets.some((each) => each.topic === topic && each.partition === partition),
        );
      if (input === undefined || holders.length === 0 || queries.length === 0) continue;
      const firsts = (await clients.admin.listOffsets(queries, { signal })).filter(
        ({ offset }) => offset >= 0,
      );
      if (firsts.length === 0) continue;
      const firstMs = Math.min(...firsts.map(({ timestamp }) => timestamp));
      const partitions = firsts.map(({ partition }) => partition);
      const outlets = holders.filter(({ name }) => sinks.some((sink) => sink.topic === name));
      // An unread repartition partition is ordinary lag, so only its own task's stores can tell.
      const isUnsent = isRepartition || (await lackRecordsOf(search, outlets, input, firsts));
      for (const holder of holders) {
        const { name } = holder;
        const trace = await traceIn(
          search,
          holder,
          isOwn(name) ? firsts : allFrom(holder, firstMs),
        );
        if (trace === "none") continue;
        const isLikely = trace === "reached" && (isOwn(name) || !isUnsent);
        if (isLikely || !isRepartition)
          found.push({ input: topic, partitions, holder: name, isLikely });
      }
    }
  }
  return found;
}

/** Whether an internal topic was written since these times, and whether its event time has reached them too. */
async function traceIn(
  search: Search,
  holder: TopicDescription,
  starts: readonly Start[],
): Promise<"none" | "written" | "reached"> {
  const isChangelog = storesOf(search.plan).some((each) => each.changelogTopic === holder.name);
  let isWritten = false;
  for (const start of starts) {
    for await (const { key, value } of recordsSince(search, holder, start)) {
      if (!isChangelog) return "reached";
      const isRow = !isStoreFact(binaryOf(key ?? ""));
      isWritten ||= isRow;
      if (value === null) continue;
      // The state of `process` has no event time, so it may come from any record.
      const timeMs = readInt64(value, 0);
      if (timeMs >= start.timestamp || (isRow && timeMs < 0)) return "reached";
    }
  }
  return isWritten ? "written" : "none";
}

/**
 * Whether repartition topics that still have all their records got none from these partitions: they have
 * exactly one record for each committed offset, or none with a timestamp of the partitions.
 */
async function lackRecordsOf(
  search: Search,
  outlets: readonly TopicDescription[],
  input: TopicDescription,
  firsts: readonly Start[],
): Promise<boolean> {
  const { clients, offsets, plan, signal } = search;
  if (outlets.length === 0) return false;
  const times = new Set<number>();
  for (const first of firsts) {
    const limit = times.size + SAMPLE_TIMES;
    for await (const { timestamp } of recordsSince(search, input, first))
      if (times.add(timestamp).size >= limit) break;
  }
  for (const outlet of outlets) {
    let count = 0;
    let hasMatch = false;
    for (const start of allFrom(outlet, 0)) {
      if ((await clients.logStart(outlet.name, start.partition, signal)) > 0) return false;
      for await (const { timestamp } of recordsSince(search, outlet, start)) {
        count++;
        hasMatch ||= times.has(timestamp);
      }
    }
    const read = offsets.filter(({ topic }) => plan.lineage.fed.get(topic)?.includes(outlet.name));
    if (hasMatch && count !== read.reduce((sum, { offset }) => sum + offset, 0)) return false;
  }
  return true;
}

function allFrom({ partitions }: TopicDescription, timestamp: number): Start[] {
  return partitions.map((_, partition) => ({ partition, timestamp }));
}

async function* recordsSince(
  { clients, signal }: Search,
  topic: TopicDescription,
  { partition, timestamp }: Start,
): AsyncGenerator<InputRecord> {
  const [start = -1, end = 0] = await Promise.all(
    [{ timestampMs: timestamp }, "end" as const].map(async (offset) => {
      const [listed] = await clients.admin.listOffsets([{ topic: topic.name, partition, offset }], {
        isolationLevel: "read_committed",
        signal,
      });
      return listed?.offset;
    }),
  );
  if (start < 0) return;
  for await (const records of committedRecords(clients, { topic, partition, start, end }, signal))
    for (const record of records) if (record.timestamp >= timestamp) yield record;
}
