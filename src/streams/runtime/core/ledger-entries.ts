/**
 * The records of an application's ledger. It keeps what the group's offsets cannot, because they
 * expire, can be rewound, and vanish with their topic. Values are JSON.
 *
 * | Key | Value |
 * |---|---|
 * | `topic NAME` | An `OwnedTopic`, or null once it was dropped |
 * | `input TOPIC PARTITION` | The input's `LastCommit` |
 * | `gap NAME TOPIC PARTITION` | The offset from which the input was processed without the internal topic NAME, or null |
 * | `accepted NAME TOPIC PARTITION` | The `AcceptedGap` of that gap, or null |
 * | `passes TOPIC PARTITION` | The input's `Passes` |
 * | `reach TOPIC PARTITION` | The input's `Reach` |
 * | `complete` | True if the application began with this ledger |
 * | `loss ID PARTITION` | The `lossEpoch` up to which an operator has accepted the losses of an internal topic |
 * | `intermediate` | The names of other topics that the application both writes and reads |
 * | `discarded ID` | True for a changelog that was deleted on purpose. ID is as in a store note |
 * | `reset` | Whether a reset has begun |
 */
import type { PendingRules } from "../../lineage.ts";

export { LEDGER_SUFFIX } from "../../../core/model/streams-marks.ts";

export interface Entry {
  /** The ledger's id when the entry was written. A restore from a backup changes all topic ids. */
  readonly ledgerId: string;
  readonly topicId: string;
}

/** An internal topic of the application. */
export interface OwnedTopic extends Entry, PendingRules {
  /** For the changelog of a join of tables, which join that is. */
  readonly definition?: string | undefined;
  /** For a changelog, the sources whose records it accumulates. 0.6.0 did not record them. */
  readonly fedBy?: readonly string[] | undefined;
}

/** The input that a store may lack. It lasts until a task with the store has that input again. */
export interface AcceptedGap {
  /** Absent for a new store, which starts wherever it first gets the task. */
  readonly start?: number;
  /** Exclusive. Absent if the version without the store was still running. */
  readonly end?: number | undefined;
}

export interface LastCommit extends Entry {
  readonly offset: number;
  readonly metadata: string;
  /** The ids of the input's topics in `Lineage.fed`, and of all repartition topics. */
  readonly fedIds: readonly string[];
}

/** The readings of an input partition. See `passes.ts`. */
export interface Passes extends Entry {
  /** The ledger's id at the first pass. Passes from before a reset have another. */
  readonly life: string;
  /** Earlier passes have read a deleted topic of the same name. */
  readonly first: number;
  /** The last one is the current pass. It and the first have no `to`. */
  readonly ranges: readonly {
    readonly pass: number;
    readonly from: number;
    readonly to?: number;
  }[];
}

/** How far a pass after a move has committed. */
export interface Reach {
  readonly pass: number;
  readonly offset: number;
}

export type LedgerRow = readonly [key: string, value: unknown];

export interface Input {
  readonly topic: string;
  readonly partition: number;
}

const TOPIC = "topic ";
const INPUT = "input ";
const PASSES = "passes ";
const REACH = "reach ";

export const ledgerRows = {
  topic: (name: string, entry: OwnedTopic | null): LedgerRow => [`${TOPIC}${name}`, entry],
  commit: (input: Input, entry: LastCommit): LedgerRow => [inputKey(input), entry],
  gap: (name: string, input: Input, start: number | null): LedgerRow => [
    inputKey(input, gapPrefix(name)),
    start,
  ],
  accepted: (name: string, input: Input, gap: AcceptedGap | null): LedgerRow => [
    acceptedKey(name, input),
    gap,
  ],
  passes: (input: Input, passes: Passes): LedgerRow => [inputKey(input, PASSES), passes],
  reach: (input: Input, reach: Reach): LedgerRow => [inputKey(input, REACH), reach],
  complete: (): LedgerRow => ["complete", true],
  loss: (topicId: string, partition: number, epoch: number): LedgerRow => [
    lossKey(topicId, partition),
    epoch,
  ],
  intermediate: (names: readonly string[]): LedgerRow => ["intermediate", names],
  discarded: (topicId: string): LedgerRow => [`discarded ${topicId}`, true],
  reset: (hasBegun: boolean): LedgerRow => ["reset", hasBegun],
} as const;

export function isAboutPasses(key: string): boolean {
  return key.startsWith(PASSES) || key.startsWith(REACH);
}

function inputKey({ partition, topic }: Input, prefix = INPUT): string {
  return `${prefix}${topic} ${partition}`;
}

function gapPrefix(name: string): string {
  return `gap ${name} `;
}

function acceptedKey(name: string, input: Input): string {
  return inputKey(input, `accepted ${name} `);
}

function lossKey(topicId: string, partition: number): string {
  return `loss ${topicId} ${partition}`;
}

export class LedgerEntries {
  readonly #values = new Map<string, unknown>();

  apply([key, value]: LedgerRow): void {
    if (value === null) this.#values.delete(key);
    else this.#values.set(key, value);
  }

  /** A copy that also has these rows. */
  with(rows: readonly LedgerRow[]): LedgerEntries {
    const copy = new LedgerEntries();
    for (const row of [...this.#values, ...rows]) copy.apply(row);
    return copy;
  }

  includes([key, value]: LedgerRow): boolean {
    return JSON.stringify(this.#values.get(key) ?? null) === JSON.stringify(value);
  }

  get isResetting(): boolean {
    return this.#values.get("reset") === true;
  }

  get isComplete(): boolean {
    return this.#values.get("complete") === true;
  }

  get intermediateTopics(): readonly string[] {
    return (this.#values.get("intermediate") ?? []) as string[];
  }

  get topics(): string[] {
    return [...this.#values.keys()]
      .filter((key) => key.startsWith(TOPIC))
      .map((key) => key.slice(TOPIC.length));
  }

  /** The partitions that have a `LastCommit`. */
  get inputs(): Input[] {
    return this.#inputsAfter(INPUT);
  }

  /** The partitions that were processed without this internal topic. */
  gapInputs(name: string): Input[] {
    return this.#inputsAfter(gapPrefix(name));
  }

  hasGap(name: string): boolean {
    return this.gapInputs(name).length > 0;
  }

  gapStart(name: string, input: Input): number | undefined {
    return this.#values.get(inputKey(input, gapPrefix(name))) as number | undefined;
  }

  acceptedGap(name: string, input: Input): AcceptedGap | undefined {
    return this.#values.get(acceptedKey(name, input)) as AcceptedGap | undefined;
  }

  get allPasses(): Passes[] {
    return this.#inputsAfter(PASSES).map((input) => this.passes(input)!);
  }

  passes(input: Input): Passes | undefined {
    return this.#values.get(inputKey(input, PASSES)) as Passes | undefined;
  }

  reach(input: Input): Reach | undefined {
    return this.#values.get(inputKey(input, REACH)) as Reach | undefined;
  }

  acceptedLossEpoch(topicId: string, partition: number): number {
    return (this.#values.get(lossKey(topicId, partition)) ?? 0) as number;
  }

  topic(name: string): OwnedTopic | undefined {
    return this.#values.get(`${TOPIC}${name}`) as OwnedTopic | undefined;
  }

  lastCommit(input: Input): LastCommit | undefined {
    return this.#values.get(inputKey(input)) as LastCommit | undefined;
  }

  #inputsAfter(prefix: string): Input[] {
    return [...this.#values.keys()].flatMap((key) => {
      const [topic = "", partition] = key.slice(prefix.length).split(" ");
      return key.startsWith(prefix) ? [{ topic, partition: Number(partition) }] : [];
    });
  }
}
