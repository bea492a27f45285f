/** How results look. Only an action that is done is green. */
import type { VNode } from "preact";
import { printable } from "../lib/format.ts";
import { dismiss, type Shown, shown } from "../lib/results.ts";
import { Button } from "./button.tsx";
import { Notice } from "./status.tsx";

export const TONES: Readonly<Record<Shown["kind"], "good" | "info" | "warn" | "bad">> = {
  done: "good",
  nothing: "info",
  partly: "warn",
  warning: "warn",
  refused: "bad",
};

export function Results(): VNode {
  return (
    <div class="toasts" role="status">
      {shown.value.map((item) => (
        <Notice key={item.message} tone={TONES[item.kind]}>
          <span>{printable(item.message)}</span>
          {item.kind !== "done" && (
            <Button
              label="Dismiss"
              icon="close"
              kind="quiet"
              compact
              iconOnly
              onClick={() => dismiss(item)}
            />
          )}
        </Notice>
      ))}
    </div>
  );
}
