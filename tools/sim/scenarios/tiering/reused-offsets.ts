/** Old disks start without a recovery, and take writes at offsets that the object store has already. */

import { Prng } from "../../../../src/core/base/prng.ts";
import type { SimulationResult } from "../../simulations/cluster-simulation.ts";
import type { Scenario } from "../scenario.ts";
import { Disaster, TIERED, WHOLE_DISK } from "./disaster.ts";

const TOPIC = "orders";

const backUp = (it: Disaster): Promise<unknown> => it.admin((admin) => admin.createBackup());

async function recover(it: Disaster): Promise<void> {
  it.kill(1);
  await it.recover();
}

async function removeTokens(it: Disaster): Promise<void> {
  await it.sweep();
  it.remove(it.keys("/tokens/"));
}

/** Leaves objects of leader epochs that the new history will not reach soon. */
async function throughEpochs(it: Disaster): Promise<void> {
  for (let left = 4; left > 0; left--) await it.tier(TOPIC).then(() => it.restart());
}

interface Story {
  readonly seed?: number;
  /** Otherwise the topic is tiered only after the copy of the disks. */
  readonly isTiered?: boolean;
  readonly lost: (it: Disaster) => Promise<unknown>;
  /** Runs while the store is down, after the first new write. */
  readonly inOutage?: (it: Disaster) => Promise<unknown>;
  readonly later: (it: Disaster) => Promise<unknown>;
  /** Runs once the operator has deleted the notes. */
  readonly afterSalvage?: (it: Disaster) => Promise<unknown>;
}

/** In the end, the cluster serves the new history, and a salvage finds exactly the lost one. */
function play({
  afterSalvage,
  inOutage,
  isTiered,
  later,
  lost,
  seed = 1,
}: Story): Promise<SimulationResult> {
  return Disaster.play({ seed }, async (it) => {
    await it.create(TOPIC, isTiered ? TIERED : {});
    await it.write(TOPIC, 3);
    await it.world.runFor(1_000);
    await it.copyDisks();
    await it.configure(TOPIC, TIERED);
    await lost(it);
    await it.tier(TOPIC);
    await it.rollBack(WHOLE_DISK);
    const displaced = [...it.ledger.get(TOPIC)!].slice(3);
    it.forget(TOPIC, (offset) => offset >= 3);
    it.bucket.faults = { failPercent: 100 };
    await it.start(1);
    await it.write(TOPIC, 1);
    await inOutage?.(it);
    it.bucket.heal();
    await later(it);
    await removeTokens(it);
    for (let left = 2; left > 0; left--) await it.sweep();
    await it.expectLedger(TOPIC);
    it.expect("the salvaged records", await it.salvage(), displaced);
    if (afterSalvage === undefined) return;
    it.remove(it.keys("/kept/"));
    for (let left = 2; left > 0; left--) await it.sweep();
    await afterSalvage(it);
    await it.restart();
    // A partition that has guessed by now has lost its records.
    await it.world.runFor(3_000);
    await it.choose("ignore");
    await it.write(TOPIC, 1);
    await it.expectLedger(TOPIC);
  });
}

export const REUSED_OFFSETS_SCENARIOS: readonly Scenario[] = [
  {
    name: "salvage-with-transactions",
    title: "a tiered topic reused offsets: each committed record of the lost history is saved once",
    run: () =>
      play({
        isTiered: true,
        async lost(it) {
          for (const outcome of ["commit", "abort"] as const) await it.write(TOPIC, 9, outcome);
        },
        later: (it) => it.tier(TOPIC),
      }),
  },
  {
    name: "tiered-again-after-a-rollback",
    title:
      "the topic is tiered again before the controller has seen the store: the lost history is kept",
    run: () =>
      play({
        lost: backUp,
        inOutage: (it) => it.configure(TOPIC, TIERED),
        later: (it) => it.tier(TOPIC),
      }),
  },
  {
    name: "recover-after-offsets-were-reused",
    title: "backups of the new history have passed the lost one: a recovery still keeps that",
    run: () =>
      play({
        lost: () => Promise.resolve(),
        async later(it) {
          for (let left = 6; left > 0; left--) await it.write(TOPIC, 4).then(() => backUp(it));
          await recover(it);
        },
      }),
  },
  {
    name: "tiered-again-without-the-tokens",
    title: "the tokens are gone when the topic is tiered again: a later start does not wait",
    run: () =>
      play({
        lost: throughEpochs,
        async later(it) {
          await removeTokens(it);
          await it.configure(TOPIC, TIERED);
          await it.tier(TOPIC, 1);
        },
        afterSalvage: (it) =>
          Promise.resolve(it.expect("the manifests", it.keys(".manifest").length, 1)),
      }),
  },
  {
    name: "half-swept-history",
    title: "the sweep has left the later epochs of a lost history: a recovery does not take them",
    run: () =>
      play({
        lost: throughEpochs,
        later: backUp,
        async afterSalvage(it) {
          it.bucket.faults = { failPercent: 100 };
          await it.configure(TOPIC, TIERED);
          it.kill(1);
          it.bucket.heal();
          await it.recover();
        },
      }),
  },
  {
    name: "salvage-what-one-history-aborted",
    title:
      "a transaction was open in the copy, and only the lost history committed it: it is saved",
    run: () =>
      Disaster.play({}, async (it) => {
        await it.create(TOPIC, {});
        await it.commitAfter(TOPIC, () => it.copyDisks());
        const displaced = [...it.ledger.get(TOPIC)!];
        for (let left = 4; left > 0; left--) await it.restart();
        await it.configure(TOPIC, TIERED);
        await it.tier(TOPIC);
        await it.rollBack(WHOLE_DISK);
        it.forget(TOPIC, () => true);
        await it.start(1);
        await it.write(TOPIC, 1, "commit");
        await backUp(it);
        await it.sweep();
        it.expect("the first salvaged record", (await it.salvage()).slice(0, 1), displaced);
      }),
  },
];

export function randomReuse(seed: number): Promise<SimulationResult> {
  const prng = new Prng(seed);
  type Step = (it: Disaster) => Promise<unknown>;
  const some =
    (maxCount: number, steps: readonly Step[]): Step =>
    async (it) => {
      for (let left = prng.between(0, maxCount); left > 0; left--) await prng.pick(steps)(it);
    };
  const local: Step[] = [
    (it) => it.write(TOPIC, prng.between(1, 12), prng.pick(["commit", "abort"] as const)),
    (it) => it.write(TOPIC, prng.between(1, 12)),
    (it) => it.configure(TOPIC, TIERED),
    (it) => it.restart(),
  ];
  const all: Step[] = [...local, backUp, backUp, (it) => it.sweep()];
  return play({
    seed,
    isTiered: prng.pick([true, false, false]),
    lost: some(4, [...all, throughEpochs]),
    inOutage: some(3, local),
    later: some(8, [...all, recover, removeTokens]),
    afterSalvage: some(4, [...all, recover]),
  });
}
