/** Writes the jobs of dead letters to their topics again, or discards the letters. */
import { LETTERS_SOURCES } from "../../../core/config/letter-keys.ts";
import { defaultLetterTopic } from "../../../core/model/dead-letters.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import type { Admin } from "../../admin/admin.ts";
import type { RawRecord } from "../../consumer/core/messages.ts";
import { headerText } from "../../consumer/headers.ts";
import {
  addMarks,
  type Backlog,
  deadCount,
  HEADER,
  isDead,
  type Job,
  jobOf,
  letterOf,
  markableCount,
  marksOf,
  orIfDenied,
  pagesOf,
  type QueueClients,
  tooManyMarks,
} from "./letters.ts";
import { queueBacklogs } from "./operations.ts";
import type { DeadLetterId, DiscardResult, RedriveResult } from "./types.ts";

const REFUSALS = /^(MESSAGE_TOO_LARGE|INVALID_RECORD|TOPIC_AUTHORIZATION_FAILED)$/;
const GONE = /^(CORRUPT_MESSAGE|UNKNOWN_TOPIC_OR_PARTITION|INVALID_ARGUMENT)$/;
const STEP_COUNT = 250;
/** A job may have fitted into its topic only because its producer compressed it. */
const COMPRESSIONS = ["none", "gzip", "zstd", "lz4"] as const;

/**
 * A letter is marked after its job is written, so a call that fails may have sent some unmarked. A
 * letter that its topic cannot take stays a dead letter, and fails the call after the others are sent.
 */
export async function redrive(
  clients: QueueClients,
  groupId: string,
  selection: readonly DeadLetterId[] | undefined,
): Promise<RedriveResult> {
  const { admin } = clients;
  const backlogs = await queueBacklogs(admin, groupId);
  const topics = new Set([
    ...(await admin.listShareGroupOffsets(groupId)).map(({ topic }) => topic),
    ...(await recordedSources(admin, groupId, backlogs)),
  ]);
  const run = new Redrive(clients, groupId, topics);
  if (selection === undefined) for (const backlog of backlogs) await run.sendAll(backlog);
  else {
    for (const [backlog, letters] of await selected(clients, groupId, backlogs, selection)) {
      for (const { offset } of letters) backlog.sent.delete(offset);
      await run.send(backlog, letters, backlog.from);
    }
  }
  return run.result();
}

/** Marks the letters as a redrive does, and sends nothing. */
export async function discard(
  clients: QueueClients,
  groupId: string,
  selection: readonly DeadLetterId[] | undefined,
): Promise<DiscardResult> {
  const backlogs = await queueBacklogs(clients.admin, groupId);
  const discarded = selection?.length ?? deadCount(backlogs);
  const chosen =
    selection === undefined
      ? backlogs.filter(({ from, to }) => from < to)
      : [...(await selected(clients, groupId, backlogs, selection)).keys()];
  await Promise.all(
    chosen.map(async (backlog) => {
      const marks = marksOf(backlog.sent, selection === undefined ? backlog.to : backlog.from);
      if (marks !== undefined) await addMarks(clients.admin, groupId, backlog, marks);
    }),
  );
  return { discarded };
}

/** The topics that the broker has taken letters from, which a deleted queue no longer reads. */
async function recordedSources(
  admin: Admin,
  groupId: string,
  backlogs: readonly Backlog[],
): Promise<readonly string[]> {
  const name = defaultLetterTopic(groupId);
  if (!backlogs.some(({ topic }) => topic === name)) return [];
  const [described] = await admin.describeConfigs([{ type: "topic", name }]).catch(orIfDenied([]));
  return described?.entries.find(({ key }) => key === LETTERS_SOURCES)?.value.split(",") ?? [];
}

class Redrive {
  readonly #clients: QueueClients;
  readonly #groupId: string;
  readonly #topics: ReadonlySet<string>;
  readonly #counts = { sent: 0, skipped: 0 };
  #refusal: OttlaError | undefined;
  #hasMarked = false;

  constructor(clients: QueueClients, groupId: string, topics: ReadonlySet<string>) {
    this.#clients = clients;
    this.#groupId = groupId;
    this.#topics = topics;
  }

  result(): RedriveResult {
    if (this.#refusal === undefined) return this.#counts;
    const { code, message } = this.#refusal;
    const text = `${message}; it stays a dead letter (other letters sent back: ${this.#counts.sent})`;
    throw new OttlaError(code, text, { cause: this.#refusal });
  }

  async sendAll(backlog: Backlog): Promise<void> {
    const { sent } = backlog;
    /** The first letter that stays. */
    let left: number | undefined;
    for await (const page of pagesOf(this.#clients, backlog)) {
      for (let at = 0; at < page.length;) {
        const room = markableCount(backlog, left ?? (page[at] as RawRecord).offset);
        const some = page.slice(at, at + Math.max(1, Math.min(STEP_COUNT, room)));
        at += some.length;
        const dead = some.filter((each) => isDead(each, this.#groupId, backlog));
        for (const each of some) if (!dead.includes(each)) sent.add(each.offset);
        const below = left ?? (some.at(-1) as RawRecord).offset + 1;
        if (!(await this.send(backlog, dead, below))) return;
        left ??= dead.find(({ offset }) => !sent.has(offset))?.offset;
        if (left === undefined) for (const { offset } of some) sent.delete(offset);
      }
    }
  }

  /** False if too many letters stay to remember further ones that were sent. */
  async send(backlog: Backlog, letters: readonly RawRecord[], below: number): Promise<boolean> {
    const { sent } = backlog;
    const marksFor = (done: ReadonlySet<number>) =>
      marksOf(
        done,
        letters.reduce(
          (least, { offset }) => (done.has(offset) ? least : Math.min(least, offset)),
          below,
        ),
      );
    const own = letters.filter((letter) => this.#isOwn(letter));
    if (marksFor(new Set([...sent, ...own.map(({ offset }) => offset)])) === undefined)
      return false;
    const jobs: (Job | OttlaError | undefined)[] = [];
    for (const letter of own) jobs.push(await this.#jobOf(letter).catch(asRefusal));
    // A caller who may not store the marks must send nothing, or each try would repeat the jobs.
    if (!this.#hasMarked) await this.#mark(backlog, marksFor(sent));
    // With the time of a clock that is behind, the jobs would expire while their letters count as sent.
    const timestamp = await this.#clients.admin.clusterTime();
    const sendOne = async (letter: RawRecord, at: number): Promise<void> => {
      const job = jobs[at];
      if (job instanceof OttlaError) throw job;
      if (job !== undefined)
        await sendJob(this.#clients, letter, { ...job, ...(timestamp && { timestamp }) });
      this.#counts[job === undefined ? "skipped" : "sent"]++;
      sent.add(letter.offset);
    };
    const outcomes = await Promise.allSettled(own.map(sendOne));
    // One invalid job fails its whole batch, so each of them is tried alone.
    for (const [at, one] of outcomes.entries()) {
      if (one.status === "fulfilled" || toOttlaError(one.reason).code !== "INVALID_RECORD")
        continue;
      [outcomes[at]] = await Promise.allSettled([sendOne(own[at] as RawRecord, at)]);
    }
    const marks = marksFor(sent);
    await this.#mark(backlog, marks);
    for (const outcome of outcomes) {
      if (outcome.status === "fulfilled") continue;
      const error = toOttlaError(outcome.reason);
      if (!REFUSALS.test(error.code)) throw error;
      this.#refusal ??= error;
    }
    return marks !== undefined;
  }

  async #mark(backlog: Backlog, marks: ReturnType<typeof marksOf>): Promise<void> {
    if (marks === undefined) return;
    await addMarks(this.#clients.admin, this.#groupId, backlog, marks);
    this.#hasMarked = true;
  }

  /** Anyone who can write a letter chooses its headers, and the caller may have wider rights. */
  #isOwn(letter: RawRecord): boolean {
    const { topic } = letterOf(letter);
    if (this.#topics.has(topic) || isEmpty(jobOf(letter))) return true;
    const message = `the dead letter ${nameOf(letter)} names the topic "${topic}", which share group ${this.#groupId} does not read`;
    this.#refusal ??= new OttlaError("INVALID_REQUEST", message);
    return false;
  }

  async #jobOf(letter: RawRecord): Promise<Job | undefined> {
    const job = jobOf(letter);
    if (!isEmpty(job)) return job;
    return this.#topics.has(letterOf(letter).topic)
      ? await originalOf(this.#clients, letter)
      : undefined;
  }
}

function asRefusal(thrown: unknown): OttlaError {
  const error = toOttlaError(thrown);
  if (!REFUSALS.test(error.code)) throw error;
  return error;
}

function isEmpty({ headers, key, value }: Job): boolean {
  return key === null && value === null && headers.length === 0;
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
    // A skipped letter is given up, so any failure that leaves the job in its topic must keep the letter.
    const { code } = toOttlaError(thrown);
    if (GONE.test(code)) return undefined;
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
  for (const id of selection) {
    const { offset, partition } = id;
    const backlog = backlogs.find(
      (one) => one.number === partition && one.from <= offset && offset < one.to,
    );
    const [letter] = backlog
      ? await clients.read({ ...backlog, from: offset, to: offset + 1 })
      : [];
    if (backlog === undefined || letter === undefined || !isDead(letter, groupId, backlog)) {
      const message = `${nameOf(id)} is not a dead letter of ${groupId}, or was sent back or discarded before`;
      throw new OttlaError("INVALID_REQUEST", message, { field: "letters" });
    }
    if (marksOf(backlog.sent.add(offset), backlog.from) === undefined) throw tooManyMarks();
    found.set(backlog, [...(found.get(backlog) ?? []), letter]);
  }
  return found;
}

function nameOf({ offset, partition }: DeadLetterId): string {
  return `${partition}:${offset}`;
}
