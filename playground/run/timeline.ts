/** What happened, in sentences. */
import type { World } from "../../src/simulation/world/world.ts";

export interface Line {
  readonly id: number;
  readonly atMs: number;
  readonly tone: "neutral" | "info" | "good" | "warn" | "bad";
  readonly text: string;
}

const LINES_MAX = 100;

export class Timeline {
  /** The newest line is first. */
  lines: readonly Line[] = [];
  readonly #world: World;
  #startMs = 0;

  constructor(world: World) {
    this.#world = world;
  }

  get nowMs(): number {
    return this.#world.nowMs - this.#startMs;
  }

  /** Drops the lines, and counts time from now. */
  restart(): void {
    this.lines = [];
    this.#startMs = this.#world.nowMs;
  }

  say(tone: Line["tone"], text: string): void {
    this.#world.mixText(text);
    const line = { id: (this.lines[0]?.id ?? 0) + 1, atMs: this.nowMs, tone, text };
    this.lines = [line, ...this.lines].slice(0, LINES_MAX);
  }
}
