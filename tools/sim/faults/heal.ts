/**
 * How a faulty phase ends: everything heals, or first only a core that is just enough to go on (L8):
 * a majority of the voters and, for each partition, somebody of its ISR or ELR. The rest stays dead,
 * cut off, or without a disk that takes what it is given, and the core must do without it.
 */
import { Prng } from "../../../src/core/base/prng.ts";
import type { SimBroker } from "../../../src/simulation/cluster/sim-cluster.ts";
import { partitionsOf } from "../observers/run-context.ts";
import type { RestOfCluster } from "./plan.ts";
import { linksBetween, type Stage } from "./stage.ts";

/**
 * Members drawn among those that can be it, in order of their ids; undefined if there is no core
 * short of everybody. By the newest metadata that any broker has applied: what was decided since
 * may need somebody else, so whoever demands something of a core looks at the metadata again.
 */
export function chooseCore(stage: Stage, draw: number): readonly SimBroker[] | undefined {
  const { cluster, lossBudget } = stage;
  const order = new Prng(draw).shuffle(cluster.brokers);
  const { isChangingVoters, voterIds } = cluster;
  const majority = Math.floor(voterIds.length / 2) + 1;
  const voters = order.filter(
    (broker) => voterIds.includes(broker.id) && lossBudget.isWhole(broker),
  );
  if (voters.length < majority || isChangingVoters) return undefined;
  const core = new Set(voters.slice(0, majority));
  for (const [, { isr, elr }] of partitionsOf(cluster.newestImage())) {
    const holders = order.filter(
      (broker) => [...isr, ...elr].includes(broker.id) && lossBudget.isWhole(broker),
    );
    if (holders.some((broker) => core.has(broker))) continue;
    const [holder] = holders;
    if (holder === undefined) return undefined;
    core.add(holder);
  }
  if (core.size === cluster.brokers.length) return undefined;
  return [...core].sort((left, right) => left.id - right.id);
}

/**
 * Of those that are heard by everybody. Whatever they led, or vote for, others have to take from
 * them; what is armed here ends when they are mended.
 */
const HARMS: ReadonlyMap<RestOfCluster, (broker: SimBroker) => void> = new Map([
  ["hung", ({ node }: SimBroker) => node.disk.hang(Number.POSITIVE_INFINITY)],
  [
    "full",
    ({ node }: SimBroker) => {
      node.disk.full = true;
    },
  ],
  [
    "unwritable",
    ({ node }: SimBroker) => {
      node.disk.arm("write-error", { path: "/logs", times: Number.POSITIVE_INFINITY });
    },
  ],
]);

const FLAP_CUT_MS = 900;
const FLAP_OPEN_MS = 700;

/** Heals the core, and leaves the rest as it says until the returned function is called. */
export function healCore(
  stage: Stage,
  core: readonly SimBroker[],
  rest: RestOfCluster,
): () => void {
  const { cluster } = stage;
  const others = cluster.brokers.filter((broker) => !core.includes(broker));
  const names = (brokers: readonly SimBroker[]): string[] => brokers.map(({ node }) => node.name);
  stage.end();
  stage.note(
    `a core heals: ${names(core).join(",")}; ${names(others).join(",")} ${rest === "flapping" ? "flaps" : `stays ${rest}`}`,
  );
  stage.cluster.network.healAll();
  for (const broker of core) bringUp(stage, broker);
  if (rest === "dead") {
    for (const broker of others) cluster.kill(broker, "crash");
    return () => {};
  }
  // Else well: what they do to the core comes from that one thing alone.
  for (const broker of others) bringUp(stage, broker);
  const harm = HARMS.get(rest);
  if (harm !== undefined) {
    for (const broker of others) harm(broker);
    return () => {};
  }
  const links = [
    ...(rest === "mute"
      ? []
      : linksBetween({ left: names(core), right: names(others), oneWay: true })),
    ...(rest === "deaf"
      ? []
      : linksBetween({ left: names(others), right: names(core), oneWay: true })),
  ];
  let open = cluster.network.cut(links, "hold");
  let over = false;
  const flap = (cut: boolean): void => {
    cluster.world.schedule(cut ? FLAP_CUT_MS : FLAP_OPEN_MS, "flap", () => {
      if (over) return;
      if (cut) open();
      else open = cluster.network.cut(links, "hold");
      flap(!cut);
    });
  };
  if (rest === "flapping") flap(true);
  return () => {
    over = true;
    open();
  };
}

/** Everything works from now on, and everybody is up or on the way there. */
export function healWhole(stage: Stage): void {
  stage.end();
  stage.note("everything heals");
  stage.cluster.bucket?.heal();
  stage.cluster.network.healAll();
  for (const broker of stage.cluster.brokers) bringUp(stage, broker);
}

function bringUp(stage: Stage, broker: SimBroker): void {
  stage.mend(broker);
  stage.cluster.start(broker);
}
