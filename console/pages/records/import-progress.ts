/** How far each topic's unfinished import has come. It outlasts the page, so a reload loses nothing. */
import type { ImportOptions } from "./import-file.ts";

export interface Progress extends ImportOptions {
  readonly fileName: string;
  /** The lines that are written, and the records in them. */
  readonly linesCount: number;
  readonly recordsCount: number;
  /** The request after those lines, if it may have written records. It must be repeated exactly. */
  readonly unanswered?: { readonly cursor: string; readonly end: number } | undefined;
  /** When that request was first sent. */
  readonly sentMs?: number;
  /** The attempt that may write. */
  readonly owner?: number;
  /** Of all these lines. */
  readonly hash: number;
}

const keyOf = (topicId: string): string => `ottla-import-${topicId}`;

/** What the browser's storage has refused. */
const unstored = new Map<string, Progress | undefined>();

export function progressOf(topicId: string): Progress | undefined {
  if (unstored.has(topicId)) return unstored.get(topicId);
  try {
    return JSON.parse(localStorage.getItem(keyOf(topicId)) ?? "null") ?? undefined;
  } catch {
    return undefined;
  }
}

export function setProgress(topicId: string, progress: Progress | undefined): void {
  try {
    if (progress === undefined) localStorage.removeItem(keyOf(topicId));
    else localStorage.setItem(keyOf(topicId), JSON.stringify(progress));
    unstored.delete(topicId);
  } catch {
    unstored.set(topicId, progress);
  }
}
