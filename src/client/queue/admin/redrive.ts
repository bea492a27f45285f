/** Writes the jobs of dead letters to their topics again. */
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import type { RawRecord } from "../../consumer/core/messages.ts";
import { headerText } from "../../consumer/headers.ts";
import {
  type Backlog,
  backlogsOf,
  HEADER,
  isDead,
  type Job,
  jobOf,
  letterOf,
  mark,
  pagesOf,
  type QueueClients,
} from "./letters.ts";
import { deadLetterTopicOf } from "./operations.ts";
import type { DeadLetterId, RedriveResult } from "./types.ts";

/** Their offsets must fit into the 4,096 bytes of an offset's metadata. */
const SELECTED_LETTERS = 250;
/** A job may have fitted into its topic only because its producer compressed it. */
const COMPRESSIONS = ["none", "gzip", "zstd", "lz4"] as const;

/** A letter is marked after its job is written, so a call that fails may have sent some unmarked. */
export async function redrive(
  clients: QueueClients,
  groupId: string,
  selection: readonly DeadLetterId[] | undefined,
): Promise<RedriveResult> {
  const { admin } = clients;
  const backlogs = await backlogsOf(admin, groupId, await deadLetterTopicOf(admin, groupId));
  const topics = new Set((await admin.listShareGroupOffsets(groupId)).map(({ topic }) => topic));
  const result = { sent: 0, skipped: 0 };
  const send = async (
    backlog: Backlog,
    letters: readonly RawRecord[],
    below: number,
  ): Promise<void> => {
    const jobs = await jobsOf(clients, groupId, topics, letters);
    const outcomes = await Promise.allSettled(
      letters.map(async (letter, at) => {
        const job = jobs[at];
        backlog.sent.delete(letter.offset);
        if (job !== undefined) await sendJob(clients, letter, job);
        result[job === undefined ? "skipped" : "sent"]++;
        backlog.sent.add(letter.offset);
      }),
    );
    const failedAt = outcomes.findIndex(({ status }) => status === "rejected");
    await mark(admin, groupId, backlog, Math.min(below, letters[failedAt]?.offset ?? below));
    if (failedAt >= 0) throw (outcomes[failedAt] as PromiseRejectedResult).reason;
  };
  if (selection !== undefined) {
    for (const [backlog, letters] of await selected(clients, groupId, backlogs, selection)) {
      await send(backlog, letters, backlog.from);
    }
    return result;
  }
  for (const backlog of backlogs) {
    for await (const page of pagesOf(clients, backlog)) {
      for (let at = 0; at < page.length; at += SELECTED_LETTERS) {
        const some = page.slice(at, at + SELECTED_LETTERS);
        const below = (some.at(-1) as RawRecord).offset + 1;
        await send(
          backlog,
          some.filter((each) => isDead(each, groupId, backlog)),
          below,
        );
        for (const { offset } of some) backlog.sent.delete(offset);
      }
    }
  }
  return result;
}

async function jobsOf(
  clients: QueueClients,
  groupId: string,
  topics: ReadonlySet<string>,
  letters: readonly RawRecord[],
): Promise<(Job | undefined)[]> {
  const jobs: (Job | undefined)[] = [];
  for (const letter of letters) {
    const job = jobOf(letter);
    const { topic } = letterOf(letter);
    const isEmpty = job.key === null && job.value === null && job.headers.length === 0;
    // Anyone who can write a letter chooses its headers, and the caller may have wider rights.
    if (!topics.has(topic) && !isEmpty) {
      const message = `the dead letter ${nameOf(letter)} names the topic "${topic}", which share group ${groupId} does not read`;
      throw new OttlaError("INVALID_REQUEST", message);
    }
    if (!isEmpty) jobs.push(job);
    else jobs.push(topics.has(topic) ? await originalOf(clients, letter) : undefined);
  }
  return jobs;
}

/** The record that a letter without content points to, if its topic still has it. */
async function originalOf(clients: QueueClients, letter: RawRecord): Promise<Job | undefined> {
  const number = (name: string): number => Number(headerText(letter, HEADER + name) ?? Number.NaN);
  const place = { topic: letterOf(letter).topic, partition: number("partition") };
  const from = number("offset");
  try {
    const [start] = await clients.admin.listOffsets([{ ...place, offset: "beginning" }]);
    const [end] = await clients.admin.listOffsets([{ ...place, offset: "end" }]);
    if (!(start && end && start.offset <= from && from < end.offset)) return undefined;
    const [record] = await clients.read({ ...place, from, to: from + 1 });
    // A later record belongs to another topic of the same name.
    return record?.offset === from && record.timestamp <= letter.timestamp
      ? jobOf(record)
      : undefined;
  } catch (thrown) {
    const { code, retriable } = toOttlaError(thrown);
    if (!retriable || code === "CORRUPT_MESSAGE" || code === "UNKNOWN_TOPIC_OR_PARTITION")
      return undefined;
    throw thrown;
  }
}

async function sendJob(clients: QueueClients, letter: RawRecord, job: Job): Promise<void> {
  const { topic } = letterOf(letter);
  let refusal: OttlaError | undefined;
  for (const compression of COMPRESSIONS) {
    try {
      await clients.send(topic, job, compression);
      return;
    } catch (thrown) {
      if (toOttlaError(thrown).code !== "MESSAGE_TOO_LARGE") throw thrown;
      refusal ??= toOttlaError(thrown);
    }
  }
  const message = `the job of dead letter ${nameOf(letter)} is too large for topic ${topic}, even compressed: ${refusal?.message}`;
  throw new OttlaError("MESSAGE_TOO_LARGE", message, { cause: refusal });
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

function nameOf({ offset, partition }: DeadLetterId): string {
  return `${partition}:${offset}`;
}
