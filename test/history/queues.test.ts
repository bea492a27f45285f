/** The checker's rules for share groups. Each has a history with its anomaly, and one that nearly has it. */
import { expect, it } from "vitest";
import { checkHistory } from "../../tools/history/check.ts";
import { QUEUE_ANOMALIES } from "../../tools/history/findings.ts";
import { HistoryWriter } from "../../tools/history/format.ts";
import { parseLine } from "../../tools/history/parse.ts";

const [group, key] = ["g", "jobs-0"];

/**
 * Two jobs are sent and the second is accepted. The steps are about the first, with a limit of 3:
 * `2 accept` is a confirmed outcome of delivery 2, `?` makes it unknown and `!` refused.
 */
function judge(steps: string, skewedClocks = false): string[] {
  let nowMs = 0;
  const history = new HistoryWriter({ nowMs: () => nowMs });
  const p = "worker";
  for (const offset of [0, 1]) {
    const send = { key, value: `job/${offset}`, acks: "all", idempotent: true } as const;
    const of = history.write({ p, type: "invoke", f: "send", ...send });
    history.write({ p, type: "ok", f: "send", of, offset });
  }
  const play = (step: string, offset: number): void => {
    const [, first, verb, mark, last] = /^(\d+) ([a-z]+)([?!]?) ?(.*)$/.exec(step) ?? [];
    const job = { p, type: "info", group, key, offset, count: Number(first) } as const;
    if (verb === "ms") nowMs += Number(first);
    else if (verb === "dead") history.write({ ...job, f: "deadLetter" });
    else if (verb === "is") history.write({ ...job, f: "acquire", value: last ?? "" });
    else {
      const delivery = history.write({ ...job, f: "acquire", value: `job/${offset}` });
      const settle = { delivery, outcome: verb as "accept", delayMs: Number(last) };
      const of = history.write({ p, type: "invoke", f: "settle", ...settle });
      if (mark === "") history.write({ p, type: "ok", f: "settle", of });
      else history.write({ p, type: mark === "?" ? "info" : "fail", f: "settle", of });
    }
  };
  play("1 accept", 1);
  for (const step of steps.split(", ")) play(step, 0);
  history.write({ p, type: "info", f: "drained", group, keys: [key], limit: 3 });
  const lines = history.lines.flatMap((line) => parseLine(JSON.stringify(line), line.i) ?? []);
  const { counts, verdict } = checkHistory(lines, { minOkPercent: 0, skewedClocks });
  return verdict === "invalid" ? Object.keys(counts.anomalies) : [verdict];
}

const CASES = [
  ["wrong-job", "1 is other, 1 accept", "1 is job/0, 1 accept"],
  ["wrong-job", "1 is job/1, 1 accept", "1 accept, 1 is job/0"],
  ["finished-twice", "1 accept, 2 accept", "1 accept?, 2 accept"],
  ["finished-twice", "1 reject, 2 release, 1 dead", "1 reject, 2 release!, 1 dead"],
  ["repeated-attempt", "1 release, 1 accept", "1 release?, 1 accept"],
  ["repeated-attempt", "2 release, 1 release, 3 accept", "2 release?, 1 release, 3 accept"],
  ["early-retry", "1 release 500, 499 ms, 2 accept", "1 release 500, 500 ms, 2 accept"],
  ["early-retry", "1 release 500, 3 accept", "1 release? 500, 3 accept"],
  ["over-limit", "4 accept", "3 accept"],
  ["accepted-and-dead", "3 accept, 3 dead", "3 accept?, 3 dead"],
  ["early-dead-letter", "2 release, 2 dead", "2 reject?, 2 dead"],
  ["lost-job", "3 release", "3 release, 3 dead"],
  ["lost-job", "1 accept!", "1 accept?"],
  ["lost-job", "0 ms", "3 dead"],
] as const;

it.each(CASES)("%s is in `%s`, and not in `%s`", (anomaly, faulty, sound) => {
  expect([judge(faulty), judge(sound)]).toEqual([[anomaly], ["valid"]]);
});

it("has a case for every rule", () => {
  expect(new Set(CASES.map(([name]) => name))).toEqual(new Set(QUEUE_ANOMALIES));
});

it("does not time retries if the brokers' clocks were wrong", () => {
  expect(judge("1 release 500, 2 accept", true)).toEqual(["valid"]);
});

it("cannot tell for a group that was not drained, and refuses an outcome without a delivery", () => {
  const common = { i: 0, t: 0, p: "worker" } as const;
  const job = { group, key, offset: 0, count: 3 };
  const { why } = checkHistory([{ ...common, ...job, type: "info", f: "deadLetter" }]);
  expect(why).toContain("share group g was not drained");
  expect(() =>
    checkHistory([{ ...common, type: "invoke", f: "settle", delivery: 7, outcome: "accept" }]),
  ).toThrow(/delivery/);
});
