/** Marks the parts of a page whose figures no longer arrive. */
import type { ComponentChildren, VNode } from "preact";
import { online } from "../../lib/api.ts";
import type { ClusterState } from "../../lib/cluster-state.ts";
import { dateTime } from "../../lib/format.ts";
import { Badge, Notice } from "../../ui/status.tsx";

const timeOf = ({ timeMs }: ClusterState): string => dateTime(timeMs).slice(11, 19);

export function AsOf({ cluster }: { cluster: ClusterState }): VNode | null {
  return cluster.stale ? <Badge>As of {timeOf(cluster)}</Badge> : null;
}

export function MarkedIfStale(props: {
  cluster: ClusterState;
  error: Error | undefined;
  children: ComponentChildren;
}): VNode {
  const { cluster, error } = props;
  return (
    <div class="stack" data-stale={cluster.stale}>
      {cluster.stale && (
        <Notice tone="warn">
          <strong>The cluster's state is unknown.</strong> The last figures are from{" "}
          {timeOf(cluster)}. {online.value && error?.message}
        </Notice>
      )}
      {props.children}
    </div>
  );
}
