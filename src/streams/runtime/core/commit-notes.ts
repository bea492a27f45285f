/**
 * The metadata of a task's committed offsets: its stores, and where their changelogs ended at that
 * commit. The next owner uses it to detect a renamed store, and a leader that reports a stale end.
 */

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
  /** Undefined for a commit of 0.4.0 with open steps, which does not say which they are. */
  readonly open: readonly OpenStep[] | undefined;
  /** See `Subtopology.outputs`. */
  readonly outputs: readonly number[];
}

/** Tells a deleted ledger from none. */
const LEDGER_WORD = "streams.ledger:-:0";
/** Ends the word for `hasWaitingRecords`. Stored commits may have any name before it. */
const WAITING_SUFFIX = "::Infinity";
const ID_CHARACTERS = 8;
/** Follows `HELD_SUFFIX` in a store's note. */
const HELD_MARK = "_";

function notedName(store: string): string {
  return store.endsWith(HELD_SUFFIX) ? store + HELD_MARK : store;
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
    .filter(
      (word) => !word.startsWith(":") && word !== LEDGER_WORD && !word.endsWith(WAITING_SUFFIX),
    )
    .map((word) => {
      const [name = "", topicId = "", end] = word.split(":");
      const store = name.endsWith(HELD_SUFFIX + HELD_MARK)
        ? name.slice(0, -HELD_MARK.length)
        : name;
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
      each.startsWith(`${notedName(note.store)}:`) && !each.endsWith(WAITING_SUFFIX) ? word : each,
    )
    .join(" ");
}

/** Whether the commit comes from a version of the application without stores and without a `keyBy`. */
export function isStateless(metadata: string): boolean {
  return metadata.startsWith(`${MARK} :`);
}

export function withInputNotes(storeNotes: string, notes: InputNotes): string {
  const { hasWaitingRecords, offset, open = [], outputs, time } = notes;
  return [
    hasWaitingRecords ? `${storeNotes} waiting${WAITING_SUFFIX}` : storeNotes,
    time,
    offset,
    // Only commits of 0.4.0 need this word, to say that they have open steps.
    "",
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
    hasWaitingRecords: stores.endsWith(WAITING_SUFFIX),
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
