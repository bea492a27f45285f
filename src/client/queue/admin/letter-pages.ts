/**
 * Pages through dead letters, newest first. A cursor has the offset below which each partition goes on. The `before`
 * of a redrive or a discard has the same form.
 */
import { murmur2 } from "../../../core/base/murmur2.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { RawRecord } from "../../consumer/core/messages.ts";
import { type Backlog, isDead, pagesOf, type QueueClients } from "./letters.ts";
import type { QueueDeadLetter } from "./types.ts";

export interface PageRequest<Letter> {
  readonly limit: number;
  readonly cursor?: string | undefined;
  /** Called as each letter is read, so that a page keeps only what it shows. */
  readonly show: (letter: RawRecord) => Letter;
  readonly bytesOf?: (letter: Letter) => number;
}

export interface LetterPage<Letter> {
  readonly letters: readonly Letter[];
  readonly cursor: string | null;
}

const PAGE_BYTES = 32 * 1024 * 1024;
/** Other groups may share the topic, so a partition is searched in up to this many growing steps. */
const STEPS_COUNT = 4;
/** In a cursor, the entry with this number identifies the topics that the other entries refer to. */
const TOPICS_ENTRY = 999_999_999;

export async function letterPage<Letter extends QueueDeadLetter>(
  clients: QueueClients,
  groupId: string,
  backlogs: readonly Backlog[],
  request: PageRequest<Letter>,
): Promise<LetterPage<Letter>> {
  const { bytesOf, cursor, limit, show } = request;
  const ends =
    cursor === undefined ? undefined : parseEnds(cursor, "cursor", "the cursor of an earlier page");
  if (ends?.has(TOPICS_ENTRY) && ends.get(TOPICS_ENTRY) !== topicsHash(backlogs, ends)) {
    const message = `the dead-letter topic of ${groupId} was changed or created again since the earlier page; start again without a cursor`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "cursor" });
  }
  const next = new Map<number, number>();
  /** The next page begins with the letters that do not fit. */
  const trimmed = (all: Letter[]): Letter[] => {
    let bytes = 0;
    const count = all.findIndex((letter, at) => {
      const isOver = at === limit || bytes >= PAGE_BYTES;
      bytes += bytesOf?.(letter) ?? 0;
      return isOver;
    });
    for (const { offset, partition } of count < 0 ? [] : all.splice(count)) {
      next.set(partition, Math.max(next.get(partition) ?? 0, offset + 1));
    }
    return all;
  };
  let letters: Letter[] = [];
  for (const backlog of backlogs) {
    const partition = backlog.number;
    let to = ends === undefined ? backlog.to : Math.min(backlog.to, ends.get(partition) ?? 0);
    let own: Letter[] = [];
    for (let step = 0; step < STEPS_COUNT && to > backlog.from; step++) {
      const from = Math.max(backlog.from, to - limit * 4 ** step);
      let older: Letter[] = [];
      for await (const page of pagesOf(clients, { ...backlog, from, to })) {
        const dead = page.filter((each) => isDead(each, groupId, backlog));
        older = trimmed([
          ...dead.reverse().map((each) => ({ ...show(each), partition })),
          ...older,
        ]);
      }
      own = trimmed([...own, ...older]);
      to = from;
      if (own.length === limit || next.has(partition)) break;
    }
    if (to > backlog.from && !next.has(partition)) next.set(partition, to);
    letters = trimmed(merged(letters, own));
  }
  return { letters, cursor: next.size === 0 ? null : endsText(backlogs, next) };
}

/** Stands for the letters in these backlogs, and for no later one. */
export function beforeOf(backlogs: readonly Backlog[]): string {
  const filled = backlogs.filter(({ from, to }) => from < to);
  return endsText(backlogs, new Map(filled.map(({ number, to }) => [number, to])));
}

/** The parts of the backlogs that `beforeOf` stood for. */
export function backlogsBefore(
  backlogs: readonly Backlog[],
  groupId: string,
  before: string | undefined,
): readonly Backlog[] {
  if (before === undefined) return backlogs;
  const ends = parseEnds(before, "before", "the deadBefore of the queue's description");
  if (ends.get(TOPICS_ENTRY) !== topicsHash(backlogs, ends)) {
    const message = `the dead-letter topic of ${groupId} was changed or created again since its letters were counted; look at them again`;
    throw new OttlaError("PREVIEW_OUTDATED", message, { field: "before" });
  }
  return backlogs.map((backlog) => {
    const to = Math.max(backlog.from, Math.min(backlog.to, ends.get(backlog.number) ?? 0));
    return { ...backlog, to, sent: new Set([...backlog.sent].filter((offset) => offset < to)) };
  });
}

function endsText(backlogs: readonly Backlog[], ends: ReadonlyMap<number, number>): string {
  const entries = [...ends, [TOPICS_ENTRY, topicsHash(backlogs, ends)]];
  return entries.map((entry) => entry.join("-")).join(".");
}

function topicsHash(backlogs: readonly Backlog[], ends: ReadonlyMap<number, number>): number {
  const named = backlogs.filter(({ number }) => ends.has(number));
  return murmur2(Buffer.from(named.map(({ topicId }) => topicId).join())) >>> 0;
}

/** Keeps each partition's order, because the letters' timestamps come from several clocks. */
function merged<Letter extends QueueDeadLetter>(left: Letter[], right: Letter[]): Letter[] {
  const all: Letter[] = [];
  while (left[0] !== undefined && right[0] !== undefined) {
    all.push((left[0].timestamp >= right[0].timestamp ? left : right).shift() as Letter);
  }
  return [...all, ...left, ...right];
}

function parseEnds(text: string, field: string, expected: string): Map<number, number> {
  const entries = text.split(".").map((entry) => /^(\d{1,9})-(\d{1,15})$/.exec(entry));
  if (entries.includes(null)) {
    const message = `${field} is ${JSON.stringify(text.slice(0, 100))}; expected ${expected}`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field });
  }
  return new Map(entries.map((match) => [Number(match?.[1]), Number(match?.[2])]));
}
