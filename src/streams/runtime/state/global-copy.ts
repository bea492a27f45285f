/** Keeps a copy of all partitions of a topic up to date. */
import type { TopicDescription } from "../../../client/admin/types.ts";
import { ChangeSignal } from "../../../client/change-signal.ts";
import { closedError } from "../../../client/errors.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { CHECK_INTERVAL_MS, type Clients, RETRY_MS } from "../clients.ts";
import { type CopiedTopic, copiedTopic, wasRewound } from "../core/checkpoint.ts";
import { checkKeepsRows, erasureLimitMs } from "../core/topic-settings.ts";
import { together } from "../signals.ts";
import { LocalStore } from "./local-store.ts";
import { Restorer } from "./restorer.ts";
import type { StateDirectory } from "./state-directory.ts";
import { MemoryCopy, type TopicCopy } from "./topic-copy.ts";

/** Rejects with INVALID_CONFIG if the topic forgets rows. It also renews the topic's limit for erasure. */
export async function inspectGlobalTopic(
  clients: Clients,
  found: TopicDescription,
  signal: AbortSignal,
): Promise<CopiedTopic> {
  const { name, partitions } = found;
  const [settings, starts] = await Promise.all([
    clients.settingsOf(name, signal),
    clients.admin.listOffsets(
      partitions.map(({ partition }) => ({ topic: name, partition, offset: "beginning" as const })),
      { signal },
    ),
  ]);
  const deletedOffsets = starts.reduce((sum, { offset }) => sum + offset, 0);
  clients.erasureLimitsMs.set(name, erasureLimitMs(settings));
  checkKeepsRows(name, settings, deletedOffsets > 0);
  return { ...copiedTopic(found, settings), deletedOffsets };
}

export class GlobalCopy {
  readonly restorer: Restorer;
  /** Notified when the copy has caught up or has stopped. */
  readonly change: ChangeSignal;
  readonly #clients: Clients;
  readonly #topic: string;
  readonly #copy: TopicCopy;
  #hasCaughtUp = false;
  #ended: { readonly error: unknown } | undefined;

  constructor(
    clients: Clients,
    topic: string,
    directory: StateDirectory | undefined,
    change = new ChangeSignal(),
  ) {
    this.#clients = clients;
    this.#topic = topic;
    this.change = change;
    this.#copy =
      directory === undefined
        ? new MemoryCopy()
        : new LocalStore(directory, `${topic}-all`, () => clients.feed.change.notify(), topic);
    this.restorer = new Restorer(clients, this.#copy);
  }

  get isReady(): boolean {
    return this.#hasCaughtUp && this.#copy.failure === undefined;
  }

  async ready(): Promise<void> {
    while (!this.isReady) {
      if (this.#ended !== undefined) throw this.#ended.error;
      await this.change.next;
    }
  }

  /** Resolves when the copy has every record that was committed before the call. */
  async catchUp(signal: AbortSignal): Promise<void> {
    const clients = this.#clients;
    const { id, partitions } = await clients.describe(this.#topic, signal);
    const numbers = partitions.map(({ partition }) => partition);
    await this.restorer.reach(
      id,
      await clients.highWatermarks(this.#topic, numbers, signal),
      signal,
    );
  }

  /** Waits while the copy is being restored. */
  async getMany(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]> {
    for (;;) {
      while (!this.isReady) await this.ready();
      try {
        return await this.#copy.getMany(keys);
      } catch (thrown) {
        if (this.isReady) throw thrown;
      }
    }
  }

  /** Runs until the signal aborts or an error stops it, and then rejects. */
  async run(signal: AbortSignal): Promise<void> {
    const clients = this.#clients;
    try {
      for (;;) {
        await clients.retrying(signal, () => this.#restoreAndFollow(signal));
        await clients.environment.timers.sleep(RETRY_MS, signal);
      }
    } catch (error) {
      this.#ended = { error: signal.aborted ? closedError("global table") : error };
      this.change.notify();
      await this.#copy.close();
      throw error;
    }
  }

  /** Resolves when the copy has to be restored again. */
  async #restoreAndFollow(signal: AbortSignal): Promise<void> {
    const clients = this.#clients;
    const found = await clients.describe(this.#topic, signal);
    const partitions = found.partitions.map(({ partition }) => partition);
    const [topic, ends] = await Promise.all([
      inspectGlobalTopic(clients, found, signal),
      clients.highWatermarks(this.#topic, partitions, signal),
    ]);
    await this.restorer.restore(topic, ends, signal);
    this.#hasCaughtUp = true;
    this.change.notify();
    try {
      await this.#follow(topic, 0, partitions.length, signal);
    } catch (thrown) {
      if (!this.restorer.needsRebuild(thrown)) throw thrown;
    } finally {
      this.#hasCaughtUp = false;
    }
  }

  /** Follows the partitions `from` to `count - 1`, and those that the topic gains. */
  #follow(topic: CopiedTopic, from: number, count: number, signal: AbortSignal): Promise<void> {
    const ends = Array.from({ length: count - from }, (_, at) => ({
      partition: from + at,
      offset: Number.POSITIVE_INFINITY,
    }));
    const jobs = [
      (stop: AbortSignal) => this.restorer.read(topic, ends, stop),
      async (stop: AbortSignal) =>
        this.#follow(topic, count, await this.#countAbove(topic, count, stop), stop),
    ];
    return together(jobs, signal, (job, stop) => job(stop));
  }

  async #countAbove(topic: CopiedTopic, count: number, signal: AbortSignal): Promise<number> {
    for (;;) {
      await this.#clients.environment.timers.sleep(CHECK_INTERVAL_MS, signal);
      // The fetches report a deleted topic, and an outage must not stop reads of the copy.
      const found = await this.#clients.find(this.#topic, signal).catch(() => undefined);
      if (found === undefined) continue;
      if (wasRewound(topic, found))
        throw new OttlaError("OFFSET_OUT_OF_RANGE", `${topic.name} was rewound`);
      this.restorer.noteContact(topic);
      if (found.partitions.length > count) return found.partitions.length;
      const now = await inspectGlobalTopic(this.#clients, found, signal).catch(
        (thrown: unknown) => {
          if (toOttlaError(thrown).code === "INVALID_CONFIG") throw thrown;
          return topic;
        },
      );
      if (now.deletedOffsets! > topic.deletedOffsets!)
        throw new OttlaError("OFFSET_OUT_OF_RANGE", `records of ${topic.name} were deleted`);
    }
  }
}
