/**
 * The first start of an application that has no ledger, because 0.3.0 kept none or it was deleted.
 * The application adopts the group's offsets, and warns of those that it did not commit itself.
 */
import type { TopicDescription } from "../../../client/admin/types.ts";
import type { OttlaError } from "../../../core/model/errors.ts";
import type { Plan } from "../../plan.ts";
import type { Clients } from "../clients.ts";
import { hasNotes, LEDGER_NOTES } from "../core/commit-notes.ts";
import { type Committed, discontinuity, startOver } from "../core/continuity.ts";
import { LEDGER_SUFFIX } from "../core/ledger-entries.ts";
import { storesOf } from "../core/start-checks.ts";
import { internalTopics } from "../core/task-counts.ts";
import { hasRecords } from "./committed-records.ts";

interface Adoption {
  readonly clients: Clients;
  readonly applicationId: string;
  readonly plan: Plan;
  /** The topology's topics that exist. */
  readonly topics: readonly TopicDescription[];
  readonly offsets: readonly Committed[];
  /** The names in the state directory. */
  readonly localStores: readonly string[];
  readonly signal: AbortSignal;
}

/** Partitions of an input that have records and no commit, although `holder` has state. */
interface Uncommitted {
  readonly topic: string;
  readonly partitions: readonly number[];
  readonly holder: string;
}

export async function checkAdoption(adoption: Adoption): Promise<void> {
  const { applicationId, clients, signal } = adoption;
  const lost = lostTopics(adoption);
  if (lost === undefined && (await findUncommitted(adoption)).length === 0) return;
  // Another instance may have made its first commit meanwhile.
  const offsets = await clients.groupOffsets(applicationId, { requireStable: true, signal });
  const found = await findUncommitted({ ...adoption, offsets });
  // If it has created the ledger, it passed these checks before it wrote anything.
  if (await clients.find(`${applicationId}${LEDGER_SUFFIX}`, signal)) return;
  if (lost !== undefined) throw lost;
  for (const { holder, partitions, topic } of found) {
    const own = offsets.filter((each) => each.topic === topic);
    const isRewound =
      own.length > 0 && own.every((each) => each.offset === 0 && !hasNotes(each.metadata));
    if (isRewound || offsets.length === 0) {
      const problem = isRewound
        ? `the offsets of ${topic} were rewound to 0`
        : `${applicationId} has state but no committed offset for ${topic}`;
      const remedy = `set the offsets to the first unprocessed records with "ottla group reset-offsets ${applicationId} --topic ${topic}"`;
      throw discontinuity(
        applicationId,
        `${problem}, so records would count twice in ${holder}`,
        remedy,
      );
    }
    const message = `the offsets of ${topic} were set by hand or missing in partitions ${partitions.join(", ")} before ${applicationId} had a ledger; if they were rewound or deleted, records count twice in ${holder}, so ${startOver(applicationId)}`;
    clients.alert("OTTLA_STREAMS_OFFSETS", { topic }, message);
  }
}

function lostTopics({
  applicationId,
  localStores,
  offsets,
  plan,
  topics,
}: Adoption): OttlaError | undefined {
  const hadLedger = offsets.some(({ metadata }) => metadata.startsWith(LEDGER_NOTES));
  const local = new Set(localStores.map((name) => name.replace(/-\d+$/, "")));
  const expected = hadLedger
    ? plan.subtopologies.flatMap(internalTopics)
    : storesOf(plan)
        .filter(({ name }) => local.has(name))
        .map(({ changelogTopic }) => changelogTopic);
  const lost = expected.filter((name) => !topics.some((each) => each.name === name));
  if (lost.length === 0 || !offsets.some(({ metadata }) => hasNotes(metadata))) return undefined;
  const problem = `${applicationId} has committed offsets, but lacks its ledger and ${lost.join(", ")}, so its state would restart from nothing`;
  return discontinuity(applicationId, problem, "restore the cluster from a backup");
}

async function findUncommitted(adoption: Adoption): Promise<Uncommitted[]> {
  const { offsets, plan, topics } = adoption;
  const found: Uncommitted[] = [];
  for (const input of topics) {
    const topic = input.name;
    const reader = plan.subtopologies.find(({ sources }) =>
      sources.some((each) => each.topic === topic),
    );
    const holders = topics.filter(({ name }) => plan.lineage.fed.get(topic)?.includes(name));
    if (reader === undefined || holders.length === 0) continue;
    const committed = offsets.filter((each) => each.topic === topic && hasNotes(each.metadata));
    const others = [...input.partitions.keys()].filter(
      (at) => !committed.some(({ partition }) => partition === at),
    );
    const partitions = await withRecords(adoption, input, others);
    if (partitions.length === 0) continue;
    for (const holder of holders) {
      // A task's own stores have its partition number. After a `keyBy`, its records can be in any.
      const isOwn = reader.stores.some(({ changelogTopic }) => changelogTopic === holder.name);
      const filled = await withRecords(
        adoption,
        holder,
        isOwn ? partitions : [...holder.partitions.keys()],
      );
      if (filled.length === 0) continue;
      found.push({ topic, partitions, holder: holder.name });
      break;
    }
  }
  return found;
}

async function withRecords(
  { clients, signal }: Adoption,
  topic: TopicDescription,
  partitions: readonly number[],
): Promise<number[]> {
  if (partitions.length === 0) return [];
  const ends = await clients.highWatermarks(topic.name, partitions, signal);
  const filled: number[] = [];
  for (const { offset: end, partition } of ends)
    if (await hasRecords(clients, { topic, partition, end }, signal)) filled.push(partition);
  return filled;
}
