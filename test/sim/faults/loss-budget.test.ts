import { expect, test } from "vitest";
import type { PartitionState } from "../../../src/core/metadata/records.ts";
import { LossBudget } from "../../../tools/sim/faults/loss-budget.ts";
import { Fixture, KEY, partitionState } from "../../../tools/sim/invariants/fixture.ts";

// A run beyond the promise is excused its losses, so whatever leads there must be no more than it has to be.

interface Script {
  /** The broker whose disk was wiped before, if any. */
  readonly lost: number | undefined;
  readonly hasFailingDisk: boolean;
  readonly state: Partial<PartitionState>;
}

const TWO_COPIES_GONE: Script = { lost: 3, hasFailingDisk: true, state: {} };

/** Whether the run is beyond the promise once broker 2 has put its log into quarantine. */
async function isBeyond({ lost, hasFailingDisk, state }: Script): Promise<boolean> {
  const fixture = new Fixture(() => ({}));
  const { cluster } = fixture;
  const lossBudget = new LossBudget({ cluster, minIsr: 2, whole: () => false });
  await fixture.start();
  await fixture.cluster3(partitionState(state));
  if (lost !== undefined) lossBudget.lose(cluster.broker(lost));
  const { node } = cluster.broker(2);
  if (hasFailingDisk) node.disk.faultsCount++;
  const message = "replica quarantined: it must be rebuilt from its peers";
  node.onLog({ atMs: 0, node: node.name, level: "warn", message, fields: { replica: KEY } });
  return lossBudget.isExceeded;
}

test("a log that a failing disk costs beside a lost disk is beyond the promise", async () => {
  expect(await isBeyond(TWO_COPIES_GONE)).toBe(true);
});

test.each<[string, Partial<Script>]>([
  ["no other disk is lost", { lost: undefined }],
  ["the lost disk is the same one", { lost: 2 }],
  ["nothing was done to its disk", { hasFailingDisk: false }],
  ["the metadata count on it no more", { state: { isr: [1, 3] } }],
])("a quarantine excuses nothing if %s", async (_, change) => {
  expect(await isBeyond({ ...TWO_COPIES_GONE, ...change })).toBe(false);
});

test("the last node with metadata in a list of voters keeps its disk", async () => {
  const fixture = new Fixture(() => ({}));
  const { cluster } = fixture;
  const lossBudget = new LossBudget({ cluster, minIsr: 2, whole: () => false });
  await fixture.start();
  await fixture.cluster3(partitionState({}));
  lossBudget.lose(cluster.broker(2));
  expect(lossBudget.isLastListed(cluster.broker(1))).toBe(false);
  lossBudget.lose(cluster.broker(3));
  expect(lossBudget.isLastListed(cluster.broker(1))).toBe(true);
});
