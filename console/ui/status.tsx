/** Badges, notices and meters. Each states its meaning in words as well as in colour. */
import { type ComponentChildren, createContext, type VNode } from "preact";
import { useContext } from "preact/hooks";
import { UNKNOWN } from "../lib/format.ts";
import { Icon } from "./icon.tsx";

export type Tone = "neutral" | "accent" | "good" | "warn" | "bad" | "info";

const IsOutdated = createContext(false);

/** Marks figures whose refresh has failed. Nothing inside is green while `value` holds. */
export function Outdated(props: { value: boolean; children: ComponentChildren }): VNode {
  const isOutdated = useContext(IsOutdated) || props.value;
  return <IsOutdated.Provider value={isOutdated}>{props.children}</IsOutdated.Provider>;
}

/** Gives the tone to show, which is not green among outdated figures. */
export function useTone(): <T>(tone: T) => T | "neutral" {
  const isOutdated = useContext(IsOutdated);
  return (tone) => (isOutdated && tone === "good" ? "neutral" : tone);
}

/** In place of a figure that could not be read, or that a missing right hides. */
export function Unknown({ why }: { why: string }): VNode {
  return (
    <span class="soft" title={why}>
      {UNKNOWN}
      <span class="visually-hidden">: {why}</span>
    </span>
  );
}

export function Badge(props: { tone?: Tone; dot?: boolean; children: ComponentChildren }): VNode {
  const toneOf = useTone();
  return (
    <span class="badge" data-tone={toneOf(props.tone ?? "neutral")}>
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
  const toneOf = useTone();
  return (
    <div class="notice" data-tone={toneOf(props.tone)} role={props.alert ? "alert" : undefined}>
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
