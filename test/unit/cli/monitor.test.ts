import { readFileSync } from "node:fs";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { type Finding, Ledger, MEMORY_MS } from "../../../src/cli/monitor/core/ledger.ts";
import { type ProbePartition, planChanges } from "../../../src/cli/monitor/core/placement.ts";
import { summarize } from "../../../src/cli/monitor/core/summary.ts";
import { MONITOR_METRICS } from "../../../src/core/model/monitor-metrics.ts";

const kinds = (findings: readonly Finding[]) =>
  findings.map((each) => (each.type === "result" ? each.result : each.type));

function ledgerWith(probes: number): Ledger {
  const ledger = new Ledger(1_000);
  for (let index = 0; index < probes; index++) ledger.sent(0, 7, 0);
  return ledger;
}

describe("the ledger", () => {
  it("passes a probe that is acknowledged and read, in either order", () => {
    const ledger = ledgerWith(2);
    expect(ledger.acknowledged(0, 0, 3)).toEqual([
      { type: "acknowledged", broker: 7, partition: 0, latencyMs: 3 },
    ]);
    expect(ledger.read(0, 0, 0, 5)).toMatchObject([{ latencyMs: 5 }, { result: "ok" }]);
    expect(kinds(ledger.read(0, 1, 1, 6))).toEqual(["read"]);
    expect(kinds(ledger.acknowledged(1, 1, 7))).toEqual(["acknowledged", "ok"]);
    expect(ledger.expire(5_000)).toEqual([]);
  });

  it("fails a late probe once, and does not call it lost", () => {
    const ledger = ledgerWith(2);
    ledger.acknowledged(0, 0, 3);
    expect(kinds(ledger.expire(1_001))).toEqual(["consume_failed", "produce_failed"]);
    expect(kinds(ledger.read(0, 0, 0, 9_000))).toEqual(["read"]);
    expect(ledger.failed(1)).toEqual([]);
  });

  it("accepts that a failed send was written, or was not", () => {
    const ledger = ledgerWith(2);
    expect(kinds([...ledger.failed(0), ...ledger.failed(1)])).toHaveLength(2);
    expect(kinds(ledger.read(0, 0, 1, 5))).toEqual(["read"]);
  });

  it("reports a loss when another monitor's record has the probe's offset", () => {
    const ledger = ledgerWith(1);
    ledger.acknowledged(0, 4, 1);
    expect(ledger.read(0, 3, undefined, 2)).toEqual([]);
    expect(ledger.read(1, 9, undefined, 2)).toEqual([]);
    expect(kinds(ledger.read(0, 4, undefined, 2))).toEqual(["lost", "consume_failed"]);
    expect(ledger.read(0, 5, undefined, 2)).toEqual([]);
  });

  it("reports the truncation of probes that it has already read", () => {
    const ledger = ledgerWith(3);
    for (const each of [0, 1, 2]) {
      ledger.acknowledged(each, each, 1);
      ledger.read(0, each, each, 1);
    }
    expect(kinds(ledger.acknowledged(ledger.sent(0, 7, 2), 1, 2))).toEqual([
      "lost",
      "lost",
      "acknowledged",
    ]);
  });

  it("accepts acknowledgements out of order", () => {
    const ledger = ledgerWith(2);
    ledger.acknowledged(1, 1, 1);
    expect(kinds(ledger.acknowledged(0, 0, 2))).toEqual(["acknowledged"]);
    expect(kinds(ledger.read(0, 0, 0, 3))).toEqual(["read", "ok"]);
    expect(kinds(ledger.read(0, 1, 1, 3))).toEqual(["read", "ok"]);
  });

  it("does not call a probe lost that precedes the consumer's start", () => {
    const ledger = ledgerWith(1);
    ledger.acknowledged(0, 0, 1);
    expect(ledger.read(0, 1, undefined, 2)).toEqual([]);
  });

  it("tells a duplicate from a second read of one offset", () => {
    const ledger = ledgerWith(1);
    ledger.read(0, 0, 0, 1);
    expect(ledger.read(0, 0, 0, 2)).toEqual([]);
    expect(kinds(ledger.read(0, 1, 0, 2))).toEqual(["duplicated"]);
  });

  it("does not call a probe lost that retention may have deleted", () => {
    const ledger = ledgerWith(1);
    ledger.read(0, 0, undefined, 0);
    ledger.acknowledged(0, 1, 1);
    expect(kinds(ledger.read(0, 9, undefined, MEMORY_MS + 1))).toEqual(["consume_failed"]);
  });

  it("counts exactly the records that a log drops or repeats", async () => {
    const property = fc.property(fc.array(fc.constantFrom(0, 1, 2)), (copies) => {
      const ledger = ledgerWith(copies.length);
      const findings = copies.flatMap((_, index) => ledger.acknowledged(index, 2 * index, 1));
      for (const [index, count] of [...copies, 0].entries()) {
        findings.push(...ledger.read(0, 2 * index, count > 0 ? index : undefined, 2));
        findings.push(...ledger.read(0, 2 * index + 1, count > 1 ? index : undefined, 2));
      }
      const { brokers, duplicated, lost } = summarize([{ id: 7, rack: "", live: true }], findings);
      expect(lost).toBe(copies.filter((count) => count === 0).length);
      expect(duplicated).toBe(copies.filter((count) => count === 2).length);
      expect(brokers).toMatchObject([{ succeeded: copies.length - lost, failed: lost }]);
    });
    await fc.assert(property, { seed: 1 });
  });
});

describe("the placement of probe partitions", () => {
  const brokers = (ids: readonly number[], down = -1) =>
    ids.map((id) => ({ id, rack: "", live: id !== down }));
  const topic = (...lists: readonly (readonly number[])[]): ProbePartition[] =>
    lists.map((replicas, partition) => {
      return { partition, replicas, isr: replicas, leader: replicas[0] as number };
    });
  const three = topic([1, 2, 3], [2, 3, 1], [3, 1, 2]);

  it("adds a partition for each new broker, across racks", () => {
    const racked = [..."aabc"].map((rack, index) => ({ id: index + 1, rack, live: true }));
    expect(planChanges(racked, three)).toEqual([{ type: "add", assignment: [[4, 1, 3]] }]);
  });

  it("leaves the partition of a broker that is down, and returns it afterwards", () => {
    const moved = three.map((each) => (each.leader === 2 ? { ...each, leader: 3 } : each));
    expect(planChanges(brokers([1, 2, 3], 2), moved)).toEqual([]);
    expect(planChanges(brokers([1, 2, 3]), moved)).toEqual([{ type: "elect", partition: 1 }]);
  });

  it("reuses the partition of a removed broker", () => {
    const changes = planChanges(brokers([1, 2, 4]), three);
    expect(changes).toHaveLength(3);
    expect(changes[2]).toEqual({ type: "reassign", partition: 2, replicas: [4, 1, 2] });
  });

  it("gives every broker a partition in one step, from any layout", async () => {
    const ids = fc.shuffledSubarray([1, 2, 3, 4, 5, 6], { minLength: 1 });
    const property = fc.property(ids, fc.array(ids, { maxLength: 8 }), (present, before) => {
      const after: (readonly number[])[] = [...before];
      for (const change of planChanges(brokers(present), topic(...before))) {
        if (change.type === "add") after.push(...change.assignment);
        if (change.type === "reassign") after[change.partition] = change.replicas;
      }
      expect(new Set(after.map(([first]) => first))).toEqual(new Set(present));
      expect(after).toHaveLength(Math.max(before.length, present.length));
      for (const replicas of after) {
        expect(new Set(replicas).size).toBe(replicas.length);
        expect(replicas.length).toBeGreaterThanOrEqual(Math.min(3, present.length));
      }
      expect(planChanges(brokers(present), topic(...after))).toEqual([]);
    });
    await fc.assert(property, { seed: 1, numRuns: 500 });
  });
});

it("docs/monitor.md lists every metric of the monitor", () => {
  const page = readFileSync("docs/monitor.md", "utf8");
  for (const name of Object.keys(MONITOR_METRICS)) expect(page).toContain(`\`${name}\``);
});
