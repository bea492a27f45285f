/**
 * Follows the other tasks' times, which they commit with their offsets. The order of the questions
 * matters: first the watermarks, then the ends of the repartition partitions, then the number of writers.
 */
import { abortable } from "../../client/abort.ts";
import { ChangeSignal } from "../../client/change-signal.ts";
import type { PartitionState } from "../../client/consumer/core/partition-state.ts";
import { NO_TIME, NO_WATERMARK, type Watermark } from "../core/time/input.ts";
import { decodeNote, outletId, type TimeNote } from "../core/time/stamps.ts";
import { timeNoteOf } from "./core/commit-notes.ts";
import type { Committed } from "./core/continuity.ts";
import { isMinorNews, type UpstreamMarks } from "./core/upstream-marks.ts";
import { confirmedEnds, QUESTION_TIMEOUT_MS } from "./log-ends.ts";
import type { Task, TaskParts } from "./task.ts";

/** The offsets are read at once after an own commit, and less often while they stay the same. */
const PAUSE_STEP_MS = 15;
const BUSY_PAUSE_MS = 75;
const MAX_PAUSE_MS = 600;
/** Readers wait for their slowest writer, so news of the others can wait this long for the next mark. */
const MINOR_NEWS_MS = 500;

type Note = TimeNote & Pick<Committed, "metadata" | "offset">;

/** The commits of one topic. The object is replaced when any of them changes. */
interface Commits {
  readonly notes: ReadonlyMap<number, Note>;
  /** Counts the changes that were more than minor news. */
  readonly version: number;
}

interface Reader {
  readonly task: Task;
  readonly input: PartitionState;
  readonly marks: UpstreamMarks;
  readonly upstream: string;
  readonly commits: Commits | undefined;
}

export class GroupProgress {
  /** The largest time in each topic. */
  readonly seen = new Map<string, number>();
  readonly #parts: TaskParts;
  readonly #tasks: () => readonly Task[];
  readonly #due = new ChangeSignal();
  readonly #commits = new Map<string, Commits>();
  readonly #told = new WeakMap<UpstreamMarks, { commits: Commits | undefined; atMs: number }>();
  readonly #askedLeaders = new Set<number>();
  #pauseMs = 0;

  constructor(parts: TaskParts, tasks: () => readonly Task[]) {
    this.#parts = parts;
    this.#tasks = tasks;
  }

  hurry(): void {
    this.#pauseMs = 0;
    this.#due.notify();
  }

  /** A failure only delays progress. A task that keeps waiting says so itself. */
  async run(signal: AbortSignal): Promise<void> {
    const { timers } = this.#parts.clients.environment;
    for (;;) {
      const due = this.#due.next;
      this.#pauseMs = Math.min(this.#pauseMs + PAUSE_STEP_MS, MAX_PAUSE_MS);
      if (
        this.#tasks().some(
          ({ isRunning, subtopology }) =>
            isRunning && (subtopology.isLinked || subtopology.holdsResults),
        )
      ) {
        await this.#read(signal).catch(() => undefined);
        this.#tellAll(signal);
      }
      const timer = timers.after(this.#pauseMs, () => this.#due.notify());
      await abortable(due, signal).finally(() => timer.cancel());
    }
  }

  async #read(signal: AbortSignal): Promise<void> {
    const { clients, settings } = this.#parts;
    const call = { signal, timeoutMs: QUESTION_TIMEOUT_MS };
    const listed = this.#parts.runsAll()
      ? []
      : await clients.admin.listGroupOffsets(settings.applicationId, call);
    // The group shows a commit only after its markers, so the instance knows its own sooner.
    const own = this.#tasks().flatMap(({ committed, isRunning }) => (isRunning ? committed : []));
    for (const [topic, offsets] of Map.groupBy([...listed, ...own], (each) => each.topic))
      this.#note(topic, offsets);
  }

  /** The last offset of each partition counts. */
  #note(topic: string, offsets: readonly Committed[]): void {
    const { notes: known, version = 0 } = this.#commits.get(topic) ?? {};
    const latest = new Map(offsets.map((each) => [each.partition, each]));
    const notes = new Map<number, Note>();
    let hasChanged = latest.size !== known?.size;
    for (const { metadata, offset, partition } of latest.values()) {
      const note = known?.get(partition);
      const isSame = note?.metadata === metadata && note.offset === offset;
      notes.set(
        partition,
        isSame ? note : { metadata, offset, ...decodeNote(timeNoteOf(metadata)) },
      );
      hasChanged ||= !isSame;
    }
    if (!hasChanged) return;
    const isMinor = known !== undefined && isMinorNews(known, notes);
    this.#commits.set(topic, { notes, version: isMinor ? version : version + 1 });
    this.seen.set(topic, Math.max(NO_TIME, ...[...notes.values()].map(({ seenMs }) => seenMs)));
    this.#pauseMs = BUSY_PAUSE_MS;
  }

  /** An unreachable leader holds up only its own partitions. */
  #tellAll(signal: AbortSignal): void {
    const readers = this.#tasks().flatMap((task) => (task.isRunning ? this.#outdated(task) : []));
    const nowMs = this.#parts.clients.nowMs();
    const isDue = ({ commits, marks }: Reader): boolean => {
      const told = this.#told.get(marks);
      // Without any news, the reader has records whose commit is unknown.
      if (told === undefined || told.commits === commits) return true;
      return told.commits?.version !== commits?.version || nowMs - told.atMs >= MINOR_NEWS_MS;
    };
    for (const leader of new Set(readers.filter(isDue).map(({ input }) => input.leader))) {
      if (this.#askedLeaders.has(leader)) continue;
      this.#askedLeaders.add(leader);
      const done = (): void => void this.#askedLeaders.delete(leader);
      const led = readers.filter(({ input }) => input.leader === leader);
      this.#tell(led, signal).then(done, done);
    }
  }

  #outdated(task: Task): Reader[] {
    return task.inputs.flatMap((input) => {
      const marks = task.marks.get(input.topic);
      if (marks === undefined) return [];
      const upstream = task.subtopology.writers.get(input.topic)!;
      const commits = this.#commits.get(upstream);
      const { latest } = marks;
      // A transaction's marker alone needs no mark.
      const hasGrown =
        latest === undefined || (input.lastStableOffset > latest.end && task.hasUnqueued(input));
      return hasGrown || commits !== this.#told.get(marks)?.commits
        ? [{ task, input, marks, upstream, commits }]
        : [];
    });
  }

  async #tell(readers: readonly Reader[], signal: AbortSignal): Promise<void> {
    const { change, cluster, group } = this.#parts.feed;
    const inputs = readers.map(({ input }) => input);
    const ends = await confirmedEnds(cluster, inputs, signal);
    const topics = [...new Set(readers.map(({ upstream }) => upstream))];
    const call = { signal, timeoutMs: QUESTION_TIMEOUT_MS, allowAutoTopicCreation: false };
    const described = (await cluster.refresh(topics, call)).topics;
    const counts = new Map(described.map(({ name, partitions }) => [name, partitions.length]));
    const byTopic = new Map<string, Watermark[]>();
    const atMs = this.#parts.clients.nowMs();
    for (const [at, { commits, input, marks, task, upstream }] of readers.entries()) {
      const [end, count] = [ends[at]?.offset, counts.get(upstream)];
      if (end === undefined || !count) continue;
      const watermarks = byTopic.get(input.topic) ?? watermarksOf(commits, input.topic, count);
      byTopic.set(input.topic, watermarks);
      if (watermarks.length !== (marks.latest?.watermarks ?? watermarks).length)
        group.refreshTopics();
      marks.add({ end, watermarks });
      this.#told.set(marks, { commits, atMs });
      task.wake();
    }
    change.notify();
  }
}

/** One for each writer of the repartition topic. */
function watermarksOf(commits: Commits | undefined, topic: string, count: number): Watermark[] {
  // The broker that answered may not know of an added partition yet.
  const length = Math.max(count - 1, ...(commits?.notes.keys() ?? [])) + 1;
  const id = outletId(topic);
  return Array.from(
    { length },
    (_, writer) => commits?.notes.get(writer)?.outlets.get(id) ?? NO_WATERMARK,
  );
}
