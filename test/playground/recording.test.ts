import { expect, it } from "vitest";
import { ACTIONS_MAX, fromLink, type Recording, toLink } from "../../playground/recording.ts";

const VERSION = "1.2.3";
const RECORDING: Recording = {
  lesson: "sandbox",
  seed: 7,
  actions: [
    { event: 10, verb: "kill", argument: "2" },
    { event: 20, verb: "join", argument: "" },
    { event: 20, verb: "send", argument: ".a&b=#% +é🙂." },
  ],
  end: { event: 30, trace: "0123abcd" },
};
const LINK = toLink(RECORDING, VERSION);

it("reads the link that it wrote, even the longest", () => {
  expect(fromLink(LINK, VERSION)).toEqual(RECORDING);
  const action = { event: 1e7, verb: "send", argument: "🙂".repeat(20) };
  const end = { event: 1e7, trace: "0123abcd" };
  const longest = { ...RECORDING, end, actions: Array(ACTIONS_MAX).fill(action) };
  expect(fromLink(toLink(longest, VERSION), VERSION)).toEqual(longest);
});

it("opens a lesson by its name in any version, and the sandbox by default", () => {
  expect(fromLink("#lesson=acks", VERSION)).toEqual({ lesson: "acks", seed: 1, actions: [] });
  expect(fromLink("", VERSION).lesson).toBe("sandbox");
});

it("refuses a link that is cut short anywhere", () => {
  for (let length = 2; length < LINK.length; length++) {
    expect(() => fromLink(LINK.slice(0, length), VERSION)).toThrow(/^This link is /);
  }
});

it.each([
  ['from version "0.1.0" of Ottla, and this page is version 1.2.3', "1.2.3", "0.1.0"],
  ['lesson is "\\u202ex"; expected one of sandbox, topic', "sandbox", "%E2%80%AEx"],
  ['seed is "-1"; expected an integer from 0 to 4294967295', "seed=7", "seed=-1"],
  ['an action is "constructor"', "kill", "constructor"],
  ['the argument of kill is "4"; expected 1, 2 or 3', "kill.2", "kill.4"],
  ['event is "5"; expected an integer from 10 to 30', "20.join", "5.join"],
  ['the number of actions is "203"', "&end", `${"&do=20.join".repeat(200)}&end`],
  ["expected at most 60000", "sandbox", "x".repeat(60_000)],
])("reports: %s", (message, part, replacement) => {
  expect(() => fromLink(LINK.replace(part, replacement), VERSION)).toThrow(message);
});
