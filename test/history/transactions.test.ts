/** The checker's rules for transactions: scripted histories, then seeded ones with a planted fault. */
import { describe, expect, it } from "vitest";
import { Prng } from "../../src/core/base/prng.ts";
import { checkHistory, type Verdict } from "../../tools/history/check.ts";
import { cyclesOf } from "../../tools/history/cycles.ts";
import { TRANSACTION_ANOMALIES } from "../../tools/history/findings.ts";
import {
  HistoryWriter,
  type Isolation,
  type PolledRecord,
  type Source,
} from "../../tools/history/format.ts";
import { parseLine } from "../../tools/history/parse.ts";

const [A, B] = ["a-0", "b-0"];
const group = "g";

class Script {
  readonly history = new HistoryWriter({ nowMs: () => 0 });
  readonly #logs: Record<string, PolledRecord[]> = { [A]: [], [B]: [] };
  readonly #begun = new Map<string, number>();
  #readers = 0;

  begin(txn: string, excused = false): this {
    this.#begun.set(txn, this.history.write({ p: txn, type: "invoke", f: "txn", txn, excused }));
    return this;
  }

  /** Leaves every second offset free, as markers do. */
  send(key: string, value: string, more: { txn?: string; source?: Source; recordKey?: string }) {
    const p = more.txn ?? "plain";
    const invoke = { p, type: "invoke", f: "send", acks: "all", idempotent: true } as const;
    const of = this.history.write({ ...invoke, key, value, ...more });
    const offset = this.end(key);
    this.#logs[key]?.push([offset, value]);
    this.history.write({ p, type: "ok", f: "send", of, offset });
    return this;
  }

  end(key: string): number {
    return 2 * (this.#logs[key]?.length ?? 0);
  }

  committing(txn: string, offset?: number): this {
    const offsets = offset === undefined ? {} : { group, offsets: { [A]: offset } };
    this.history.write({ p: txn, type: "info", f: "committing", txn, ...offsets });
    return this;
  }

  finish(txn: string, type: "ok" | "fail" | "info"): this {
    this.history.write({ p: txn, type, f: "txn", of: this.#begun.get(txn) as number });
    return this;
  }

  /** A new reader receives these values. */
  read(values: readonly string[], isolation: Isolation = "read_committed"): this {
    const p = `reader-${this.#readers++}`;
    const { history } = this;
    const assign = { p, type: "invoke", f: "assign", seek: "beginning", isolation } as const;
    history.write({ p, type: "ok", f: "assign", of: history.write({ ...assign, keys: [A, B] }) });
    const recs = Object.fromEntries(
      Object.entries(this.#logs).map(([key, log]) => [
        key,
        log.filter(([, value]) => values.includes(value)),
      ]),
    );
    const of = history.write({ p, type: "invoke", f: "poll" });
    history.write({ p, type: "ok", f: "poll", of, recs });
    return this;
  }

  /** The final read finds these values and this group offset. */
  verdict(values: readonly string[], offset?: number): Verdict {
    const { history } = this;
    const p = "final";
    const of = history.write({ p, type: "invoke", f: "final", keys: [A, B] });
    this.read(values);
    const fetch = history.write({ p, type: "invoke", f: "fetchOffsets", group, keys: [A] });
    const offsets = offset === undefined ? {} : { [A]: offset };
    history.write({ p, type: "ok", f: "fetchOffsets", of: fetch, offsets });
    history.write({ p, type: "ok", f: "final", of, ends: { [A]: this.end(A), [B]: this.end(B) } });
    const parsed = history.lines.flatMap((line, at) => parseLine(JSON.stringify(line), at) ?? []);
    return checkHistory(parsed, { minOkPercent: 0 });
  }

  found(values: readonly string[], offset?: number): readonly string[] {
    const { verdict, counts, anomalies } = this.verdict(values, offset);
    for (const { text } of anomalies) expect(text).not.toMatch(/undefined|NaN| -1/);
    return verdict === "unknown" ? [verdict] : Object.keys(counts.anomalies);
  }
}

/** An open transaction with x in one partition and y in the other. */
function pair(excused = false): Script {
  return new Script().begin("t", excused).send(A, "x", { txn: "t" }).send(B, "y", { txn: "t" });
}

/** One input, and one attempt to transform it for each outcome. */
function transformed(...outcomes: readonly ("ok" | "fail" | "info")[]): Script {
  const script = new Script().send(A, "in", {});
  for (const [index, outcome] of outcomes.entries()) {
    const txn = `t${index}`;
    script.begin(txn).send(B, `out${index}`, { txn, source: { group, key: A, offset: 0 } });
    script.committing(txn, 1).finish(txn, outcome);
  }
  return script;
}

describe("atomicity", () => {
  it.each([
    ["ok", ["x", "y"], []],
    ["ok", ["x"], ["torn-transaction"]],
    ["ok", [], ["unseen"]],
    ["fail", [], []],
    ["fail", ["x"], ["aborted-read"]],
    ["info", [], []],
    ["info", ["x", "y"], []],
    ["info", ["y"], ["torn-transaction"]],
  ] as const)("outcome %s with %j read gives %j", (outcome, values, expected) => {
    expect(pair().committing("t").finish("t", outcome).found(values)).toEqual(expected);
  });

  it("counts a transaction whose commit was never invoked as aborted", () => {
    expect(pair().found([])).toEqual([]);
    expect(pair().found(["x", "y"])).toEqual(["aborted-read"]);
  });

  it("does not judge an excused transaction", () => {
    expect(pair(true).committing("t").finish("t", "ok").found(["x"])).toEqual([]);
    expect(pair(true).finish("t", "fail").found(["x"])).toEqual([]);
  });

  it("does not let an aborted record replace a committed one in a compacted topic", () => {
    const compacted = (outcome: "ok" | "fail"): Script => {
      const script = new Script();
      const args = { topic: "a", configs: { "cleanup.policy": "compact" } };
      const of = script.history.write({
        p: "admin",
        type: "invoke",
        f: "admin",
        call: "createTopic",
        args,
      });
      script.history.write({ p: "admin", type: "ok", f: "admin", of });
      script.send(A, "old", { recordKey: "k" }).begin("t");
      return script
        .send(A, "new", { txn: "t", recordKey: "k" })
        .committing("t")
        .finish("t", outcome);
    };
    expect(compacted("ok").found(["new"])).toEqual([]);
    expect(compacted("fail").found([])).toEqual(["unseen"]);
  });
});

describe("isolation", () => {
  it("allows a read once the commit is invoked, and not before", () => {
    const both = ["x", "y"];
    expect(pair().committing("t").read(both).finish("t", "ok").found(both)).toEqual([]);
    expect(pair().read(both).committing("t").finish("t", "ok").found(both)).toEqual([
      "premature-read",
    ]);
  });

  it("lets a read_uncommitted reader see anything without deciding the outcome", () => {
    expect(pair().read(["x"], "read_uncommitted").finish("t", "fail").found([])).toEqual([]);
    expect(pair().committing("t").read(["x"], "read_uncommitted").found([])).toEqual([]);
  });

  it("counts write cycles and allows them", () => {
    const script = new Script().begin("t").begin("u");
    script.send(A, "1", { txn: "t" }).send(A, "2", { txn: "u" });
    script.send(B, "3", { txn: "u" }).send(B, "4", { txn: "t" });
    for (const txn of ["t", "u"]) script.committing(txn).finish(txn, "ok");
    const { verdict, counts } = script.verdict(["1", "2", "3", "4"]);
    expect([verdict, counts.writeCycles]).toEqual(["valid", 1]);
  });

  it("finds transactions that read each other's records", () => {
    const script = new Script().begin("t").begin("u");
    script.send(A, "1", { txn: "t", source: { group, key: B, offset: 0 } });
    script.send(B, "2", { txn: "u", source: { group, key: A, offset: 0 } });
    for (const txn of ["t", "u"]) script.committing(txn).finish(txn, "ok");
    expect(script.found(["1", "2"])).toEqual(["circular-read"]);
  });

  it("finds each cycle of a graph, and nothing in a long chain", () => {
    const graph = (pairs: readonly (readonly [number, readonly number[]])[]) =>
      new Map(pairs.map(([from, to]) => [from, new Set(to)]));
    const two = graph([
      [1, [2]],
      [2, [3]],
      [3, [1, 4]],
      [4, [5]],
      [5, [4]],
      [6, [1, 6]],
    ]);
    expect(cyclesOf(two)).toEqual([
      [4, 5],
      [1, 2, 3],
    ]);
    expect(cyclesOf(graph(Array.from({ length: 50_000 }, (_, at) => [at, [at + 1]])))).toEqual([]);
  });
});

describe("consume-transform-produce", () => {
  it.each([
    [["ok"], ["out0"], 1, []],
    [["fail", "ok"], ["out1"], 1, []],
    [["info", "info"], ["out1"], 1, []],
    [["info"], [], undefined, []],
    [["ok", "ok"], ["out0", "out1"], 1, ["transformed-twice"]],
    [["info", "ok"], ["out0", "out1"], 1, ["transformed-twice"]],
    [["info", "info"], [], 1, ["never-transformed"]],
    [[], [], 1, ["never-transformed"]],
    [["fail"], [], 1, ["aborted-read", "never-transformed"]],
    [["info"], [], 1, ["torn-transaction"]],
    [["ok"], ["out0"], undefined, ["torn-transaction"]],
    [["info"], ["out0"], undefined, ["torn-transaction"]],
  ] as const)("%j with %j and offset %s gives %j", (outcomes, outputs, offset, expected) => {
    expect(transformed(...outcomes).found(["in", ...outputs], offset)).toEqual(expected);
  });
});

describe("malformed histories", () => {
  it("names the field", () => {
    expect(() => new Script().send(A, "x", { txn: "t" }).found([])).toThrow(/"txn".*invoked txn/);
    expect(() => pair().begin("t").found([])).toThrow(/"txn".*a new name/);
    expect(() => pair().finish("t", "ok").found([])).toThrow(/no committing line/);
  });
});

describe("seeded pipelines", () => {
  type Anomaly = (typeof TRANSACTION_ANOMALIES)[number];

  /** Transforms 12 inputs through aborts and unknown outcomes, with the fault in the first commit. */
  function pipeline(prng: Prng, fault?: Anomaly): readonly string[] {
    const script = new Script();
    const visible = Array.from({ length: 12 }, (_, index) => `in${index}`);
    for (const value of visible) script.send(A, value, {});
    let planted = fault;
    for (let next = 0, count = 0; next < 12; count++) {
      const txn = `t${count}`;
      const commits = prng.chance(2, 3);
      const now = commits ? planted : undefined;
      const inputs = now === "never-transformed" ? [next] : [next, next + 1];
      const outputs = inputs.map((input) => `${txn}/${input}`);
      script.begin(txn);
      for (const [at, input] of inputs.entries()) {
        script.send(B, outputs[at] as string, {
          txn,
          source: { group, key: A, offset: 2 * input },
        });
      }
      if (now === "premature-read") script.read([...visible, ...outputs]);
      script.committing(txn, 2 * next + 3);
      const known = commits && now !== "aborted-read" ? "ok" : "fail";
      script.finish(txn, now !== "aborted-read" && prng.chance(1, 3) ? "info" : known);
      if (!commits) continue;
      visible.push(...outputs.slice(now === "torn-transaction" ? 1 : 0));
      if (now !== "transformed-twice") next += 2;
      planted = undefined;
      if (prng.chance(1, 3)) script.read(visible);
    }
    return script.found(visible, 23);
  }

  it("accuses no valid one", () => {
    for (let seed = 1; seed <= 300; seed++) expect(pipeline(new Prng(seed))).toEqual([]);
  });

  // A pipeline between two topics has no cycle.
  it.each(TRANSACTION_ANOMALIES.filter((name) => name !== "circular-read"))("finds %s", (fault) => {
    for (let seed = 1; seed <= 100; seed++)
      expect(pipeline(new Prng(seed), fault)).toContain(fault);
  });
});
