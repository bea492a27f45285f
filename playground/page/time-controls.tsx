/** Pause, step, undo, rewind and speed. */
import type { VNode } from "preact";
import { Button, Segments } from "../../console/ui/button.tsx";
import { Badge } from "../../console/ui/status.tsx";
import { SPEEDS } from "../lessons/lesson.ts";
import type { View } from "../run/player.ts";
import { isPlaying, pauseAnd, seekMs, speed } from "./session.ts";

const SLIDER_STEPS = 100;

export const seconds = (ms: number): string => `${(ms / 1000).toFixed(3)} s`;

export function TimeControls({ view }: { view: View }): VNode {
  const { canAdvance, endMs, isSeeking, recording } = view;
  const isRunning = canAdvance && isPlaying.value;
  const state = isRunning ? "Running" : "Paused";
  const timeMs = seekMs.value ?? view.timeMs;
  const timeAt = (slider: HTMLInputElement): number =>
    (slider.valueAsNumber / SLIDER_STEPS) * endMs;
  return (
    <div class="toolbar time">
      <Button
        icon={isRunning ? "pause" : "play"}
        label={isRunning ? "Pause" : "Play"}
        disabled={!canAdvance}
        onClick={() => {
          isPlaying.value = !isPlaying.value;
        }}
      />
      <Button
        icon="right"
        label="Step"
        disabled={!canAdvance}
        onClick={() => pauseAnd({ type: "step" })}
      />
      <Button
        icon="rewind"
        label="Undo"
        disabled={recording.actions.length === 0}
        onClick={() => pauseAnd({ type: "undo" })}
      />
      <div class="row rewind">
        <input
          type="range"
          aria-label="Rewind"
          title="Drag to rewind"
          aria-valuetext={seconds(timeMs)}
          max={SLIDER_STEPS}
          value={endMs === 0 ? 0 : Math.round((SLIDER_STEPS * timeMs) / endMs)}
          onInput={({ currentTarget }) => pauseAnd({ type: "seek", timeMs: timeAt(currentTarget) })}
        />
        <span role="timer">{seconds(view.timeMs)}</span>
      </div>
      <Badge tone={isRunning ? "good" : "neutral"} dot>
        {isSeeking ? "Replaying" : state}
      </Badge>
      <Segments
        label="Speed"
        options={SPEEDS}
        value={speed.value}
        onChange={(value) => {
          speed.value = value;
        }}
      />
    </div>
  );
}
