/** Results of partial runs, merged into the published ones. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { type Readings, rowsOf, type Side } from "../../../bench/peers/comparison.ts";
import { Journal } from "../../../bench/peers/journal.ts";
import {
  headlinesOf,
  PUBLISHED,
  type Run,
  sectionOf,
  withRun,
} from "../../../bench/peers/publish.ts";
import { jsonOf } from "../../../bench/peers/tables.ts";

function runOf(name: string, measured: Partial<Record<Side, Readings>>): Run {
  const journal = new Journal();
  journal.say = () => undefined;
  for (const [side, readings] of Object.entries(measured)) journal.add(side as Side, 1, readings);
  const versions = { Ottla: name, Kafka: "4", baseline: "0.3.0" };
  const facts = {
    caption: name,
    options: "--peers",
    scale: 1,
    versions,
    machine: { model: `${name} CPU`, node: "v26.0.0" },
    notes: [`${name} note. A detail.`, "It used 3% of a core."],
    failures: [],
  };
  return JSON.parse(jsonOf(rowsOf(journal.samples), journal.samples, facts)) as Run;
}

const OLD = runOf("old", { ottla: { kilo: 20, batches: 10 }, kafka: { kilo: 10, batches: 40 } });

it("a row replaces its earlier version, and other rows stay with their run", () => {
  const runs = withRun([OLD], runOf("new", { ottla: { batches: 30 }, kafka: { batches: 60 } }));
  expect(sectionOf(runs)).toMatch(/new\..*0\.50x.*new note.*old\..*2\.00x.*old note/s);
  expect(sectionOf(runs)).toMatch(/new CPU, Node v26.*0\.50x.*old CPU, Node v26.*2\.00x/s);
  expect(sectionOf(runs)).not.toMatch(/detail|of a core/);
  expect(sectionOf(runs)).not.toContain("0.25x");
  expect(headlinesOf(runs)).toContain("| higher | 30.0 MB/s | 60.0 MB/s | 0.50x |");
});

it("a new figure is never divided by that of an earlier run", () => {
  const runs = withRun([OLD], runOf("new", { ottla: { kilo: 90 }, baseline: { kilo: 30 } }));
  expect(headlinesOf(runs)).toContain("| 20.0 MB/s | 10.0 MB/s | 2.00x |");
  expect(sectionOf(runs)).toContain("| 90.0 / 30.0 MB/s | 3.00x |");
});

it("a run is dropped when all its rows are replaced", () => {
  expect(withRun([OLD], OLD)).toHaveLength(1);
});

it.each([
  [{ ...OLD, scale: 0.1 }, "--scale is 0.1"],
  [runOf("half", { ottla: { kilo: 1 } }), "no complete row"],
  [{} as Run, "results of one run"],
])("unusable results are refused (%#)", (run, expected) => {
  expect(() => withRun([OLD], run)).toThrow(expected);
});

it("the pages show the published results", () => {
  const { runs } = JSON.parse(readFileSync(PUBLISHED, "utf8")) as { runs: Run[] };
  expect(readFileSync("README.md", "utf8")).toContain(headlinesOf(runs));
  expect(readFileSync("docs/performance.md", "utf8")).toContain(sectionOf(runs));
});
