/** Short confirmations. Errors stay in the dialog or page that caused them. */
import { signal } from "@preact/signals";
import type { VNode } from "preact";
import { Notice } from "./status.tsx";

const SHOWN_MS = 5000;
const MAX_COUNT = 3;

const toasts = signal<readonly { readonly id: number; readonly text: string }[]>([]);
let lastId = 0;

export function toast(text: string): void {
  const id = ++lastId;
  toasts.value = [...toasts.value, { id, text }].slice(-MAX_COUNT);
  setTimeout(() => {
    toasts.value = toasts.value.filter((each) => each.id !== id);
  }, SHOWN_MS);
}

export function Toasts(): VNode {
  return (
    <div class="toasts" role="status">
      {toasts.value.map(({ id, text }) => (
        <Notice key={id} tone="good">
          {text}
        </Notice>
      ))}
    </div>
  );
}
