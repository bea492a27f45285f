/** The copiers of a mirror run, and the faults that aim at the copy. */
import type { Prng } from "../../../src/core/base/prng.ts";
import type { SimNode } from "../../../src/simulation/world/sim-node.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { linksBetween, type Stage } from "../faults/stage.ts";
import { keyByName, partitionByKey } from "../observers/run-context.ts";
import { COMPACTED_TOPIC } from "./applications.ts";
import { mirrorCommands } from "./commands.ts";
import { mirrorProcess } from "./sites.ts";

/** Starts one or two copiers, which meet faults until the target heals. The result kills them. */
export function startCopiers(
  source: Cluster,
  target: Stage,
  prng: Prng,
  isConsistent: boolean,
): () => void {
  const { cluster } = target;
  const { world } = cluster;
  const running = new Set<SimNode>();
  let startsCount = 0;
  let isOver = false;
  const start = (): void => {
    if (isOver) return;
    const process = mirrorProcess(source, cluster, `copier-${cluster.name}${++startsCount}`);
    world.note(`${process.node.name} starts`);
    running.add(process.node);
    mirrorCommands(process, undefined, { isConsistent }).run();
  };
  const cutOff = ({ network, nodes }: Cluster, { name }: SimNode): (() => void) =>
    network.cut(
      linksBetween({ left: [name], right: prng.pick([nodes, [prng.pick(nodes)]]) }),
      prng.pick(["hold", "reset"] as const),
    );
  /** Each begins a fault, and returns its end. */
  const faults: Record<string, (node: SimNode) => () => void> = {
    "is killed": (node) => {
      running.delete(node);
      node.crash();
      return start;
    },
    "is paused": (node) => {
      node.pause();
      for (const { network } of [source, cluster]) network.nodePaused(node);
      return () => node.heal();
    },
    "loses links to the source": (node) => cutOff(source, node),
    "loses links to the target": (node) => cutOff(cluster, node),
    "loses the compacted mirror's leader": () => strandLeader(target, prng),
  };
  const meanMs = prng.pick([1_500, 4_000, 15_000]);
  const injectLater = (): void =>
    target.later(prng.between(1, 2 * meanMs), () => {
      if (isOver) return;
      injectLater();
      const node = prng.shuffle([...running]).find(({ paused }) => !paused);
      if (node === undefined) return;
      const [what, begin] = prng.pick(Object.entries(faults));
      const durationMs = prng.between(10, prng.pick([500, 4_000, 12_000]));
      world.note(`${node.name} ${what} for ${durationMs} ms`);
      world.schedule(durationMs, "a copier's fault ends", begin(node));
    });
  for (let left = prng.between(1, 2); left > 0; left--) start();
  injectLater();
  return () => {
    isOver = true;
    for (const node of running) node.crash();
  };
}

/** The leader dies with batches that a follower lacks. The next leader may get them compacted. */
function strandLeader(stage: Stage, prng: Prng): () => void {
  const { cluster } = stage;
  const image = cluster.newestImage();
  const key = keyByName(image, COMPACTED_TOPIC, 0);
  const broker = key === undefined ? undefined : stage.resolve(partitionByKey(image, key)!.leader);
  if (broker === undefined) return () => {};
  const { name } = broker.node;
  const follower = prng.pick(cluster.nodes.filter((other) => other !== name));
  stage.later(prng.between(200, 1_500), () =>
    stage.later(prng.between(500, 4_000), stage.down(broker, "crash")),
  );
  return stage.cut({ left: [name], right: [follower], state: "hold" });
}
