/** Fails all brokers of a machine or a rack at the same instant. */
import type { BrokerId } from "../../../src/core/model/ids.ts";
import type { Cluster } from "../cluster/cluster.ts";

export const OUTAGES = ["crash", "power loss", "shutdown", "freeze", "cut"] as const;
export type Outage = (typeof OUTAGES)[number];

const STOP_MS = 10_000;

/** Returns the function that ends the outage. Brokers that are cut off still reach each other and the clients. */
export function beginOutage(cluster: Cluster, ids: readonly BrokerId[], how: Outage): () => void {
  const brokers = ids.map((id) => cluster.broker(id));
  const setLinks = (state: "hold" | "open"): void => {
    for (const { node: inside } of brokers) {
      for (const { id, node: outside } of cluster.brokers) {
        if (ids.includes(id)) continue;
        cluster.network.setLink(inside.name, outside.name, state);
        cluster.network.setLink(outside.name, inside.name, state);
      }
    }
  };
  cluster.note(`an outage of brokers ${ids.join()} begins: ${how}`);
  if (how === "cut") setLinks("hold");
  for (const broker of brokers) {
    if (how === "shutdown") cluster.stop(broker, STOP_MS);
    else if (how === "freeze") cluster.pause(broker);
    else if (how !== "cut") cluster.kill(broker, how);
  }
  return () => {
    cluster.note(`the outage of brokers ${ids.join()} ends`);
    if (how === "cut") setLinks("open");
    for (const broker of brokers) {
      cluster.resume(broker);
      cluster.start(broker);
    }
  };
}
