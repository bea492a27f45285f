/**
 * What a source stores in its state topic, in the same transactions as its records. Each key's newest
 * value counts. A value is `{"version":1,"state":...}`, and later releases must read it.
 */
import type { NewTopic, RecordInput } from "../../client/index.ts";
import { connectorTopic } from "../../core/model/connectors.ts";
import { type Context, stopped } from "../connector.ts";
import { BATCH_BYTES_MAX, readTopic } from "../topics.ts";
import type { TableState } from "./core/facts.ts";
import type { Position } from "./core/position.ts";

const VERSION = 1;

/** The rows of an outbox that have been committed, and may not have been deleted or marked yet. */
interface Handled {
  /** Each as its id, a slash and its token's digest. */
  readonly sent: readonly string[];
  /** The ids for each reason. */
  readonly refused: readonly (readonly [error: string, ids: readonly string[]])[];
}

export type TableKey = "outbox" | `topic ${string}`;

type Stored = { position: Position; handled: Handled } & Record<TableKey, TableState>;

export function stateTopic(name: string): NewTopic {
  // A start reads all that is not compacted yet.
  const configs = {
    "cleanup.policy": "compact",
    "segment.bytes": 4 * 2 ** 20,
    "max.message.bytes": BATCH_BYTES_MAX,
  };
  return { name: connectorTopic(name, "state"), partitions: 1, configs };
}

export class SourceState {
  readonly topic: string;
  readonly #values = new Map<string, unknown>();
  readonly #changed = new Set<string>();

  constructor(name: string) {
    this.topic = connectorTopic(name, "state");
  }

  async load(context: Context): Promise<this> {
    const texts = new Map<string, string | undefined>();
    await readTopic(context, this.topic, (records) => {
      for (const { key, value } of records) texts.set(`${key}`, value?.toString());
    });
    for (const [key, text] of texts) {
      if (text === undefined) continue;
      if (!text.startsWith(`{"version":${VERSION},`))
        throw stopped(`${this.topic} has a record that a later release or another program wrote`);
      const { state } = JSON.parse(text);
      if (state !== null) this.#values.set(key, state);
    }
    return this;
  }

  get<Key extends keyof Stored>(key: Key): Stored[Key] | undefined {
    return this.#values.get(key) as Stored[Key] | undefined;
  }

  set<Key extends keyof Stored>(key: Key, value: Stored[Key] | undefined): void {
    if (value === undefined) this.#values.delete(key);
    else this.#values.set(key, value);
    this.#changed.add(key);
  }

  /** Leaves each other table to a new snapshot, because it is about to miss changes. Its topic stays claimed. */
  followOnly(keys: readonly TableKey[]): void {
    for (const key of this.#values.keys() as Iterable<TableKey>) {
      if (!/^(?:outbox$|topic )/.test(key) || keys.includes(key)) continue;
      this.set(key, { ...this.get(key)!, key: [], facts: [] });
    }
  }

  /** The records for what has changed since `markCommitted`. */
  changes(): RecordInput[] {
    return [...this.#changed].map((key) => {
      const state = this.#values.get(key);
      // Compaction keeps a value, while it could remove a tombstone before a slow reader has it.
      return {
        key,
        value: JSON.stringify({ version: VERSION, state: state ?? null }),
        partition: 0,
      };
    });
  }

  markCommitted(): void {
    this.#changed.clear();
  }
}
