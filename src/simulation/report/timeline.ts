/** What happened in a run, in plain words. */
import type { World } from "../world/world.ts";

export interface Line {
  /** The name of a machine, or "cluster". */
  readonly who: string;
  readonly text: string;
  readonly isFault: boolean;
}

const LINES_MAX = 100_000;
const SHOWN_WHOLE = 30;
const SHOWN_BEFORE_FAULT = 5;
const SHOWN_AFTER_FAULT = 8;
const SHOWN_AT_END = 3;

export function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(3)} s`;
}

export class Timeline {
  readonly lines: Line[] = [];
  readonly #world: World;
  #startMs = 0;

  constructor(world: World) {
    this.#world = world;
  }

  get elapsedMs(): number {
    return this.#world.nowMs - this.#startMs;
  }

  /** Forgets the cluster's start, and counts time from now. */
  restart(): void {
    this.#startMs = this.#world.nowMs;
    this.lines.length = 0;
  }

  add(who: string, what: string): void {
    this.#push(who, what, false);
  }

  /** Returns the line. */
  addFault(who: string, what: string): string {
    return this.#push(who, what, true);
  }

  #push(who: string, what: string, isFault: boolean): string {
    const text = `${seconds(this.elapsedMs).padStart(9)}  ${who} ${what}`;
    this.#world.mixText(what);
    if (this.lines.push({ who, text, isFault }) > LINES_MAX) this.lines.splice(0, LINES_MAX / 2);
    return text;
  }
}

export function marked({ isFault, text }: Line): string {
  return `${isFault ? ">" : " "}${text}`;
}

/** Each fault with the nearest lines of the program that it hit, and the end of the run. */
export function excerpt(lines: readonly Line[]): string[] {
  if (lines.length <= SHOWN_WHOLE) return lines.map(marked);
  const shown = new Set(lines.slice(-SHOWN_AT_END));
  const programOf = ({ who }: Line): string => who.replace(/-\d+$/, "");
  for (const fault of lines.filter(({ isFault }) => isFault)) {
    const program = programOf(fault);
    const related =
      program === "broker" ? lines : lines.filter((line) => programOf(line) === program);
    const own = lines.filter(({ who }) => who === fault.who || who === "cluster");
    for (const list of [related, own]) {
      const at = list.indexOf(fault);
      for (const line of list.slice(
        Math.max(0, at - SHOWN_BEFORE_FAULT),
        at + 1 + SHOWN_AFTER_FAULT,
      ))
        shown.add(line);
    }
  }
  return lines.filter((line) => shown.has(line)).map(marked);
}
