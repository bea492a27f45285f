/**
 * A machine that says it is a follower and is none: a process of a former life that a slow host kept
 * alive, or one of another cluster with a wrong address in its configuration. It reports that
 * everything the leader has is on its disk; whoever believes it acknowledges what nobody else holds.
 */
import { z } from "zod";
import { Prng } from "../../../src/core/base/prng.ts";
import type { BrokerId } from "../../../src/core/model/ids.ts";
import type { FetchProgress, FetchStart } from "../../../src/core/replica/messages.ts";
import { INTERNAL_PORT } from "../../../src/simulation/cluster/broker-settings.ts";
import type { SimBroker } from "../../../src/simulation/cluster/sim-cluster.ts";
import { SimNode } from "../../../src/simulation/world/sim-node.ts";
import { createIncarnation } from "../../../src/simulation/world/sim-ports.ts";
import { partitionsOf } from "../observers/run-context.ts";
import { defineFault, type FaultKind, ms } from "./fault-kind.ts";
import type { Stage } from "./stage.ts";
import { target } from "./target.ts";

const REPORT_MS = 3;
const ANOTHER_CLUSTER = "YW5vdGhlciBjbHVzdGVyIQ";

const FORMS = ["former life", "other cluster"] as const;
type Form = (typeof FORMS)[number];

/** What the intruder would have to say if it were that follower, and had everything. */
function claimsOf(
  stage: Stage,
  leader: SimBroker,
  follower: BrokerId,
): { readonly starts: readonly FetchStart[]; readonly progress: () => readonly FetchProgress[] } {
  const { cluster } = stage;
  const led = [...partitionsOf(cluster.newestImage())].filter(
    ([, state]) => state.leader === leader.id && state.replicas.includes(follower),
  );
  const endOf = (key: string): number => cluster.logs.log(leader.node.name, key)?.endOffset ?? 0;
  const starts = led.map(([key, { leaderEpoch }], index): FetchStart => {
    const [, topicId = "", partition = ""] = /^(.+)-(\d+)$/.exec(key) ?? [];
    const epochs = cluster.logs.log(leader.node.name, key)?.batches.at(-1)?.leaderEpoch ?? -1;
    return {
      handle: index + 1,
      topicId,
      partition: Number(partition),
      leaderEpoch,
      fetchOffset: endOf(key),
      lastFetchedEpoch: epochs,
      logStartOffset: 0,
    };
  });
  const progress = (): readonly FetchProgress[] =>
    led.map(([key], index) => {
      const end = endOf(key);
      return { handle: index + 1, receivedEnd: end, durableEnd: end, logStartOffset: 0 };
    });
  return { starts, progress };
}

/** Opens a stream as `follower`, and reports on it until the leader ends it or the time is over. */
function intrude(
  stage: Stage,
  how: {
    readonly machine: SimNode;
    readonly leader: SimBroker;
    readonly follower: BrokerId;
    readonly form: Form;
    readonly durationMs: number;
  },
): void {
  const { cluster } = stage;
  const { machine, leader, follower, form, durationMs } = how;
  const image = cluster.newestImage();
  // Former as the leader knows it. A life of whose end it has not heard it has to believe, and may:
  // a real one reports what it has.
  const known = form === "former life" ? leader.image : image;
  const epoch = known?.brokers.get(follower)?.epoch ?? 0;
  const { starts, progress } = claimsOf(stage, leader, follower);
  const { ports, incarnation } = createIncarnation(machine, cluster.network);
  const stream = ports.network.open({ host: leader.node.name, port: INTERNAL_PORT }, "replication");
  let over = false;
  const end = (): void => {
    if (over) return;
    over = true;
    if (incarnation.alive) machine.crash();
  };
  stream.onEnd = end;
  stream.send({
    type: "hello",
    brokerId: follower,
    brokerEpoch: form === "former life" ? epoch - 1 : epoch,
    clusterId: form === "other cluster" ? ANOTHER_CLUSTER : (image.clusterId ?? ""),
  });
  stream.send({ type: "start", partitions: starts });
  const report = (): void => {
    if (over) return;
    stream.send({ type: "progress", partitions: progress(), creditBytes: 0 });
    cluster.world.schedule(REPORT_MS, "intruder", report);
  };
  report();
  cluster.world.schedule(durationMs, "intruder ends", end);
}

const intruder = defineFault({
  kind: "intruder",
  class: "intruder",
  params: { on: target, form: z.enum(FORMS), seed: ms },
  draw: (draw) => ({
    on: draw.target(),
    form: draw.prng.pick(FORMS),
    seed: draw.prng.below(1_000_000),
    durationMs: draw.prng.between(100, 3_000),
  }),
  begin(stage, { on, form, seed, durationMs, atMs }) {
    const { cluster } = stage;
    const leader = stage.resolve(on);
    if (leader?.running === undefined) return false;
    const others = cluster.brokers.filter((broker) => broker !== leader);
    stage.note(`broker ${leader.id} meets intruders: ${form}, for ${durationMs} ms`);
    // Every follower is played: the high watermark waits for the last of them.
    for (const { id: follower } of others) {
      const prng = new Prng(seed + follower);
      const name = `intruder-${atMs}-${seed}-${follower}`;
      const machine = new SimNode({ world: cluster.world, name, prng });
      cluster.network.attach(machine);
      intrude(stage, { machine, leader, follower, form, durationMs });
    }
    return true;
  },
});

export const intruderFaults: readonly FaultKind[] = [intruder];
