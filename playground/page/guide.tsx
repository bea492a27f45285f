/** The lesson's text, the steps so far, and the one button that continues it. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { Button } from "../../console/ui/button.tsx";
import { Icon } from "../../console/ui/icon.tsx";
import type { Lesson } from "../lessons/lesson.ts";
import { LESSONS, SANDBOX } from "../lessons/lessons.ts";
import type { View } from "../run/player.ts";
import { lessonHref } from "./navigation.tsx";
import { act, isPlaying, link, opened, restart, speed } from "./session.ts";

interface Props {
  readonly lesson: Lesson;
  readonly view: View | undefined;
}

const SEEDS_COUNT = 1_000_000;
const FEEDBACK_MS = 3_000;

export function Guide({ lesson, view }: Props): VNode {
  return (
    <>
      <div class="intro">
        <h1>{lesson.title}</h1>
        <p>
          {lesson.text}{" "}
          {lesson === SANDBOX && (
            <a href={lessonHref(after(lesson).path)}>New to Kafka? Start with lesson 1.</a>
          )}
        </p>
        <div class="row">
          <Button
            compact
            icon="refresh"
            label="Start again"
            onClick={() => restart(opened.value.seed)}
          />
          <Button
            compact
            label="New seed"
            onClick={() => restart(Math.floor(Math.random() * SEEDS_COUNT))}
          />
          <CopyLink />
        </div>
      </div>
      {lesson !== SANDBOX && (
        <section class="card guide" aria-label="Steps">
          <Steps lesson={lesson} view={view} />
          <Prompt lesson={lesson} view={view} />
        </section>
      )}
    </>
  );
}

const after = (lesson: Lesson): Lesson => LESSONS[LESSONS.indexOf(lesson) + 1] ?? SANDBOX;

function Steps({ lesson, view }: Props): VNode {
  const outcomes = view?.outcomes ?? [];
  return (
    <ol aria-live="polite">
      {lesson.steps.map(({ label }, index) => (
        <li
          key={label}
          data-done={index < outcomes.length}
          aria-current={index === outcomes.length ? "step" : undefined}
        >
          <span aria-hidden="true">
            {index < outcomes.length ? <Icon name="check" size={13} /> : index + 1}
          </span>
          <strong>{label}</strong>
          {outcomes[index] && <p>{outcomes[index]}</p>}
        </li>
      ))}
    </ol>
  );
}

function Prompt({ lesson, view }: Props): VNode {
  const step = lesson.steps[view?.outcomes.length ?? 0];
  const next = after(lesson);
  const proceed = (): void => {
    if (view?.phase !== "step") act("next");
    if (!step) speed.value = "1×";
    isPlaying.value = true;
  };
  let label = step?.label ?? `Next: ${next.name}`;
  if (view?.phase === "step") label = isPlaying.value ? "Running…" : "Continue";
  return (
    <div class="prompt">
      <p aria-live="polite">
        <strong>
          {step ? `What to watch in step ${lesson.steps.indexOf(step) + 1}` : "Why it happened"}
        </strong>
        {step?.watch ?? lesson.why}
      </p>
      <div class="row">
        {!step && view?.phase === "held" && <Button label="Take the controls" onClick={proceed} />}
        {/* One button that is never disabled keeps the keyboard focus through all lessons. */}
        <Button
          kind="primary"
          icon={step ? "play" : "right"}
          label={label}
          onClick={step ? proceed : () => location.assign(lessonHref(next.path))}
        />
      </div>
    </div>
  );
}

function CopyLink(): VNode {
  const [feedback, setFeedback] = useState<string>();
  const copy = async (): Promise<void> => {
    const address = link();
    try {
      await navigator.clipboard.writeText(address);
      setFeedback("Copied");
    } catch {
      setFeedback("Copy the address bar");
    }
    setTimeout(() => setFeedback(undefined), FEEDBACK_MS);
  };
  return <Button compact icon="copy" label={feedback ?? "Copy link"} onClick={() => void copy()} />;
}
