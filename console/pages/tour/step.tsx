/** What the steps of the tour share. */
import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import type { TourState } from "../../../src/cli/dev/tour/contract.ts";
import { path, send } from "../../lib/api.ts";
import { cluster } from "../../lib/cluster.ts";
import { refreshAll } from "../../lib/resource.ts";
import type { Frame, Trace } from "../../picture/frame.ts";
import { LiveBadge, Picture } from "../../picture/picture.tsx";
import { Command } from "../../ui/code.tsx";
import { Card } from "../../ui/layout.tsx";
import { Badge, Notice } from "../../ui/status.tsx";
import type { LessonText } from "./lessons.ts";

export interface StepProps {
  readonly tour: TourState;
  /** Undefined until the tour's topic exists. */
  readonly frame: Frame | undefined;
  readonly isLive: boolean;
}

export interface Action {
  readonly busy: boolean;
  readonly error: Error | undefined;
  run(work: () => Promise<unknown>): void;
}

export function useAction(): Action {
  const [state, setState] = useState<Omit<Action, "run">>({ busy: false, error: undefined });
  const finish = (error?: Error): void => {
    setState({ busy: false, error });
    refreshAll();
  };
  // A disabled button would lose the keyboard focus, so a busy action ignores clicks instead.
  const run: Action["run"] = (work) => {
    if (state.busy) return;
    setState({ busy: true, error: undefined });
    work().then(() => finish(), finish);
  };
  return { ...state, run };
}

export function traceRecord(topic: string, key: string, acks: Trace["acks"]): Promise<Trace> {
  return send<Trace>("POST", path`/topics/${topic}/trace`, { key, value: "hello", acks });
}

export const milliseconds = (ms: number): string => `${ms.toFixed(ms < 100 ? 2 : 0)} ms`;

export function Step(
  props: StepProps & {
    lesson: LessonText;
    /** Continues the text with what holds only for the tour. */
    note?: string;
    controls: ComponentChildren;
    command: string;
    action: Action;
    /** Shown until there is a result. */
    hint: string;
    isReplay?: boolean;
    children?: ComponentChildren;
  },
): VNode {
  const { action, frame } = props;
  const badge = props.isReplay ? (
    <Badge tone="info">Replay</Badge>
  ) : (
    <LiveBadge isLive={props.isLive} />
  );
  return (
    <>
      <section class="card tour-step">
        <div>
          <h2>{props.lesson.title}</h2>
          <p>
            {props.lesson.text} {props.note}
          </p>
          <div class="row">{props.controls}</div>
          {action.error && (
            <Notice tone="bad" alert>
              {action.error.message}
            </Notice>
          )}
          <Command line={props.command} />
        </div>
        <div class="tour-result" role="status" aria-atomic="false">
          {props.children || <p class="tour-hint">{props.hint}</p>}
        </div>
      </section>
      {frame && (
        <Card title={`Topic ${frame.topic}`} aside={badge}>
          <Picture frame={frame} controllerId={cluster.value?.controllerId} />
        </Card>
      )}
    </>
  );
}

export function Lines({
  lines,
}: {
  lines: readonly (readonly [string, ComponentChildren])[];
}): VNode {
  return (
    <ol class="tour-list">
      {lines.map(([label, text], index) => (
        <li key={index}>
          <span>{label}</span>
          <span>{text}</span>
        </li>
      ))}
    </ol>
  );
}
