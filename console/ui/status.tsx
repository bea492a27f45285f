/** Badges, notices and meters. Each states its meaning in words as well as in colour. */
import type { ComponentChildren, VNode } from "preact";
import { Icon } from "./icon.tsx";

export type Tone = "neutral" | "accent" | "good" | "warn" | "bad" | "info";

export function Badge(props: { tone?: Tone; dot?: boolean; children: ComponentChildren }): VNode {
  return (
    <span class="badge" data-tone={props.tone ?? "neutral"}>
      {props.dot && <span class="dot" />}
      {props.children}
    </span>
  );
}

export function Notice(props: {
  tone: "good" | "warn" | "bad" | "info";
  /** Makes screen readers announce the notice when it appears. */
  alert?: boolean;
  children: ComponentChildren;
}): VNode {
  return (
    <div class="notice" data-tone={props.tone} role={props.alert ? "alert" : undefined}>
      <Icon name={props.tone} size={18} />
      <div class="grow">{props.children}</div>
    </div>
  );
}

/** A bar beside a figure, to compare the rows of a table. */
export function Meter(props: { value: number; max: number }): VNode {
  const percent = props.value <= 0 ? 0 : Math.max(4, (100 * props.value) / props.max);
  return (
    <span class="meter wide-only">
      <i style={{ width: `${Math.min(percent, 100)}%` }} />
    </span>
  );
}
