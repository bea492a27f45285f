/** Without a ledger, only timestamps tell an input whose offsets were deleted from one that is unread. */
import type { ListedOffset, OffsetQuery, TopicDescription } from "../../../client/admin/types.ts";
import { isStoreFact } from "../../core/rows.ts";
import type { Plan } from "../../plan.ts";
import { binaryOf } from "../../processor/formats.ts";
import type { Clients } from "../clients.ts";
import type { Committed } from "../core/continuity.ts";
import { type MissingOffsets, storesOf } from "../core/start-checks.ts";
import { committedRecords } from "./committed-records.ts";

/** `topics` has the application's topics that exist. */
export async function findMissingOffsets(
  clients: Clients,
  plan: Plan,
  topics: readonly TopicDescription[],
  offsets: readonly Committed[],
  signal: AbortSignal,
): Promise<MissingOffsets[]> {
  const changelogs = storesOf(plan).map(({ changelogTopic }) => changelogTopic);
  const inputs = plan.subtopologies.flatMap(({ sources }) =>
    sources.filter(({ isRepartition }) => !isRepartition),
  );
  const found: MissingOffsets[] = [];
  for (const { topic } of inputs) {
    const holders = topics.filter(
      ({ name }) => changelogs.includes(name) && plan.lineage.fed.get(topic)?.includes(name),
    );
    const queries = (topics.find(({ name }) => name === topic)?.partitions ?? [])
      .map((_, partition) => ({ topic, partition, offset: { timestampMs: 0 } }))
      .filter(
        ({ partition }) =>
          !offsets.some((each) => each.topic === topic && each.partition === partition),
      );
    if (holders.length === 0 || queries.length === 0) continue;
    const firsts = (await clients.admin.listOffsets(queries, { signal })).filter(
      ({ offset }) => offset >= 0,
    );
    if (firsts.length === 0) continue;
    const firstMs = Math.min(...firsts.map(({ timestamp }) => timestamp));
    for (const holder of holders) {
      if (await hasChangedSince(clients, holder, firstMs, signal))
        found.push({ input: topic, changelog: holder.name });
    }
  }
  return found;
}

async function hasChangedSince(
  clients: Clients,
  topic: TopicDescription,
  timestampMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  const list = (offset: OffsetQuery["offset"]): Promise<readonly ListedOffset[]> =>
    clients.admin.listOffsets(
      topic.partitions.map((_, partition) => ({ topic: topic.name, partition, offset })),
      { isolationLevel: "read_committed", signal },
    );
  const ends = new Map((await list("end")).map(({ offset, partition }) => [partition, offset]));
  for (const { offset: start, partition } of await list({ timestampMs })) {
    if (start < 0) continue;
    const range = { topic, partition, start, end: ends.get(partition) ?? 0 };
    for await (const records of committedRecords(clients, range, signal))
      if (records.some(({ key }) => !isStoreFact(binaryOf(key ?? "")))) return true;
  }
  return false;
}
