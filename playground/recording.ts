/** What determines a run, and its form in the fragment of a URL. */
import { printable } from "../console/lib/format.ts";
import { LESSONS } from "./lessons/lessons.ts";

/** Rewinding replays a run from its start, so a run must stay short. */
export const RUN_MS_MAX = 600_000;
export const ACTIONS_MAX = 200;
const LINK_CHARACTERS_MAX = 60_000;
const NUMBER_MAX = 2 ** 32 - 1;
const SHOWN_CHARACTERS = 40;

type Rule = readonly [pattern: RegExp, allowed: string];

const NOTHING: Rule = [/^$/, "nothing"];
const BROKER: Rule = [/^[123]$/, "1, 2 or 3"];
export const KEY: Rule = [/^[^\p{Cc}\p{Cs}]{1,20}$/u, "1 to 20 printable characters"];

/** What a user can do, and the argument of each. */
const VERBS = {
  next: NOTHING,
  send: KEY,
  acks: [/^(0|1|all)$/, "0, 1 or all"],
  traffic: [/^(on|off)$/, "on or off"],
  join: NOTHING,
  leave: NOTHING,
  kill: BROKER,
  unplug: BROKER,
  start: BROKER,
  cut: BROKER,
  reconnect: BROKER,
} as const satisfies Record<string, Rule>;

export type Verb = keyof typeof VERBS;

export interface Action {
  /** How many of the simulator's events ran before the action. */
  readonly event: number;
  readonly verb: Verb;
  readonly argument: string;
}

export interface Recording {
  /** The lesson's path. */
  readonly lesson: string;
  readonly seed: number;
  readonly actions: readonly Action[];
  /** How far the run got, and its trace hash there. Absent for a new run. */
  readonly end?: { readonly event: number; readonly trace: string };
}

export function toLink({ actions, end, lesson, seed }: Recording, version: string): string {
  const fields = new URLSearchParams(end && { v: version });
  fields.set("lesson", lesson);
  fields.set("seed", String(seed));
  for (const { event, verb, argument } of actions) {
    fields.append("do", [event, verb, argument].filter((part) => part !== "").join("."));
  }
  if (end) fields.set("end", `${end.event}.${end.trace}`);
  return `#${fields}`;
}

/** Throws an error whose message is for the user. */
export function fromLink(fragment: string, version: string): Recording {
  if (fragment.length > LINK_CHARACTERS_MAX) {
    throw damaged("its length", String(fragment.length), `at most ${LINK_CHARACTERS_MAX}`);
  }
  const fields = new URLSearchParams(fragment.slice(1) || "lesson=sandbox");
  const made = fields.get("v");
  if (made !== null && made !== version) {
    throw new Error(
      `This link is from version ${shown(made)} of Ottla, and this page is version ${version}. A run replays only on the version that made it.`,
    );
  }
  const lesson = oneOf(
    "lesson",
    fields.get("lesson") ?? "",
    LESSONS.map(({ path }) => path),
  );
  const seed = integer("seed", fields.get("seed") ?? "1", 0, NUMBER_MAX);
  if (!["v", "do", "end"].some((name) => fields.has(name))) return { lesson, seed, actions: [] };
  // The end is the last field, so a link that was cut short fails here.
  const end = matching("end", fields.get("end") ?? "", [
    /^\d+\.[\da-f]{8}$/,
    "an event number and a trace hash",
  ]);
  const [last = "", trace = ""] = end.split(".");
  const event = integer("end", last, 0, NUMBER_MAX);
  return { lesson, seed, actions: actionsOf(fields.getAll("do"), event), end: { event, trace } };
}

function actionsOf(texts: readonly string[], lastEvent: number): Action[] {
  integer("the number of actions", String(texts.length), 0, ACTIONS_MAX);
  let event = 0;
  return texts.map((text) => {
    const [number = "", name = "", ...rest] = text.split(".");
    event = integer("an action's event", number, event, lastEvent);
    const verb = oneOf("an action", name, Object.keys(VERBS) as Verb[]);
    return {
      event,
      verb,
      argument: matching(`the argument of ${verb}`, rest.join("."), VERBS[verb]),
    };
  });
}

function matching(field: string, text: string, [pattern, allowed]: Rule): string {
  if (pattern.test(text)) return text;
  throw damaged(field, text, allowed);
}

function oneOf<Name extends string>(field: string, text: string, names: readonly Name[]): Name {
  if (names.includes(text as Name)) return text as Name;
  throw damaged(field, text, `one of ${names.join(", ")}`);
}

function integer(field: string, text: string, min: number, max: number): number {
  if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
  throw damaged(field, text, `an integer from ${min} to ${max}`);
}

function damaged(field: string, text: string, allowed: string): Error {
  const value = text === "" ? "missing" : shown(text);
  return new Error(`This link is damaged: ${field} is ${value}; expected ${allowed}.`);
}

function shown(text: string): string {
  return `"${printable(text.slice(0, SHOWN_CHARACTERS))}${text.length > SHOWN_CHARACTERS ? "…" : ""}"`;
}
