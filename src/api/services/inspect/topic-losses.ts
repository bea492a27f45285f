/** What deleting a topic, emptying it, or ending a hold on it would lose. It is read with the caller's rights. */

import { exclusionOf } from "../../../client/admin/hold-admin.ts";
import type {
  Admin,
  GroupListing,
  SearchGroupsOptions,
  TopicDescription,
} from "../../../client/index.ts";
import { backlogsOf, deadCount } from "../../../client/queue/admin/letters.ts";
import { utf8 } from "../../../core/base/bytes.ts";
import { murmur2 } from "../../../core/base/murmur2.ts";
import { formatSize } from "../../../core/base/quantities.ts";
import { compareText, count, named } from "../../../core/base/text.ts";
import { queueOfLetterTopic, queueOfRedriveGroup } from "../../../core/model/dead-letters.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { LOSS_KINDS, type LossKind } from "./loss-kinds.ts";
import { fetchUsage, holdUsage, type UsageOf } from "./topic-usage.ts";
import { printable } from "./wording.ts";

export interface Loss {
  readonly kind: LossKind;
  /** False if it could not be read or is hidden from the caller. The sentence says which. */
  readonly isKnown: boolean;
  readonly sentence: string;
}

export interface LossPreview {
  readonly id: string;
  /** Where each partition ends. Null if its leader did not answer. */
  readonly partitions: readonly { readonly partition: number; readonly before: number | null }[];
  readonly losses: readonly Loss[];
  /** Of the partitions and the losses. */
  readonly revision: string;
}

export type Removal =
  { readonly of: "topic" | "records" } | { readonly of: "hold"; readonly groupId: string };

export interface Inspector {
  readonly admin: Admin;
  /** A preview asks for nothing that would be refused, because refusals are audited. */
  may(operation: "describe", type: "cluster" | "group", name?: string): boolean | Promise<boolean>;
}

interface Subject extends Inspector {
  readonly topic: TopicDescription;
  readonly usageOf: UsageOf;
  /** Otherwise only the records go. */
  readonly deletesTopic: boolean;
}

/** Topics are deleted during outages too, so a silent broker may cost only this long. */
const PATIENT = { timeoutMs: 2_000 };
const AT_ONCE_COUNT = 50;
const NAMED_COUNT = 10;
const STREAMS_TOPIC = /.-(?:changelog|repartition|streams\.(?:ledger|kept))$/;

const known = (kind: LossKind, sentence: string): Loss => ({ kind, isKnown: true, sentence });
const unknown = (kind: LossKind, sentence: string): Loss => ({ kind, isKnown: false, sentence });
const sum = (amounts: readonly number[]): number => amounts.reduce((all, one) => all + one, 0);

export async function previewLoss(
  inspector: Inspector,
  topic: TopicDescription,
  removal: Removal,
): Promise<LossPreview> {
  const usageOf = await fetchUsage(inspector.admin, [topic]);
  const subject = { ...inspector, topic, usageOf, deletesTopic: removal.of === "topic" };
  const parts = await Promise.all(
    removal.of === "hold"
      ? [ofHold(subject, removal.groupId)]
      : [ofRecords(subject), ofSchedules(subject), ofGroups(subject)],
  );
  const partitions = topic.partitions.map(({ partition }) => ({
    partition,
    before: usageOf(topic.name, partition).highWatermark,
  }));
  const losses = parts.flat();
  const revision = (murmur2(utf8(JSON.stringify([partitions, losses]))) >>> 0).toString(16);
  return { id: topic.id, partitions, losses, revision };
}

/** A name can be used again, and an id cannot. */
export function requireSameTopic(
  { id, name }: Pick<TopicDescription, "id" | "name">,
  shownId: string | undefined,
): void {
  if (shownId !== undefined && shownId !== id) throw replacedError(name, shownId);
}

export function replacedError(name: string, shownId: string): OttlaError {
  const message = `topic ${name} no longer has the id ${printable(shownId)}; the topic that was shown has been deleted`;
  return new OttlaError("PREVIEW_OUTDATED", message, { field: "id" });
}

/** Any change outdates a preview. To delete a topic that is in use, a request names only its id. */
export function requireShown({ revision }: LossPreview, shown: string): void {
  if (revision === shown) return;
  const message = "what would be lost has changed since it was shown, so nothing was changed";
  throw new OttlaError("PREVIEW_OUTDATED", message, { field: "revision" });
}

function ofRecords({ deletesTopic, topic, usageOf }: Subject): Loss[] {
  const { name, partitions } = topic;
  const usages = partitions.map(({ partition }) => ({ partition, ...usageOf(name, partition) }));
  const recordsCount = sum(usages.map((each) => each.recordsCount ?? 0));
  const remoteBytes = sum(usages.map((each) => each.remoteSizeBytes ?? 0));
  const silent = usages.flatMap((each) => (each.recordsCount === null ? each.partition : []));
  const which =
    silent.length > NAMED_COUNT ? count(silent.length, "partition") : named("partition", silent);
  const losses = [
    recordsCount > 0 && known("records", `${count(recordsCount, "record")}.`),
    silent.length > 0 &&
      unknown(
        "records",
        deletesTopic
          ? `An unknown number of records in ${which}, for which no leader answered.`
          : `No leader answered for ${which}, so the records there are unknown, and stay.`,
      ),
    remoteBytes > 0 &&
      known(
        "remote",
        `${formatSize(remoteBytes)} in the object store, except what a restore point keeps.`,
      ),
    STREAMS_TOPIC.test(name) &&
      known("streams", "The state of a streams application, judging by the topic's name."),
  ];
  return losses.filter((loss) => loss !== false);
}

async function ofSchedules({ admin, deletesTopic, topic }: Subject): Promise<Loss[]> {
  if (!deletesTopic) return [];
  try {
    const { total } = await admin.listSchedules({ topic: topic.name, limit: 1, ...PATIENT });
    return total === 0 ? [] : [known("schedules", `${count(total, "pending schedule")}.`)];
  } catch (thrown) {
    if (toOttlaError(thrown).code === "UNSUPPORTED_VERSION") return [];
    return [unknown("schedules", "Any pending schedules. They could not be read.")];
  }
}

async function ofGroups(subject: Subject): Promise<Loss[]> {
  const { admin, may, topic } = subject;
  const search = (wanted: SearchGroupsOptions) =>
    admin.searchGroups({ ...wanted, patienceMs: PATIENT.timeoutMs }).catch(() => undefined);
  // A queue that does not read the topic may still have its dead letters there.
  const lists = await Promise.all([search({ topic: topic.name }), search({ type: "share" })]);
  const byId = new Map(
    lists.flatMap((list) => list?.groups ?? []).map((one) => [one.groupId, one]),
  );
  const groups: Pick<GroupListing, "groupId" | "type">[] = [...byId.values()].sort((left, right) =>
    compareText(left.groupId, right.groupId),
  );
  const queues = new Set(groups.flatMap(({ groupId, type }) => (type === "share" ? groupId : [])));
  // Dead letters outlive their queue's group.
  const owner = queueOfLetterTopic(topic.name);
  if (owner !== undefined && !queues.has(owner)) groups.push({ groupId: owner, type: "share" });
  let isIncomplete = lists.some((list) => list?.missing.length !== 0);
  let isHidden = lists.some((list) => list?.hasHiddenGroups) || !(await may("describe", "cluster"));
  const ofGroup = async ({ groupId, type }: (typeof groups)[number]): Promise<Loss[]> => {
    const marked = queueOfRedriveGroup(groupId);
    if (marked !== undefined && (marked === owner || queues.has(marked))) return [];
    try {
      if (await may("describe", "group", groupId))
        return await (type === "share" ? ofQueue : ofConsumers)(subject, groupId);
      isHidden = true;
    } catch (thrown) {
      if (toOttlaError(thrown).code !== "GROUP_ID_NOT_FOUND") isIncomplete = true;
    }
    return [];
  };
  const found: Loss[] = [];
  for (let at = 0; at < groups.length; at += AT_ONCE_COUNT)
    found.push(...(await Promise.all(groups.slice(at, at + AT_ONCE_COUNT).map(ofGroup))).flat());
  const what = subject.deletesTopic ? "offsets" : "unread records";
  const others = `Any ${what}, unfinished jobs and dead letters of groups`;
  return [
    ...LOSS_KINDS.flatMap((kind) => shortened(found.filter((loss) => loss.kind === kind))),
    ...(isIncomplete ? [unknown("offsets", `${others} that could not be read.`)] : []),
    ...(isHidden ? [unknown("offsets", `${others} that you may not describe.`)] : []),
  ];
}

function shortened(losses: readonly Loss[]): Loss[] {
  const next = losses[NAMED_COUNT];
  if (next === undefined) return [...losses];
  const more = count(losses.length - NAMED_COUNT, "more group");
  return [...losses.slice(0, NAMED_COUNT), known(next.kind, `The same for ${more}.`)];
}

async function ofConsumers(subject: Subject, groupId: string): Promise<Loss[]> {
  const { admin, deletesTopic, topic, usageOf } = subject;
  const own = (await admin.listGroupOffsets(groupId, PATIENT)).filter(
    (each) => each.topic === topic.name && each.offset >= 0,
  );
  if (own.length === 0) return [];
  const offsets = new Map(own.map(({ offset, partition }) => [partition, offset]));
  const unreadCount = sum(
    topic.partitions.map(({ partition }) => {
      const { highWatermark, logStartOffset } = usageOf(topic.name, partition);
      const from = Math.max(offsets.get(partition) ?? 0, logStartOffset ?? 0);
      return Math.max(0, (highWatermark ?? 0) - from);
    }),
  );
  const isKnown = topic.partitions.every(
    ({ partition }) => usageOf(topic.name, partition).highWatermark !== null,
  );
  const [group, loss] = [`group ${printable(groupId)}`, isKnown ? known : unknown];
  const unread = `${count(unreadCount, "record")}${isKnown ? "" : " or more"}`;
  const hasReadAll = isKnown && unreadCount === 0;
  if (!deletesTopic)
    return hasReadAll ? [] : [loss("offsets", `${unread} that ${group} has not read.`)];
  const behind = hasReadAll ? "" : `, which has not read ${unread}`;
  return [loss("offsets", `The offsets of ${group}${behind}.`)];
}

async function ofQueue(subject: Subject, groupId: string): Promise<Loss[]> {
  const { admin, deletesTopic, may, topic } = subject;
  const queue = `queue ${printable(groupId)}`;
  const ownsTopic = queueOfLetterTopic(topic.name) === groupId;
  const { deadLetterTopic, partitions } = await admin
    .diagnoseShareGroup(groupId, PATIENT)
    .catch((thrown: unknown) => {
      if (!ownsTopic || toOttlaError(thrown).code !== "GROUP_ID_NOT_FOUND") throw thrown;
      return { deadLetterTopic: null, partitions: [] };
    });
  const own = partitions.filter((each) => each.topic === topic.name && each.startOffset >= 0);
  const jobsCount = sum(own.map(({ lag }) => Math.max(0, lag)));
  const losses: Loss[] = [];
  if (own.some(({ lag }) => lag < 0))
    losses.push(unknown("jobs", `An unknown number of unfinished jobs of ${queue}.`));
  else if (jobsCount > 0)
    losses.push(known("jobs", `${count(jobsCount, "unfinished job")} of ${queue}.`));
  else if (own.length > 0 && deletesTopic)
    losses.push(known("offsets", `The offsets of ${queue}.`));

  const hasLetters = ownsTopic || deadLetterTopic === topic.name;
  if (!hasLetters && !(deletesTopic && own.length > 0)) return losses;
  const backlogs = (await may("describe", "group", `${groupId}.redrive`))
    ? await backlogsOf(admin, groupId, deadLetterTopic, PATIENT).catch(() => undefined)
    : undefined;
  // A shared topic also has other queues' letters, and a queue may read several topics.
  const lettersCount =
    backlogs && deadCount(backlogs.filter((each) => !hasLetters || each.topic === topic.name));
  if (lettersCount === 0) return losses;
  const letters =
    lettersCount === undefined ? "any dead letters" : `up to ${count(lettersCount, "dead letter")}`;
  const sentence = hasLetters
    ? `The jobs in ${letters} of ${queue}.`
    : `The topic to which ${letters} of ${queue} would be sent back.`;
  return [...losses, { kind: "dead-letters", isKnown: lettersCount !== undefined, sentence }];
}

/** Rejects with GROUP_ID_NOT_FOUND if the queue has no hold. */
async function ofHold({ admin, topic, usageOf }: Subject, groupId: string): Promise<Loss[]> {
  const holds = await admin.describeRetentionHolds([topic.name]);
  const exclusion = exclusionOf(topic.name, groupId, holds);
  const { records } = holdUsage(holds.find((hold) => hold.groupId === groupId)!, usageOf);
  const held = records === null ? "an unknown number of records" : count(records, "record");
  const sentence = `The protection of ${held}, from the oldest unfinished job of queue ${printable(groupId)} on, and of all its later jobs.`;
  const losses: Loss[] = [{ kind: "jobs", isKnown: records !== null, sentence }];
  try {
    await admin.alterConfigs([exclusion], { validateOnly: true });
    return losses;
  } catch (thrown) {
    const { code, message } = toOttlaError(thrown);
    if (code !== "CONFIRMATION_REQUIRED") throw thrown;
    return [...losses, known("records", `Records of ${message}.`)];
  }
}
