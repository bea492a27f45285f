/**
 * Restores the stores of tasks that are to move here, while their owners still run them (KIP-441).
 * The owners give the tasks up once this instance has reported them as caught up.
 */
import type { Subtopology } from "../plan.ts";
import { RETRY_MS } from "./clients.ts";
import { storeNotesOf } from "./core/continuity.ts";
import { taskId } from "./core/task-assignor.ts";
import { sharedController } from "./signals.ts";
import type { StateParts, TaskState } from "./state/task-state.ts";

/** A round reads what was written during the previous one. After one this short, little is left. */
const SHORT_ROUND_MS = 1_000;

interface Parts extends StateParts {
  readonly settings: { readonly applicationId: string };
  readonly newState: (subtopology: Subtopology, partition: number) => TaskState;
}

export class WarmUps {
  readonly #parts: Parts;
  readonly #onWarm: () => void;
  readonly #running = new Map<string, WarmUp>();

  constructor(parts: Parts, onWarm: () => void) {
    this.#parts = parts;
    this.#onWarm = onWarm;
  }

  all(): WarmUp[] {
    return [...this.#running.values()];
  }

  /** Starts those of the tasks that do not run yet, and resolves when all others have closed their stores. */
  async keepOnly(tasks: readonly { subtopology: Subtopology; partition: number }[]): Promise<void> {
    const wanted = new Map(tasks.map((task) => [idOf(task.subtopology, task.partition), task]));
    for (const [id, { partition, subtopology }] of wanted) {
      if (this.#running.has(id)) continue;
      this.#running.set(id, new WarmUp(this.#parts, subtopology, partition, this.#onWarm));
    }
    const unwanted = this.all().filter(({ id }) => !wanted.has(id));
    for (const { id } of unwanted) this.#running.delete(id);
    await Promise.all(unwanted.map((each) => each.stop().then(() => each.state.close())));
  }

  /** The task has arrived, and takes over the open stores. */
  take(subtopology: Subtopology, partition: number): WarmUp | undefined {
    const id = idOf(subtopology, partition);
    const found = this.#running.get(id);
    this.#running.delete(id);
    return found;
  }
}

export class WarmUp {
  readonly id: string;
  readonly subtopology: Subtopology;
  readonly partition: number;
  readonly state: TaskState;
  isWarm = false;
  readonly #parts: Parts;
  readonly #stop = sharedController();
  readonly #ended: Promise<void>;

  constructor(parts: Parts, subtopology: Subtopology, partition: number, onWarm: () => void) {
    this.#parts = parts;
    this.id = idOf(subtopology, partition);
    this.subtopology = subtopology;
    this.partition = partition;
    this.state = parts.newState(subtopology, partition);
    const { signal } = this.#stop;
    const markWarm = (): void => {
      if (this.isWarm || signal.aborted) return;
      this.isWarm = true;
      onWarm();
    };
    this.#ended = this.#follow(markWarm).catch((err: unknown) => {
      // The task's own start repeats the restoration, and stops the application if the error lasts.
      if (!signal.aborted) parts.clients.warn({ task: this.id, err }, "cannot warm up a task");
      markWarm();
    });
  }

  /** Resolves when it no longer uses the stores. */
  stop(): Promise<void> {
    this.#stop.abort();
    return this.#ended;
  }

  async #follow(markWarm: () => void): Promise<never> {
    const { clients } = this.#parts;
    const { signal } = this.#stop;
    for (let lastMs = Infinity; ;) {
      const startMs = clients.nowMs();
      await clients.retrying(signal, () => this.#restore(signal));
      const tookMs = clients.nowMs() - startMs;
      if (tookMs < SHORT_ROUND_MS || tookMs >= lastMs) markWarm();
      lastMs = tookMs;
      await clients.environment.timers.sleep(this.isWarm ? RETRY_MS : 0, signal);
    }
  }

  /** The notes keep a local store from giving way to a changelog that has lost records. */
  async #restore(signal: AbortSignal): Promise<void> {
    const { clients, settings, topics } = this.#parts;
    const { partition, subtopology } = this;
    const options = { requireStable: false, signal };
    const notes = (await clients.groupOffsets(settings.applicationId, options))
      .filter((each) => each.partition === partition)
      .filter(({ topic }) => subtopology.sources.some((source) => source.topic === topic))
      .flatMap((input) => storeNotesOf(topics.history, input));
    await this.state.restore(notes, signal);
  }
}

export function idOf({ sources }: Subtopology, partition: number): string {
  return taskId(sources.map(({ topic }) => topic).sort(), partition);
}
