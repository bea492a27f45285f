/** The results and warnings on screen. A success leaves by itself; all else stays until it is dismissed. */
import { signal } from "@preact/signals";
import type { Outcome, Result } from "../../src/core/model/outcome.ts";

export * from "../../src/core/model/outcome.ts";

export interface Shown {
  readonly kind: Outcome | "warning";
  readonly message: string;
}

const DONE_SHOWN_MS = 5000;

export const shown = signal<readonly Shown[]>([]);

/** The actions whose results are still to come. */
export const runningCount = signal(0);

export function dismiss(item: Shown): void {
  shown.value = shown.value.filter((each) => each !== item);
}

function add(item: Shown): void {
  shown.value = [...shown.value.filter(({ message }) => message !== item.message), item];
  if (item.kind === "done") setTimeout(() => dismiss(item), DONE_SHOWN_MS);
}

export function show({ outcome, message }: Result): void {
  add({ kind: outcome, message });
}

export function warn(message: string): void {
  add({ kind: "warning", message });
}
