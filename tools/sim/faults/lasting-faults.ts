/** Partial faults that last. Each affects one node or one link, so the others can do all the work. */
import type { Prng } from "../../../src/core/base/prng.ts";
import type { BrokerId } from "../../../src/core/model/ids.ts";
import { QUIET_LATENCY } from "../../../src/simulation/world/disk/sim-disk.ts";
import type { LinkName } from "../../../src/simulation/world/network/sim-links.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Release } from "./stage.ts";

type Links = readonly (readonly [from: BrokerId, to: BrokerId])[];

interface LinkFault {
  readonly kind: "link";
  readonly links: Links;
  /** Lost `packets` also break the connections that `to` opens. The others leave those working. */
  readonly what: "packets" | "connections" | "new connections";
  readonly how: "dropped" | "refused";
}

export type LastingFault =
  | LinkFault
  | { readonly kind: "slow-link"; readonly links: Links; readonly delayMs: number }
  | { readonly kind: "bandwidth"; readonly on: BrokerId; readonly bytesPerSecond: number }
  | { readonly kind: "slow-disk"; readonly on: BrokerId; readonly syncMs: number }
  | {
      readonly kind: "pauses";
      readonly on: BrokerId;
      readonly pauseMs: number;
      readonly runMs: number;
    };

/** Every failure of the link from `id` to one other node, or of all its links. */
export function linkFaultsOf(id: BrokerId, all: readonly BrokerId[]): readonly LinkFault[] {
  const outbound: Links = all.filter((other) => other !== id).map((other) => [id, other]);
  const shapes: readonly Links[] = [
    ...outbound.map((link) => [link]),
    ...outbound.filter(([, to]) => to > id).map((link) => bothWays([link])),
    outbound,
    reversed(outbound),
    bothWays(outbound),
  ];
  return shapes.flatMap((links) =>
    (["packets", "connections", "new connections"] as const).flatMap((what) =>
      (["dropped", "refused"] as const).map((how) => ({ kind: "link" as const, links, what, how })),
    ),
  );
}

export function drawLasting(prng: Prng, all: readonly BrokerId[]): LastingFault {
  const on = prng.pick(all);
  const link = prng.pick(linkFaultsOf(on, all));
  if (prng.chance(1, 4)) return link;
  if (prng.chance(1, 3)) {
    const links = bothWays(all.filter((id) => id !== on).map((id) => [on, id]));
    return { ...link, links: prng.shuffle(links).slice(0, prng.between(2, links.length - 1)) };
  }
  return prng.pick<LastingFault>([
    { kind: "slow-link", links: link.links, delayMs: prng.between(50, 600) },
    { kind: "bandwidth", on, bytesPerSecond: prng.pick([10_000, 30_000, 100_000]) },
    { kind: "slow-disk", on, syncMs: prng.between(100, 1_500) },
    { kind: "pauses", on, pauseMs: prng.between(300, 4_000), runMs: prng.between(100, 3_000) },
  ]);
}

export function beginLasting(cluster: Cluster, fault: LastingFault): Release {
  const { network } = cluster;
  cluster.note(`a lasting fault begins: ${JSON.stringify(fault)}`);
  switch (fault.kind) {
    case "link":
      return failLinks(cluster, fault);
    case "slow-link": {
      const links = named(cluster, fault.links);
      network.setQuality(links, { minMs: fault.delayMs, meanMs: 1 });
      return () => network.setQuality(links, undefined);
    }
    case "bandwidth":
      return network.limitBandwidth(cluster.nodeOf(fault.on), fault.bytesPerSecond);
    case "slow-disk": {
      const { disk } = cluster.broker(fault.on).node;
      disk.latency = { ...QUIET_LATENCY, syncMs: fault.syncMs, tailOneIn: 0 };
      return () => {
        disk.latency = QUIET_LATENCY;
      };
    }
    case "pauses":
      return keepPausing(cluster, fault);
  }
}

function failLinks(cluster: Cluster, { links, what, how }: LinkFault): Release {
  const state = how === "dropped" ? "hold" : "reset";
  if (what === "packets") return cluster.network.cut(named(cluster, links), state);
  const which = what === "connections" ? "all" : "new";
  const releases = named(cluster, links).map((link) =>
    cluster.network.firewall(link, state, which),
  );
  // The fault shows only when a connection is lost. Replication has its own, so the others still work.
  for (const [from, to] of which === "new" ? named(cluster, links) : []) {
    const action = { type: "reset-before" } as const;
    releases.push(cluster.network.onMessage({ from, to, channel: "replication", action }));
  }
  return () => {
    for (const release of releases) release();
  };
}

function keepPausing(cluster: Cluster, fault: LastingFault & { readonly kind: "pauses" }): Release {
  const broker = cluster.broker(fault.on);
  const toggle = (): void => {
    if (broker.node.paused) cluster.resume(broker);
    else cluster.pause(broker);
    next = cluster.world.schedule(
      broker.node.paused ? fault.pauseMs : fault.runMs,
      "pauses",
      toggle,
    );
  };
  let next = cluster.world.schedule(0, "pauses", toggle);
  return () => {
    next.cancel();
    cluster.resume(broker);
  };
}

function reversed(links: Links): Links {
  return links.map(([from, to]) => [to, from]);
}

function bothWays(links: Links): Links {
  return [...links, ...reversed(links)];
}

function named(cluster: Cluster, links: Links): readonly LinkName[] {
  return links.map(([from, to]) => [cluster.nodeOf(from), cluster.nodeOf(to)]);
}
