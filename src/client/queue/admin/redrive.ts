/** Writes the jobs of dead letters to their topics again, or discards the letters. */
import { count } from "../../../core/base/text.ts";
import { LETTERS_SOURCES } from "../../../core/config/letter-keys.ts";
import { defaultLetterTopic } from "../../../core/model/dead-letters.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import type { Admin } from "../../admin/admin.ts";
import type { RawRecord } from "../../consumer/core/messages.ts";
import { headerText } from "../../consumer/headers.ts";
import { backlogsBefore } from "./letter-pages.ts";
import {
  type Backlog,
  deadCount,
  HEADER,
  isDead,
  isOf,
  type Job,
  jobOf,
  letterOf,
  type Marks,
  orIfDenied,
  pagesOf,
  type QueueClients,
} from "./letters.ts";
import { claimableMarks, markableCount, PartitionMarks, tooManyMarks } from "./marks.ts";
import { queueBacklogs } from "./operations.ts";
import { countIn, OwnLetters } from "./own-letters.ts";
import type { DeadLetterId, DiscardOptions, DiscardResult, RedriveResult } from "./types.ts";

type Store = (added?: Marks) => Promise<void>;

const REFUSALS = /^(MESSAGE_TOO_LARGE|INVALID_RECORD|TOPIC_AUTHORIZATION_FAILED)$/;
const GONE = /^(CORRUPT_MESSAGE|UNKNOWN_TOPIC_OR_PARTITION|INVALID_ARGUMENT)$/;
const STEP_COUNT = 250;
/** Selected letters are read one by one, and each may have megabytes. */
const SELECTED_STEP_COUNT = 20;
/** A job may have fitted into its topic only because its producer compressed it. */
const COMPRESSIONS = ["none", "gzip", "zstd", "lz4"] as const;

/**
 * A letter is marked after its job is written, so a call that fails may have sent some unmarked. A letter that
 * its topic cannot take stays a dead letter. The call rejects with that refusal after the others are sent.
 */
export async function redrive(
  clients: QueueClients,
  groupId: string,
  request: DiscardOptions,
): Promise<RedriveResult> {
  const { admin } = clients;
  const chosen = await choose(clients, groupId, request);
  const topics = new Set([
    ...(await admin.listShareGroupOffsets(groupId)).map(({ topic }) => topic),
    ...(await recordedSources(admin, groupId, [...chosen.parts.keys()])),
  ]);
  const run = new Redrive(clients, groupId, topics, chosen.goneCount);
  try {
    for (const [part, offsets] of chosen.parts) {
      await new PartitionMarks(clients, groupId, part).whileClaimed((backlog, store) =>
        offsets ? run.sendSelected(backlog, offsets, store) : run.sendAll(backlog, store),
      );
    }
  } catch (thrown) {
    throw interrupted(thrown, "sent back", run.sentCount);
  }
  return run.result();
}

/** Marks the letters as a redrive does, and sends nothing. */
export async function discard(
  clients: QueueClients,
  groupId: string,
  request: DiscardOptions,
  own = new OwnLetters(),
): Promise<DiscardResult> {
  const chosen = await choose(clients, groupId, request);
  let { goneCount } = chosen;
  let discarded = 0;
  try {
    for (const [backlog, offsets] of chosen.parts) {
      const marks = new PartitionMarks(clients, groupId, backlog);
      if (offsets === undefined) {
        const survey = await own.survey(clients, groupId, backlog);
        discarded += countIn(survey, await marks.add({ offset: backlog.to, metadata: "" }));
        continue;
      }
      const before = await marks.add(marksWith(backlog, offsets));
      const leftCount = offsets.filter((offset) => isLeft(before, offset)).length;
      discarded += leftCount;
      goneCount += offsets.length - leftCount;
    }
  } catch (thrown) {
    throw interrupted(thrown, "discarded", discarded);
  }
  const problems = goneProblems(goneCount);
  return { outcome: outcomeOf(discarded, problems), discarded, problems };
}

function outcomeOf(changedCount: number, problems: readonly string[]): DiscardResult["outcome"] {
  if (changedCount === 0) return "nothing";
  return problems.length === 0 ? "done" : "partly";
}

function goneProblems(goneCount: number): string[] {
  if (goneCount === 0) return [];
  return [
    `${count(goneCount, "selected letter")} had been sent back, discarded or removed before.`,
  ];
}

function interrupted(thrown: unknown, verb: string, changedCount: number): unknown {
  if (changedCount === 0 || !(thrown instanceof OttlaError)) return thrown;
  const message = `${thrown.message}; letters ${verb} before that: ${changedCount}`;
  return new OttlaError(thrown.code, message, { cause: thrown });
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
  #goneCount: number;
  #refusedCount = 0;
  /** The first one. */
  #refusal: OttlaError | undefined;
  #hasStopped = false;

  constructor(
    clients: QueueClients,
    groupId: string,
    topics: ReadonlySet<string>,
    goneCount: number,
  ) {
    this.#clients = clients;
    this.#groupId = groupId;
    this.#topics = topics;
    this.#goneCount = goneCount;
  }

  get sentCount(): number {
    return this.#counts.sent;
  }

  result(): RedriveResult {
    const { sent, skipped } = this.#counts;
    const refusal = this.#refusal ?? (this.#hasStopped ? tooManyMarks() : undefined);
    if (refusal !== undefined) {
      const left = this.#hasStopped ? "it stopped early" : `refused: ${this.#refusedCount}`;
      const message = `${refusal.message} (letters sent back: ${sent}; ${left})`;
      throw new OttlaError(refusal.code, message, { cause: refusal });
    }
    const problems = goneProblems(this.#goneCount);
    if (skipped > 0) problems.push(`Skipped ${count(skipped, "letter")} without a job to send.`);
    return { outcome: outcomeOf(sent + skipped, problems), sent, skipped, problems };
  }

  async sendSelected(backlog: Backlog, offsets: readonly number[], store: Store): Promise<void> {
    for (let at = 0; at < offsets.length; at += SELECTED_STEP_COUNT) {
      const letters: RawRecord[] = [];
      for (const offset of offsets.slice(at, at + SELECTED_STEP_COUNT)) {
        const letter = isLeft(backlog, offset) && (await letterAt(this.#clients, backlog, offset));
        if (letter) letters.push(letter);
        else this.#goneCount++;
      }
      if (!(await this.#send(backlog, letters, backlog.from, store))) return;
    }
  }

  async sendAll(backlog: Backlog, store: Store): Promise<void> {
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
        if (!(await this.#send(backlog, dead, below, store))) return;
        left ??= dead.find(({ offset }) => !sent.has(offset))?.offset;
        if (left === undefined) for (const { offset } of some) sent.delete(offset);
      }
    }
  }

  /** False if too many letters stay to remember further ones that were sent. */
  async #send(
    backlog: Backlog,
    letters: readonly RawRecord[],
    below: number,
    store: Store,
  ): Promise<boolean> {
    const { sent } = backlog;
    const marksFor = (done: ReadonlySet<number>) =>
      claimableMarks(
        done,
        letters.reduce(
          (least, { offset }) => (done.has(offset) ? least : Math.min(least, offset)),
          below,
        ),
      );
    const own = letters.filter((letter) => this.#isOwn(letter));
    if (marksFor(new Set([...sent, ...own.map(({ offset }) => offset)])) === undefined) {
      this.#hasStopped = true;
      return false;
    }
    const jobs: (Job | OttlaError | undefined)[] = [];
    for (const letter of own) jobs.push(await this.#jobOf(letter).catch(asRefusal));
    // With the time of a clock that is behind, the jobs would expire while their letters count as sent.
    const timestamp = await this.#clients.admin.clusterTime();
    // Another caller may have taken over while the letters were read.
    if (own.length > 0) await store();
    const sendOne = async (letter: RawRecord, at: number): Promise<void> => {
      const job = jobs[at];
      if (job instanceof OttlaError) throw job;
      if (job !== undefined) await sendJob(this.#clients, letter, { ...job, timestamp });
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
    await store(marks);
    for (const outcome of outcomes) {
      if (outcome.status === "fulfilled") continue;
      const error = toOttlaError(outcome.reason);
      if (!REFUSALS.test(error.code)) throw error;
      this.#refuse(error);
    }
    this.#hasStopped ||= marks === undefined;
    return marks !== undefined;
  }

  #refuse(error: OttlaError): void {
    this.#refusal ??= error;
    this.#refusedCount++;
  }

  /** Anyone who can write a letter chooses its headers, and the caller may have wider rights. */
  #isOwn(letter: RawRecord): boolean {
    const { topic } = letterOf(letter);
    if (this.#topics.has(topic) || isEmpty(jobOf(letter))) return true;
    const message = `the dead letter ${nameOf(letter)} names the topic "${topic}", which share group ${this.#groupId} does not read`;
    this.#refuse(new OttlaError("INVALID_REQUEST", message));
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

interface Choice {
  /** The selected offsets of each backlog, or undefined for all. */
  readonly parts: ReadonlyMap<Backlog, readonly number[] | undefined>;
  /** Selected letters that are no longer dead. */
  readonly goneCount: number;
}

/** Checks the whole selection before anything is changed. */
async function choose(
  clients: QueueClients,
  groupId: string,
  { before, letters }: DiscardOptions,
): Promise<Choice> {
  const backlogs = await queueBacklogs(clients.admin, groupId);
  // For selected letters, this only checks that their offsets still belong to the same topic.
  const counted = backlogsBefore(backlogs, groupId, before);
  if (letters === "all") {
    const filled = counted.filter((backlog) => deadCount([backlog]) > 0);
    return { parts: new Map(filled.map((backlog) => [backlog, undefined])), goneCount: 0 };
  }
  const parts = new Map<Backlog, number[]>();
  let goneCount = 0;
  for (const id of new Map(letters.map((each) => [nameOf(each), each])).values()) {
    const { offset, partition } = id;
    const backlog = backlogs.find((one) => one.number === partition && offset < one.to);
    if (backlog !== undefined && !isLeft(backlog, offset)) {
      goneCount++;
      continue;
    }
    const letter = backlog && (await letterAt(clients, backlog, offset));
    if (backlog === undefined || letter === undefined || !isOf(letter, groupId)) {
      const message = `${nameOf(id)} is not a dead letter of ${groupId}`;
      throw new OttlaError("INVALID_REQUEST", message, { field: "letters" });
    }
    parts.set(backlog, [...(parts.get(backlog) ?? []), offset]);
  }
  for (const [backlog, offsets] of parts) marksWith(backlog, offsets);
  return { parts, goneCount };
}

/** Throws if they do not fit. */
function marksWith({ from, sent }: Backlog, offsets: readonly number[]): Marks {
  const marks = claimableMarks(new Set([...sent, ...offsets]), from);
  if (marks === undefined) throw tooManyMarks();
  return marks;
}

function isLeft({ from, sent }: Backlog, offset: number): boolean {
  return offset >= from && !sent.has(offset);
}

async function letterAt(
  clients: QueueClients,
  backlog: Backlog,
  offset: number,
): Promise<RawRecord | undefined> {
  return (await clients.read({ ...backlog, from: offset, to: offset + 1 }))[0];
}

function nameOf({ offset, partition }: DeadLetterId): string {
  return `${partition}:${offset}`;
}
