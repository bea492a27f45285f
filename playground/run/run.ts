/** One run of a lesson. Its seed and its actions determine it, however it is sliced or watched. */
import { microtasks } from "../../src/simulation/world/microtasks.ts";
import { World } from "../../src/simulation/world/world.ts";
import type { Lesson } from "../lessons/lesson.ts";
import { lessonAt } from "../lessons/lessons.ts";
import { type Action, type Recording, RUN_MS_MAX, type Verb } from "../recording.ts";
import type { Acks } from "./producers.ts";
import { Stage } from "./stage.ts";

/**
 * Time stands still while a lesson is "held" between its steps, so a slow reader sees the same run
 * as a fast one. The user's own controls work only in the "free" phase, which follows the lesson.
 */
export type Phase = "held" | "step" | "free";

/** The first that is reached applies. */
export interface Limits {
  readonly event?: number;
  readonly timeMs?: number;
}

const CONTROLS: Record<Exclude<Verb, "next">, (stage: Stage, argument: string) => void> = {
  send: ({ producers }, key) => void producers.send(key),
  acks: ({ producers }, acks) => {
    producers.acks = acks as Acks;
  },
  traffic: ({ producers }, state) => producers.setTraffic(state === "on"),
  join: ({ group }) => group.add(),
  leave: ({ group }) => group.remove(),
  kill: ({ brokers }, id) => brokers.kill(Number(id)),
  unplug: ({ brokers }, id) => brokers.unplug(Number(id)),
  start: ({ brokers }, id) => brokers.start(Number(id)),
  cut: ({ brokers }, id) => brokers.cut(Number(id)),
  reconnect: ({ brokers }, id) => brokers.reconnect(Number(id)),
};

export class Run {
  readonly stage: Stage;
  /** What each finished step of the lesson found. */
  outcomes: readonly string[] = [];
  phase: Phase;
  /** Includes those that a replay has not reached yet. */
  actions: readonly Action[];
  #doneCount = 0;
  readonly #lesson: Lesson;
  readonly #world: World;

  private constructor({ actions, lesson, seed }: Recording) {
    this.#lesson = lessonAt(lesson);
    this.#world = new World(seed);
    this.stage = new Stage(this.#world);
    this.phase = this.#lesson.steps.length === 0 ? "free" : "held";
    this.actions = actions;
  }

  /** Resolves when the cluster is ready for the lesson's first step. */
  static async start(recording: Recording): Promise<Run> {
    const run = new Run(recording);
    const { stage } = run;
    await run.#world.settle(stage.settled().then(() => run.#lesson.prepare?.(stage)));
    stage.timeline.restart();
    stage.timeline.say(
      "good",
      `Broker ${stage.brokers.controllerId} is the controller, which elects leaders.`,
    );
    return run;
  }

  /** The run up to now. */
  get recording(): Required<Recording> {
    const { eventsCount: event, seed, traceHash: trace } = this.#world;
    const actions = this.actions.slice(0, this.#doneCount);
    return { lesson: this.#lesson.path, seed, actions, end: { event, trace } };
  }

  get isOver(): boolean {
    return this.stage.timeline.nowMs >= RUN_MS_MAX;
  }

  get canAdvance(): boolean {
    return this.#due !== undefined || (this.phase !== "held" && !this.isOver);
  }

  /** Acts now, and drops the actions that a replay has not reached. */
  async act(verb: Verb, argument: string): Promise<void> {
    if (!this.#allows(verb)) return;
    const event = this.#world.eventsCount;
    this.actions = [...this.recording.actions, { event, verb, argument }];
    await this.advance({ event });
  }

  /** Returns false if `interrupt` stopped it before a limit or a hold. */
  async advance(limits: Limits, interrupt = (): boolean => false): Promise<boolean> {
    const { event = Infinity, timeMs = Infinity } = limits;
    const isReached = (): boolean => !this.canAdvance || this.#world.eventsCount >= event;
    for (;;) {
      while (this.#due) await this.#apply(this.#due);
      if (isReached()) return true;
      if (interrupt()) return false;
      // `runFor` would move the clock between two events, where no event number can place an action.
      const stops = (): boolean => this.#due !== undefined || isReached() || interrupt();
      if (!(await this.#world.runUntil(stops, timeMs - this.stage.timeline.nowMs))) return true;
    }
  }

  get #due(): Action | undefined {
    const next = this.actions[this.#doneCount];
    return next && next.event <= this.#world.eventsCount ? next : undefined;
  }

  #allows(verb: Verb): boolean {
    return this.phase === (verb === "next" ? "held" : "free");
  }

  async #apply({ argument, verb }: Action): Promise<void> {
    this.#doneCount++;
    this.#world.mixText(`${verb} ${argument}`);
    if (!this.#allows(verb)) return;
    if (verb === "next") this.#nextStep();
    else CONTROLS[verb](this.stage, argument);
    await microtasks();
  }

  #nextStep(): void {
    const step = this.#lesson.steps[this.outcomes.length];
    this.phase = step ? "step" : "free";
    step?.run(this.stage).then(
      (outcome) => {
        this.outcomes = [...this.outcomes, outcome];
        this.phase = "held";
      },
      (error: unknown) => this.#world.fail(step.label, String(error)),
    );
  }
}
