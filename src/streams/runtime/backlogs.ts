/**
 * Finds the `Backlog` of each of a task's inputs. The ledger passes it on to the task's later owners.
 * Without a ledger, they know none and process every copy.
 */
import type { Backlog } from "../core/kept-records.ts";
import { notedOffset } from "./core/commit-notes.ts";
import type { Committed } from "./core/continuity.ts";
import { type Input, ledgerRows, type StoredBacklog } from "./core/ledger-entries.ts";
import type { TaskInput } from "./core/starts.ts";
import { Ledger } from "./state/ledger.ts";
import type { StateParts } from "./state/task-state.ts";

export class Backlogs {
  readonly #parts: Pick<StateParts, "clients" | "topics">;
  readonly #byTopic = new Map<string, StoredBacklog | undefined>();

  constructor(parts: Pick<StateParts, "clients" | "topics">) {
    this.#parts = parts;
  }

  of(topic: string): Backlog | undefined {
    const backlog = this.#byTopic.get(topic);
    return backlog?.topicId === this.#parts.topics.history.ids.get(topic) ? backlog : undefined;
  }

  /**
   * Call it at each start of the task, once the ledger is read. An input with a new backlog is returned
   * with its first offset in `from`, so that the task notices if any of it expires unread.
   */
  async open(inputs: readonly TaskInput[], signal: AbortSignal): Promise<TaskInput[]> {
    const opened: TaskInput[] = [];
    for (const input of inputs) opened.push(await this.#open(input, signal));
    return opened;
  }

  async #open(input: TaskInput, signal: AbortSignal): Promise<TaskInput> {
    const { clients, topics } = this.#parts;
    const { partition, topic } = input;
    // A reset deletes a repartition topic with its copies.
    if (topics.isInternal(topic)) return input;
    if (isOwn(input)) {
      if (topics.hasLedger) this.#byTopic.set(topic, topics.history.entries.backlog(input));
      return input;
    }
    const [log] = await clients.highWatermarks(topic, [partition], signal);
    const start = input.from ?? (await clients.logStart(topic, partition, signal));
    const backlog = { topicId: topics.history.ids.get(topic), start, end: log?.offset ?? 0 };
    this.#byTopic.set(topic, backlog);
    if (backlog.end <= start) return input;
    if (topics.hasLedger) await this.#store(input, backlog, signal);
    return { ...input, from: start };
  }

  async #store(input: Input, backlog: StoredBacklog, signal: AbortSignal): Promise<void> {
    const { clients, topics } = this.#parts;
    const { applicationId } = topics.history;
    const offsets = await clients.groupOffsets(applicationId, { requireStable: false, signal });
    const now = offsets.find(
      ({ partition, topic }) => topic === input.topic && partition === input.partition,
    );
    // The task has a newer owner, which may have kept a record before the backlog's end was read.
    if (now !== undefined && isOwn(now)) return;
    await new Ledger(clients, applicationId).write([ledgerRows.backlog(input, backlog)], signal);
  }
}

function isOwn({ metadata, offset }: Committed): boolean {
  return notedOffset(metadata) === offset;
}
