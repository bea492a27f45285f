/**
 * Describes, pauses and redrives a queue, for the SDK and the HTTP API alike. Which letters were sent
 * back is stored as offsets of the consumer group `<group>.redrive`: all below the offset, and those
 * that its metadata lists.
 */
import { OttlaError } from "../../../core/model/errors.ts";
import type { Admin } from "../../admin/admin.ts";
import type { RawRecord } from "../../consumer/core/messages.ts";
import { headerText } from "../../consumer/headers.ts";
import type { RecordInput } from "../../producer/records.ts";
import { groupBy } from "../core/group-by.ts";
import { DEAD_LETTER_KEY } from "../options.ts";
import type { DeadLetterId, QueueDeadLetter, QueueDescription, RedriveResult } from "./types.ts";

export interface LetterRange {
  readonly topic: string;
  readonly partition: number;
  readonly from: number;
  /** Exclusive. */
  readonly to: number;
}

export interface QueueClients {
  readonly admin: Admin;
  /** Returns the range's first records, or none if it has none. */
  read(range: LetterRange): Promise<readonly RawRecord[]>;
  send(topic: string, records: readonly RecordInput[]): Promise<unknown>;
}

/** The letters of one partition, from the first that may not have been sent back. */
interface Backlog extends LetterRange {
  readonly sent: Set<number>;
}

const PAUSED_KEY = "share.paused";
const HEADER = "__dlq.errors.";
const LAST_ERRORS = 10;
/** Their offsets must fit into the 4,096 bytes of an offset's metadata. */
export const SELECTED_LETTERS = 250;

export async function setPaused(admin: Admin, groupId: string, isPaused: boolean): Promise<void> {
  await workersOf(admin, groupId);
  await admin.alterGroupConfigs(groupId, { [PAUSED_KEY]: isPaused ? true : null });
}

export async function describeQueue(
  clients: QueueClients,
  groupId: string,
): Promise<QueueDescription> {
  const { admin } = clients;
  const workers = await workersOf(admin, groupId);
  const [{ deadLetterTopic, paused }, offsets] = await Promise.all([
    settingsOf(admin, groupId),
    admin.listShareGroupOffsets(groupId),
  ]);
  const partitions = offsets
    .filter(({ startOffset }) => startOffset >= 0)
    .map(({ delayedCount: delayed = 0, lag, lockedCount: active = 0, partition, topic }) => {
      if (lag < 0) return { topic, partition, waiting: null, active: null, delayed };
      return { topic, partition, waiting: Math.max(0, lag - active - delayed), active, delayed };
    });
  let dead = 0;
  const letters: QueueDeadLetter[] = [];
  const backlogs =
    deadLetterTopic === null ? [] : await backlogsOf(admin, groupId, deadLetterTopic);
  for (const backlog of backlogs) {
    const { from, sent, to } = backlog;
    dead += to - from - sent.size;
    const newest = { ...backlog, from: Math.max(from, to - LAST_ERRORS - sent.size) };
    for await (const page of pagesOf(clients, newest)) {
      letters.push(...page.filter((each) => isDead(each, groupId, backlog)).map(letterOf));
    }
  }
  letters.sort((left, right) => right.timestamp - left.timestamp || right.offset - left.offset);
  const lastErrors = letters.slice(0, LAST_ERRORS);
  return { groupId, paused, workers, partitions, deadLetterTopic, dead, lastErrors };
}

/** A letter is marked after its job is written, so a call that fails may have sent some unmarked. */
export async function redrive(
  clients: QueueClients,
  groupId: string,
  selection: readonly DeadLetterId[] | undefined,
): Promise<RedriveResult> {
  const { admin } = clients;
  await workersOf(admin, groupId);
  const { deadLetterTopic } = await settingsOf(admin, groupId);
  if (deadLetterTopic === null) {
    throw new OttlaError("INVALID_REQUEST", `share group ${groupId} has no dead-letter topic`);
  }
  const backlogs = await backlogsOf(admin, groupId, deadLetterTopic);
  const topics = new Set((await admin.listShareGroupOffsets(groupId)).map(({ topic }) => topic));
  const result = { sent: 0, skipped: 0 };
  const send = async (letters: readonly RawRecord[]): Promise<void> => {
    const whole = letters.filter(({ key, value }) => key !== null || value !== null);
    for (const [topic, own] of groupBy(whole, (letter) => letterOf(letter).topic)) {
      // Anyone who can write a letter chooses its headers, and the caller may have wider rights.
      if (!topics.has(topic)) {
        const message = `the dead letter ${nameOf(own[0] as RawRecord)} names the topic "${topic}", which share group ${groupId} does not read`;
        throw new OttlaError("INVALID_REQUEST", message);
      }
      await clients.send(topic, own.map(jobOf));
    }
    result.sent += whole.length;
    result.skipped += letters.length - whole.length;
  };
  if (selection === undefined) {
    for (const backlog of backlogs) {
      for await (const page of pagesOf(clients, backlog)) {
        await send(page.filter((each) => isDead(each, groupId, backlog)));
        await mark(admin, groupId, backlog, (page.at(-1) as RawRecord).offset + 1);
      }
    }
    return result;
  }
  for (const [backlog, letters] of await selected(clients, groupId, backlogs, selection)) {
    await send(letters);
    await mark(admin, groupId, backlog, backlog.from);
  }
  return result;
}

/** Reads and checks the whole selection before anything is sent, and adds it to `sent`. */
async function selected(
  clients: QueueClients,
  groupId: string,
  backlogs: readonly Backlog[],
  selection: readonly DeadLetterId[],
): Promise<Map<Backlog, RawRecord[]>> {
  const found = new Map<Backlog, RawRecord[]>();
  const refuse = (message: string): OttlaError =>
    new OttlaError("INVALID_REQUEST", message, { field: "letters" });
  for (const id of selection) {
    const { offset, partition } = id;
    const backlog = backlogs.find(
      (one) => one.partition === partition && one.from <= offset && offset < one.to,
    );
    const [letter] = backlog
      ? await clients.read({ ...backlog, from: offset, to: offset + 1 })
      : [];
    if (backlog === undefined || letter === undefined || !isDead(letter, groupId, backlog)) {
      throw refuse(`${nameOf(id)} is not a dead letter of ${groupId}, or was sent back before`);
    }
    if (backlog.sent.add(offset).size > SELECTED_LETTERS) {
      throw refuse(
        `at most ${SELECTED_LETTERS} letters of a partition can be sent back ahead of an older one; send that one too, or all`,
      );
    }
    found.set(backlog, [...(found.get(backlog) ?? []), letter]);
  }
  return found;
}

/** Throws GROUP_ID_NOT_FOUND unless the group is a share group. */
async function workersOf(admin: Admin, groupId: string): Promise<number> {
  const [group] = await admin.describeGroups([groupId]);
  if (group?.type === "share") return group.members.length;
  throw new OttlaError("GROUP_ID_NOT_FOUND", `${groupId} is not a share group`);
}

async function settingsOf(
  admin: Admin,
  groupId: string,
): Promise<Pick<QueueDescription, "deadLetterTopic" | "paused">> {
  const entries = await admin.describeGroupConfigs(groupId);
  const text = (name: string) => entries.find(({ key }) => key === name)?.value.trim();
  return {
    deadLetterTopic: text(DEAD_LETTER_KEY) || null,
    paused: text(PAUSED_KEY)?.toLowerCase() === "true",
  };
}

async function backlogsOf(admin: Admin, groupId: string, topic: string): Promise<Backlog[]> {
  const [described] = await admin.describeTopics([topic]);
  const partitions = (described?.partitions ?? []).map((_, partition) => ({ topic, partition }));
  const [starts, ends, marks] = await Promise.all([
    admin.listOffsets(partitions.map((each) => ({ ...each, offset: "beginning" }))),
    admin.listOffsets(partitions.map((each) => ({ ...each, offset: "end" }))),
    admin.listGroupOffsets(`${groupId}.redrive`, { partitions }),
  ]);
  return ends.map(({ offset: to, partition }) => {
    const isOwn = (each: { readonly partition: number }): boolean => each.partition === partition;
    const marked = marks.find(isOwn);
    const from = Math.min(to, Math.max(starts.find(isOwn)?.offset ?? 0, marked?.offset ?? 0));
    const listed = (marked?.metadata.match(/\d+/g) ?? []).map(Number);
    return {
      topic,
      partition,
      from,
      to,
      sent: new Set(listed.filter((each) => from <= each && each < to)),
    };
  });
}

async function mark(
  admin: Admin,
  groupId: string,
  { partition, sent, topic }: Backlog,
  below: number,
): Promise<void> {
  let offset = below;
  while (sent.has(offset)) offset++;
  const metadata = [...sent].filter((each) => each > offset).join();
  await admin.alterGroupOffsets(`${groupId}.redrive`, [{ topic, partition, offset, metadata }]);
}

async function* pagesOf(
  clients: QueueClients,
  range: LetterRange,
): AsyncIterable<readonly RawRecord[]> {
  for (let { from } = range; from < range.to; ) {
    const page = await clients.read({ ...range, from });
    const last = page.at(-1);
    if (last === undefined) return;
    yield page;
    from = last.offset + 1;
  }
}

function isDead(letter: RawRecord, groupId: string, { sent }: Backlog): boolean {
  return !sent.has(letter.offset) && headerText(letter, `${HEADER}group`) === groupId;
}

function letterOf(record: RawRecord): QueueDeadLetter {
  const { offset, partition, timestamp } = record;
  const text = (name: string): string => headerText(record, HEADER + name) ?? "";
  const deliveryCount = Number.parseInt(text("delivery.count"), 10) || 0;
  return {
    partition,
    offset,
    timestamp,
    topic: text("topic"),
    deliveryCount,
    reason: text("message"),
  };
}

function jobOf({ headers, key, value }: RawRecord): RecordInput {
  return { key, value, headers: headers.filter((header) => !header.key.startsWith(HEADER)) };
}

function nameOf({ offset, partition }: DeadLetterId): string {
  return `${partition}:${offset}`;
}
