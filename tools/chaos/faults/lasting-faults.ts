/** Faults that the cluster must work through: too many clients, and a broker that stays slow. */

import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { Admin, Producer } from "../../../src/client/index.ts";
import { toOttlaError } from "../../../src/core/model/errors.ts";
import { type FaultStage, someLeader } from "../stage.ts";
import { until } from "../waiting.ts";
import { type FaultKind, type InjectedFault, NO_OBSTACLE } from "./fault-kind.ts";
import { slowSyncs } from "./storage-faults.ts";

const FLOOD_TOPIC = "overload";
const FLOOD_PRODUCERS = 100;
/** The limit lets the flood saturate the brokers of any host, and keeps its data small. */
const FLOODED_CPU_PERCENT = 25;
/** Three times `replica.lag.time.max.ms`, so that starved followers would leave the ISR. */
const FLOOD_MS = 30_000;
const SET_ASIDE_MS = 90_000;
const STAYS_ASIDE_MS = 10_000;
/** The longest time that a partition may go without an acknowledgement. */
const GAP_MS = 10_000;
const POLL_MS = 500;

/** Returns the first complaint of `check` or about a stalled partition, within `durationMs`. */
async function watchProgress(
  { stage: { load } }: FaultStage,
  durationMs: number,
  check: () => Promise<string | undefined>,
): Promise<string | undefined> {
  for (const endMs = performance.now() + durationMs; performance.now() < endMs;) {
    await sleep(POLL_MS);
    const stalled = load.partitions.filter((each) => load.longestGapMs(each) > GAP_MS);
    if (stalled.length > 0) return `partitions ${stalled.join(", ")} stalled for over ${GAP_MS} ms`;
    const complaint = await check();
    if (complaint) return complaint;
  }
  return undefined;
}

async function overload(on: FaultStage): Promise<InjectedFault> {
  const { cluster, prng, stage } = on;
  const { bootstrapServers } = cluster;
  // The flood would fill the small disk.
  const targets = prng.shuffle(cluster.ids.filter((id) => id !== cluster.small));
  const value = randomBytes(prng.pick([16_384, 262_144, 1_000_000]));
  await using creator = new Admin({ bootstrapServers });
  await creator.createTopics([{ name: FLOOD_TOPIC, assignment: [targets] }], { ifNotExists: true });
  await cluster.limitCpu(cluster.ids, FLOODED_CPU_PERCENT);
  let isOver = false;
  let sentCount = 0;
  let failure: string | undefined;
  const flood = Array.from({ length: FLOOD_PRODUCERS }, async () => {
    try {
      await using producer = new Producer({ bootstrapServers });
      for (; !isOver; sentCount++) await producer.send({ topic: FLOOD_TOPIC, value });
    } catch (thrown) {
      failure = `a send of the flood failed with ${toOttlaError(thrown).code}`;
    }
  });
  return {
    targets,
    detail: `${FLOOD_PRODUCERS} producers with records of ${value.length} bytes`,
    holdMs: 0,
    watch: async () =>
      (await watchProgress(on, FLOOD_MS, async () => failure ?? (await stage.lacking()))) ??
      (sentCount === 0 ? "no record of the flood was acknowledged" : undefined),
    heal: async () => {
      isOver = true;
      await cluster.limitCpu(cluster.ids);
      await Promise.all(flood);
      await using admin = new Admin({ bootstrapServers });
      await admin.deleteTopics([FLOOD_TOPIC]);
      return `${sentCount} of their records acknowledged`;
    },
  };
}

async function slowBroker(on: FaultStage): Promise<InjectedFault> {
  const { prng, stage } = on;
  const target = someLeader(on);
  const delayMs = prng.pick([300, 500, 1_000]);
  const delaysWrites = async (): Promise<boolean> =>
    (await stage.leaderships()).some(({ isr }) => isr.includes(target));
  return {
    ...slowSyncs(on, { targets: [target], delayMs, holdMs: 0 }),
    watch: async () => {
      const wait = { timeoutMs: SET_ASIDE_MS, periodMs: POLL_MS };
      if (!(await until(async () => !(await delaysWrites()), wait))) {
        return `broker ${target} was not set aside within ${SET_ASIDE_MS} ms`;
      }
      return await watchProgress(on, STAYS_ASIDE_MS, async () =>
        (await delaysWrites()) ? `broker ${target} returned while it was slow` : undefined,
      );
    },
  };
}

export const LASTING_FAULTS: readonly FaultKind[] = [
  { name: "overload", group: "lasting", onlySlows: true, obstacle: NO_OBSTACLE, inject: overload },
  { name: "slow-broker", group: "lasting", obstacle: ({ noShim }) => noShim, inject: slowBroker },
];
