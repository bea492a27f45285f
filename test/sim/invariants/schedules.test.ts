import { expect, test } from "vitest";
import { utf8 } from "../../../src/core/base/bytes.ts";
import { BatchBuilder } from "../../../src/core/record/records.ts";
import { MachineClock } from "../../../src/simulation/world/machine-clock.ts";
import { crc32c } from "../../../src/simulation/world/sim-codecs.ts";
import { World } from "../../../src/simulation/world/world.ts";
import type { Cluster } from "../../../tools/sim/cluster/cluster.ts";
import { ScheduleLedger } from "../../../tools/sim/invariants/d-schedules.ts";

/** Delivers a record `earlyMs` before it is due, one second after `change`. Returns the failures. */
async function deliver(earlyMs: number, change: (clock: MachineClock) => void) {
  const world = new World(1);
  const clocks = [new MachineClock(world), new MachineClock(world)] as const;
  const observers: { onWritten(log: object, batch: object): void }[] = [];
  const failures: string[] = [];
  const cluster = {
    world,
    brokers: clocks.map((clock, index) => ({ node: { name: `broker-${index}`, clock } })),
    logs: { observers },
    newestImage: () => ({ topicIds: new Map([["reminders", "T"]]) }),
    fail: (_invariant: string, detail: string) => failures.push(detail),
  };
  const ledger = new ScheduleLedger(cluster as unknown as Cluster, "reminders");
  change(clocks[0]);
  await world.runFor(1_000);
  ledger.add("s1", { deliverAt: ledger.nowMs + earlyMs });
  const builder = new BatchBuilder(1_000);
  builder.append({ timestamp: 1, headers: [], key: null, value: utf8("s1") });
  const unsigned = { producerId: -1, producerEpoch: -1, baseSequence: -1 };
  const bytes = builder.seal({ codec: "none", crc32c, ...unsigned });
  observers[0]?.onWritten({ topicId: "T" }, { bytes });
  return failures;
}

test("D1: a wrong wall clock excuses nothing", async () => {
  const setBack = (clock: MachineClock) => {
    clock.wallOffsetMs = -3_600_000;
  };
  expect(await deliver(0, setBack)).toEqual([]);
  expect(await deliver(1, setBack)).toEqual(["s1: by 1 ms"]);
});

test("D1: a broker that ignores its wall clock is ahead by what its monotonic clock gains", async () => {
  const fastAfterStandstill = (clock: MachineClock) => {
    clock.driftPpm = 30_000;
    clock.freeze(500);
  };
  expect(await deliver(15, fastAfterStandstill)).toEqual([]);
  expect(await deliver(16, fastAfterStandstill)).toEqual(["s1: by 1 ms"]);
});
