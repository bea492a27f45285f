/** L13: one partial fault begins in a healthy cluster, and clients must make progress while it lasts. */
import { Canaries } from "../clients/programs/canaries.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { beginLasting, type LastingFault } from "../faults/lasting-faults.ts";
import type { WaitUntil } from "./final-step.ts";

/** Slowness must be seen for a while before a broker is set aside. */
const RECOVERY_MS = { link: 30_000, slowness: 60_000 } as const;
/** A broker that was set aside returns after a backoff. */
const RETURN_MS = 600_000;

export interface LastingStep {
  readonly cluster: Cluster;
  readonly waitUntil: WaitUntil;
  readonly fault: LastingFault;
  /** How long the progress must be steady before the fault ends. */
  readonly forMs: number;
}

/** Returns the number of operations that succeeded. */
export async function outlastFault({
  cluster,
  waitUntil,
  fault,
  forMs,
}: LastingStep): Promise<number> {
  await waitUntil("the cluster is healthy before a lasting fault", () => cluster.atRest);
  const canaries = new Canaries(cluster);
  await canaries.expectProgress("before the fault", { withinMs: 30_000, forMs: 2_000 });
  const end = beginLasting(cluster, fault);
  const withinMs = RECOVERY_MS[fault.kind === "link" ? "link" : "slowness"];
  await canaries.expectProgress(`during ${JSON.stringify(fault)}`, { withinMs, forMs });
  cluster.note("the lasting fault ends");
  end();
  await waitUntil("the canaries end", canaries.stop());
  await waitUntil("every broker returns after a lasting fault", () => cluster.atRest, RETURN_MS);
  return canaries.acknowledgedCount;
}
