/** Pages through dead letters, newest first. A cursor has the offset below which each partition goes on. */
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
  const ends = cursor === undefined ? undefined : parseCursor(cursor);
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
  if (next.size === 0) return { letters, cursor: null };
  next.set(TOPICS_ENTRY, topicsHash(backlogs, next));
  return { letters, cursor: [...next].map((entry) => entry.join("-")).join(".") };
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

function parseCursor(cursor: string): Map<number, number> {
  return new Map(
    cursor.split(".").map((entry) => {
      const match = /^(\d{1,9})-(\d{1,15})$/.exec(entry);
      if (match !== null) return [Number(match[1]), Number(match[2])];
      const message = `cursor is ${JSON.stringify(cursor.slice(0, 100))}; expected the cursor of an earlier page`;
      throw new OttlaError("INVALID_ARGUMENT", message, { field: "cursor" });
    }),
  );
}
