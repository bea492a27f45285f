/** Waits for a healed cluster to recover, with only the help that a supervisor and an operator give. */
import type { ChaosCluster } from "./cluster.ts";
import { emptyDirectory } from "./shim-control.ts";
import type { Stage } from "./stage.ts";

/** Recovery takes seconds. The rest is for a host that is busy with other work. */
export const RECOVERY_MS = 120_000;
const CHECK_EXITS_MS = 2_000;

export interface Recovery {
  /** What is still missing; undefined if every replica is in sync. */
  readonly lacking: string | undefined;
  /** The help that was given. */
  readonly events: readonly string[];
}

type Recovering = Pick<Stage, "damaged" | "untilWhole"> & {
  readonly cluster: Pick<ChaosCluster, "dataOf" | "ids" | "start" | "state">;
};

/**
 * Restarts each broker that has exited. One whose data was damaged gets an empty disk at its second
 * exit. Any other broker must come back with the data that it has.
 */
export async function recover(stage: Recovering, timeoutMs = RECOVERY_MS): Promise<Recovery> {
  const { cluster, damaged } = stage;
  const deadline = performance.now() + timeoutMs;
  const events = new Set<string>();
  const restarted = new Set<number>();
  const restartIfExited = async (id: number): Promise<void> => {
    const { exitCode, oomKilled, running } = await cluster.state(id);
    if (running) return;
    events.add(`broker ${id} ${oomKilled ? "ran out of memory" : `exited with code ${exitCode}`}`);
    if (restarted.has(id) && damaged.delete(id)) {
      emptyDirectory(cluster.dataOf(id));
      events.add(`broker ${id} got an empty disk`);
    }
    restarted.add(id);
    await cluster.start([id]);
  };
  for (;;) {
    for (const id of cluster.ids) {
      await restartIfExited(id).catch((thrown) => events.add(`broker ${id}: ${thrown}`));
    }
    const lacking = await stage.untilWhole(CHECK_EXITS_MS);
    if (lacking === undefined || performance.now() >= deadline) {
      return { lacking, events: [...events] };
    }
  }
}

export function unrecovered(lacking: string): string {
  return `the cluster has not recovered ${RECOVERY_MS / 1000} s after healing: ${lacking}`;
}
