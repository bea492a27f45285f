/** The meter prints counters and gauges as prom-client would. */
import * as fc from "fast-check";
import { Counter, Gauge, Registry } from "prom-client";
import { expect, test } from "vitest";
import { PrometheusMeter } from "../../../../src/adapters/metrics/prometheus-meter.ts";
import { COUNTERS, GAUGES, HISTOGRAMS } from "../../../../src/core/model/metrics.ts";
import type { Labels } from "../../../../src/ports/meter.ts";

// Without ":" and ",", with which the library can take two series for one.
const text = fc.string({ unit: fc.constantFrom(...'ab\\\n\r"{}= é😀$&'), maxLength: 3 });
const values = fc.array(fc.oneof(text, fc.nat(2)), { minLength: 5, maxLength: 5 });
const updates = <Name extends string>(table: Record<Name, unknown>, value: fc.Arbitrary<number>) =>
  fc.array(
    fc.tuple(
      fc.constantFrom(...(Object.keys(table) as Name[])),
      fc.array(fc.tuple(values, value), { maxLength: 150, size: "max" }),
    ),
    { maxLength: 5 },
  );

function labelsOf(names: readonly string[], given: readonly (string | number)[]): Labels {
  return Object.fromEntries(names.map((name, at) => [name, given[at] ?? ""]));
}

test("with any labels and values, in the library's order", async () => {
  const amount = fc.double({ min: 0, max: 1e22, noNaN: true });
  const property = fc.asyncProperty(
    updates(COUNTERS, amount),
    updates(GAUGES, fc.oneof(fc.double(), fc.constantFrom(Number.NaN, Infinity, -Infinity, -0))),
    async (counted, gauged) => {
      const meter = new PrometheusMeter();
      const registry = new Registry();
      const registers = [registry];
      for (const [name, { help, labels }] of Object.entries(COUNTERS))
        new Counter({ name, help, labelNames: labels, registers });
      for (const [name, { help, labels }] of Object.entries(GAUGES)) {
        const gauge = new Gauge({ name, help, labelNames: labels, registers });
        if (labels.length === 0) gauge.remove();
      }
      for (const [name, series] of counted) {
        for (const [given, value] of series) {
          const labels = labelsOf(COUNTERS[name].labels, given);
          meter.count(name, labels, value);
          (registry.getSingleMetric(name) as Counter).inc(labels, value);
        }
      }
      meter.onCollect((set) => {
        for (const [name, series] of gauged) {
          for (const [given, value] of series) {
            const labels = labelsOf(GAUGES[name].labels.toReversed(), given);
            set(name, labels, value);
            (registry.getSingleMetric(name) as Gauge).set(labels, value);
          }
        }
        // The meter sets this one itself.
        const own = registry.getSingleMetric("kafka_server_raftmetrics_commit_latency_avg");
        (own as Gauge).set(0);
      });
      const scrape = await meter.scrape();
      expect(scrape).toMatch(/[^\n]\n$/);
      const blocks = scrape.slice(0, -1).split("\n\n");
      const names = blocks.map((block) => block.split(" ", 3)[2] as string);
      const catalogue = [COUNTERS, HISTOGRAMS, GAUGES].flatMap((table) => Object.keys(table));
      expect(names.slice(0, catalogue.length)).toEqual(catalogue);
      const printed = blocks.filter((_, at) => registry.getSingleMetric(names[at] as string));
      expect(`${printed.join("\n\n")}\n`).toBe(await registry.metrics());
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 30 });
});

test("a counter cannot fall", () => {
  const name = "kafka_server_brokertopicmetrics_bytesin_total";
  expect(() => new PrometheusMeter().count(name, { topic: "a" }, -1)).toThrow(RangeError);
});
