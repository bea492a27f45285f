/** Counts a queue's own letters. Others may write to a named topic too, so its letters are read, each once. */
import { Lru } from "../../../core/base/lru.ts";
import { isDefaultLetterTopic } from "../../../core/model/dead-letters.ts";
import { type Backlog, deadCount, isOf, pagesOf, type QueueClients } from "./letters.ts";

/** Offsets from the first to below the second. */
type Run = readonly [number, number];

/** Which offsets from `from` to below `to` hold letters of one queue. */
export interface Survey {
  readonly from: number;
  readonly to: number;
  readonly runs: readonly Run[];
}

export interface LetterCount {
  readonly count: number;
  /** False if `backlogs` end before their topics do. */
  readonly complete: boolean;
  /** What was counted. */
  readonly backlogs: readonly Backlog[];
}

/** One count reads at most this much, and the next one continues. */
const READ_BYTES = 32 * 1024 * 1024;
/** About the size of a letter's headers. */
const LETTER_BYTES = 320;
const REMEMBERED_RUNS = 200_000;

export class OwnLetters {
  readonly #surveys = new Lru<string, Survey>();

  async count(
    clients: Pick<QueueClients, "read">,
    groupId: string,
    all: readonly Backlog[],
  ): Promise<LetterCount> {
    const budget = { bytes: READ_BYTES };
    const backlogs: Backlog[] = [];
    let count = 0;
    for (const backlog of all) {
      const survey = await this.survey(clients, groupId, backlog, budget);
      const counted = { ...backlog, to: Math.min(backlog.to, survey.to) };
      count += countIn(survey, counted);
      backlogs.push(counted);
    }
    return { count, complete: all.every(({ to }, at) => to === backlogs[at]?.to), backlogs };
  }

  async survey(
    clients: Pick<QueueClients, "read">,
    groupId: string,
    backlog: Backlog,
    budget = { bytes: Infinity },
  ): Promise<Survey> {
    const { from, partition, to: end, topicId } = backlog;
    if (!needsReading(backlog)) return { from, to: end, runs: [[from, end]] };
    const key = `${topicId} ${partition} ${groupId}`;
    const known = this.#surveys.get(key);
    const fits = known !== undefined && known.from <= from && from <= known.to && known.to <= end;
    const runs = fits ? known.runs.filter(([, runEnd]) => runEnd > from) : [];
    let to = fits ? known.to : from;
    if (budget.bytes > 0) {
      for await (const page of pagesOf(clients, { ...backlog, from: to })) {
        for (const letter of page) {
          const { offset } = letter;
          budget.bytes -= LETTER_BYTES + (letter.key?.length ?? 0) + (letter.value?.length ?? 0);
          to = offset + 1;
          if (!isOf(letter, groupId)) continue;
          const first = runs.at(-1)?.[1] === offset ? (runs.pop() as Run)[0] : offset;
          runs.push([first, to]);
        }
        if (budget.bytes <= 0) break;
      }
      if (budget.bytes > 0) to = end;
    }
    const survey = { from, to, runs };
    this.#surveys.set(key, survey, 10 + runs.length);
    this.#surveys.trim(REMEMBERED_RUNS);
    return survey;
  }
}

/** Only the brokers write to a default topic, and only for its queue. */
export function needsReading(backlog: Backlog): boolean {
  return !isDefaultLetterTopic(backlog.topic) && deadCount([backlog]) > 0;
}

/** The surveyed letters that are still in the backlog. */
export function countIn({ runs }: Survey, { from, sent, to }: Backlog): number {
  const marked = [...sent].sort((left, right) => left - right);
  let count = 0;
  let at = 0;
  for (const run of runs) {
    const [first, end] = [Math.max(run[0], from), Math.min(run[1], to)];
    count += Math.max(0, end - first);
    for (; (marked[at] ?? Infinity) < end; at++) if ((marked[at] as number) >= first) count--;
  }
  return count;
}
