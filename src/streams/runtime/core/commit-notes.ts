/**
 * The metadata of a task's committed offsets: its stores, and where their changelogs ended at that
 * commit. The next owner uses it to detect a renamed store, and a leader that reports a stale end.
 */

import { LIMITS } from "../../../core/model/limits.ts";
import { hasNotes, NOTES_MARK as MARK } from "../../../core/model/streams-marks.ts";
import { decodeNumbers, encodeNumbers, type OpenStep } from "../../core/time/stamps.ts";
import { HELD_SUFFIX } from "../../plan.ts";

export interface StoreNote {
  readonly store: string;
  /** Only its first characters are stored. */
  readonly topicId: string;
  readonly end: number;
}

/** What a commit says about one input. It follows the stores' notes, in words that start with a colon. */
export interface InputNotes {
  /** The text of `Inputs.note`. */
  readonly time: string;
  /** The offset that the notes were committed with. 0.3.0 did not record it. */
  readonly offset: number | undefined;
  /** The task holds records from before the offset, or has processed some after it. */
  readonly hasWaitingRecords: boolean;
  /** Undefined if 0.4.0 has open steps, because it does not say which. */
  readonly open: readonly OpenStep[] | undefined;
  /** See `Subtopology.outputs`. */
  readonly outputs: readonly number[];
}

/** Tells a deleted ledger from none. 0.3.0 reads it as a store without a changelog, and ignores it. */
const LEDGER_WORD = "streams.ledger:-:0";
/** Matches every topic id, with an end that no changelog reaches. */
const GUARD = "::Infinity";
/** Brokers refuse to look up a changelog with so long a name. */
const GUARD_WITHOUT_STORE = "drain-before-rollback".padEnd(LIMITS.topicNameCharacters, "_");
const ID_CHARACTERS = 8;
/** Follows `HELD_SUFFIX` in a note. 0.3.0 then finds no changelog of that name, and ignores the store. */
const DISGUISE = "_";

function notedName(store: string): string {
  return store.endsWith(HELD_SUFFIX) ? store + DISGUISE : store;
}

export function encodeStoreNotes(notes: readonly StoreNote[]): string {
  const words = notes.map(
    ({ end, store, topicId }) => `${notedName(store)}:${topicId.slice(0, ID_CHARACTERS)}:${end}`,
  );
  return [MARK, ...words].join(" ");
}

export { hasNotes };

export function decodeStoreNotes(metadata: string): StoreNote[] {
  const [mark, ...words] = metadata.split(" ");
  if (mark !== MARK) return [];
  return words
    .filter((word) => !word.startsWith(":") && word !== LEDGER_WORD && !word.endsWith(GUARD))
    .map((word) => {
      const [name = "", topicId = "", end] = word.split(":");
      const store = name.endsWith(HELD_SUFFIX + DISGUISE) ? name.slice(0, -DISGUISE.length) : name;
      return { store, topicId, end: Number(end) };
    });
}

/** Undefined if no note is about the changelog with this id. */
export function notedEnd(
  notes: readonly StoreNote[],
  store: string,
  topicId: string,
): number | undefined {
  const own = notes.filter((note) => note.store === store && topicId.startsWith(note.topicId));
  return own.length === 0 ? undefined : Math.max(...own.map(({ end }) => end));
}

/** Replaces the note about the same store, and keeps all other words. */
export function withStoreNote(metadata: string, note: StoreNote): string {
  const word = encodeStoreNotes([note]).split(" ")[1];
  return metadata
    .split(" ")
    .map((each) =>
      each.startsWith(`${notedName(note.store)}:`) && !each.endsWith(GUARD) ? word : each,
    )
    .join(" ");
}

/**
 * Stops 0.3.0, which would repeat the processed records after the offset, or miss the held ones before it.
 * It takes the word for a truncated changelog when it gets the task.
 * Without a store, it fails on the changelog's name when it starts.
 */
function withRollbackGuard(metadata: string, store = GUARD_WITHOUT_STORE): string {
  return `${metadata} ${store.endsWith(HELD_SUFFIX) ? GUARD_WITHOUT_STORE : store}${GUARD}`;
}

/** Whether the commit comes from a version of the application without stores and without a `keyBy`. */
export function isStateless(metadata: string): boolean {
  return metadata.startsWith(`${MARK} :`);
}

/** `store` is any store of the task. 0.3.0 ignores the added words as stores without a name. */
export function withInputNotes(storeNotes: string, notes: InputNotes, store?: string): string {
  const { hasWaitingRecords, offset, open = [], outputs, time } = notes;
  return [
    hasWaitingRecords ? withRollbackGuard(storeNotes, store) : storeNotes,
    time,
    offset,
    // This makes the later windows of 0.4.0 wait.
    open.length > 0 ? "0" : "",
    encodeNumbers(open.flatMap(({ id, positionMs }) => [id, positionMs])),
    encodeNumbers(outputs),
  ].join(" :");
}

export function decodeInputNotes(metadata: string): InputNotes {
  const [stores = "", time = "", offset, isOpen, open, outputs = ""] = hasNotes(metadata)
    ? metadata.split(" :")
    : [];
  return {
    time,
    offset: offset === undefined ? undefined : Number(offset),
    hasWaitingRecords: stores.endsWith(GUARD),
    open:
      isOpen && !open ? undefined : pairsOf(open).map(([id, positionMs]) => ({ id, positionMs })),
    outputs: decodeNumbers(outputs),
  };
}

function pairsOf(word = ""): (readonly [number, number])[] {
  return decodeNumbers(word).flatMap((each, at, all) =>
    at % 2 ? [[all[at - 1]!, each] as const] : [],
  );
}

export function timeNoteOf(metadata: string): string {
  return decodeInputNotes(metadata).time;
}

export function notedOffset(metadata: string): number | undefined {
  return decodeInputNotes(metadata).offset;
}

/** The notes of a task that has no store, in an application with a ledger. */
export const LEDGER_NOTES = `${MARK} ${LEDGER_WORD}`;
