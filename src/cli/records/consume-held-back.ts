/** Tells the user of `ottla consume` which records open transactions hold back. */
import { setTimeout as sleep } from "node:timers/promises";
import { findHeldBack, HeldBackWatch } from "../../api/services/gateway/read/held-back.ts";
import type { Admin, IsolationLevel, TopicPartition } from "../../client/index.ts";
import { describeHeldBack, type HeldBack } from "../../core/record/search-notes.ts";
import { type ClusterOptions, withAdmin } from "../common.ts";
import { note } from "../output.ts";

type Options = ClusterOptions & { readonly isolation: IsolationLevel };

const CHECK_MS = 2_000;

/** Warns while the command waits for records, and when it exits at an end that lies before some. */
export class HeldBackNotes implements Disposable {
  readonly #partitions: readonly TopicPartition[];
  readonly #options: Options;
  readonly #watching = new AbortController();
  readonly #closed = new AbortController();
  #atEnd: readonly HeldBack[] = [];

  constructor(partitions: readonly TopicPartition[], options: Options) {
    this.#partitions = options.isolation === "read_committed" ? partitions : [];
    this.#options = options;
    const { signal } = this.#watching;
    if (this.#partitions.length === 0) return;
    sleep(CHECK_MS, undefined, { signal })
      .then(() => withAdmin(options, (admin) => this.#watch(admin, signal)))
      .catch(() => undefined);
  }

  /** Call it before the lookup of the end offsets, which has the timeout for both. */
  async beforeEnds(): Promise<void> {
    this.#watching.abort();
    if (this.#partitions.length === 0) return;
    const call = { signal: this.#closed.signal, timeoutMs: 2 * this.#options.timeoutMs };
    this.#atEnd = await withAdmin(this.#options, (admin) =>
      findHeldBack(admin, this.#partitions, call),
    );
  }

  [Symbol.dispose](): void {
    this.#watching.abort();
    this.#closed.abort();
    if (this.#atEnd.length > 0) warn(this.#atEnd);
  }

  async #watch(admin: Admin, signal: AbortSignal): Promise<never> {
    for (const watch = new HeldBackWatch(); ;) {
      // The check fails while a leader is missing, which has a warning of its own.
      const held = await watch.check(admin, this.#partitions, { signal }).catch(() => undefined);
      if (held?.length === 0) note("No records are held back any more.");
      else if (held !== undefined) warn(held);
      await sleep(CHECK_MS, undefined, { signal });
    }
  }
}

function warn(held: readonly HeldBack[]): void {
  note(`warning: ${describeHeldBack(held)} --isolation read_uncommitted reads them now.`);
}
