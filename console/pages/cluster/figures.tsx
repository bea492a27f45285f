/** Figures that several of the cluster's pages show, and that may be unknown or incomplete. */
import type { VNode } from "preact";
import { type ClusterState, WHY } from "../../lib/cluster-state.ts";
import { number } from "../../lib/format.ts";
import { Unknown } from "../../ui/status.tsx";

/** A count that depends on the lists of in-sync replicas. */
export function SyncCount({ value }: { value: number | null }): VNode {
  return value === null ? <Unknown why={WHY.noController} /> : <span>{number(value)}</span>;
}

export function InSync(props: { inSync: number | null; replicas: number }): VNode {
  return (
    <>
      <SyncCount value={props.inSync} /> <span class="soft">/ {number(props.replicas)}</span>
    </>
  );
}

export function IfTopicsHidden({ cluster }: { cluster: ClusterState }): VNode | null {
  if (!cluster.topicsHidden) return null;
  return (
    <p class="soft small">
      Counts of topics, partitions, leaders and replicas cover only the topics that you may
      describe.
    </p>
  );
}
