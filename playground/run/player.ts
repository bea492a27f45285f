/** Plays, steps and rewinds a run. A run cannot go backwards, so rewinding replays a new one. */
import { type ReplicaSample, withSample } from "../../console/picture/frame.ts";
import { assert } from "../../src/core/base/assert.ts";
import { ACTIONS_MAX, type Recording, type Verb } from "../recording.ts";
import { type Limits, type Phase, Run } from "./run.ts";
import { type Scene, sampleOf, sceneOf } from "./scene.ts";

export type Command =
  | { readonly type: "open"; readonly recording: Recording }
  | { readonly type: "act"; readonly verb: Verb; readonly argument: string }
  /** Lets virtual time pass, or continues a replay. */
  | { readonly type: "tick"; readonly ms: number }
  | { readonly type: "seek"; readonly timeMs: number }
  /** Runs to the next change that the page shows. */
  | { readonly type: "step" }
  /** Returns to the moment before the last action, and drops that action. */
  | { readonly type: "undo" };

export interface View extends Scene {
  readonly recording: Required<Recording>;
  readonly phase: Phase;
  readonly outcomes: readonly string[];
  readonly timeMs: number;
  /** The latest time that the run has reached with these actions. */
  readonly endMs: number;
  readonly canAdvance: boolean;
  /** The run has reached its limit of time or of actions. */
  readonly isFull: boolean;
  /** A replay needs more ticks to reach its goal. */
  readonly isSeeking: boolean;
  /** The recording that was opened has another trace than its replay. */
  readonly hasDiverged: boolean;
}

/** A replay reports its progress, and can be replaced, after this many events. */
const SLICE_EVENTS = 3_000;
const STEP_MS_MAX = 5_000;

export class Player {
  #current: Run | undefined;
  #goal: (Limits & { readonly trace?: string }) | undefined;
  #samples: readonly ReplicaSample[] = [];
  /** Unlike the world's clock, this one also moves between two events. */
  #timeMs = 0;
  #endMs = 0;
  #hasDiverged = false;

  /** The first command must be "open". Calls must not overlap. */
  async handle(command: Command): Promise<View> {
    if (command.type === "open") await this.#open(command.recording, command.recording.end);
    else if (command.type === "seek") await this.#seek(command.timeMs);
    else if (this.#goal === undefined) await this.#control(command);
    await this.#approachGoal();
    return this.#view();
  }

  get #run(): Run {
    assert(this.#current !== undefined, "a run is open");
    return this.#current;
  }

  get #isFull(): boolean {
    return this.#run.isOver || this.#run.recording.actions.length >= ACTIONS_MAX;
  }

  async #control(command: Exclude<Command, { type: "open" | "seek" }>): Promise<void> {
    const run = this.#run;
    switch (command.type) {
      case "act":
        if (this.#isFull) return;
        this.#endMs = 0;
        return await run.act(command.verb, command.argument);
      case "tick":
        this.#timeMs += command.ms;
        await run.advance({ timeMs: this.#timeMs });
        return;
      case "step": {
        const look = (): string => JSON.stringify(sceneOf(run.stage));
        const before = look();
        await run.advance({ timeMs: this.#timeMs + STEP_MS_MAX }, () => look() !== before);
        return;
      }
      case "undo": {
        const { actions } = run.recording;
        const event = actions.at(-1)?.event ?? 0;
        return await this.#open({ ...run.recording, actions: actions.slice(0, -1) }, { event });
      }
    }
  }

  async #open(recording: Recording, goal: Limits | undefined): Promise<void> {
    await this.#restart(recording);
    this.#goal = goal;
    this.#endMs = 0;
    this.#hasDiverged = false;
  }

  async #seek(timeMs: number): Promise<void> {
    const { actions, recording } = this.#run;
    if (timeMs < this.#timeMs) await this.#restart({ ...recording, actions });
    this.#goal = { timeMs: Math.min(timeMs, this.#endMs) };
  }

  async #restart(recording: Recording): Promise<void> {
    this.#current = await Run.start(recording);
    this.#samples = [];
    this.#timeMs = 0;
  }

  async #approachGoal(): Promise<void> {
    const goal = this.#goal;
    let eventsCount = 0;
    if (!goal || !(await this.#run.advance(goal, () => ++eventsCount > SLICE_EVENTS))) return;
    this.#goal = undefined;
    this.#timeMs = goal.timeMs ?? 0;
    if (goal.trace) this.#hasDiverged = goal.trace !== this.#run.recording.end.trace;
  }

  #view(): View {
    const { canAdvance, outcomes, phase, recording, stage } = this.#run;
    this.#timeMs = Math.max(stage.timeline.nowMs, canAdvance ? this.#timeMs : 0);
    this.#endMs = Math.max(this.#endMs, this.#timeMs);
    this.#samples = withSample(this.#samples, sampleOf(stage));
    return {
      ...sceneOf(stage, this.#samples),
      recording,
      phase,
      outcomes,
      canAdvance,
      timeMs: this.#timeMs,
      endMs: this.#endMs,
      isFull: this.#isFull,
      isSeeking: this.#goal !== undefined,
      hasDiverged: this.#hasDiverged,
    };
  }
}
