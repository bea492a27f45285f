import type { VNode } from "preact";
import { path } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type { Partition, PartitionPage, Topic } from "../../lib/contract.ts";
import { number, size } from "../../lib/format.ts";
import { useApi } from "../../lib/resource.ts";
import { needs, useRights } from "../../lib/rights.ts";
import { hrefWith, param, topicHref } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { Command } from "../../ui/code.tsx";
import { Card } from "../../ui/layout.tsx";
import { Pager, pageQuery } from "../../ui/paging.tsx";
import { Loaded } from "../../ui/states.tsx";
import { Badge, Meter, Unknown } from "../../ui/status.tsx";
import { Table } from "../../ui/table.tsx";
import { AddPartitions } from "./dialogs.tsx";
import { takesWrites } from "./mirror.tsx";

export function Partitions({ topic }: { topic: Topic }): VNode {
  const resource = useApi<PartitionPage>(path`/topics/${topic.name}/partitions`, pageQuery());
  const { isKnown, may } = useRights("topic", topic.name);
  const largest = Math.max(
    0,
    ...(resource.value?.partitions ?? []).map((each) => each.sizeBytes ?? 0),
  );
  const recordsHref = ({ partition }: Partition): string =>
    topicHref(topic.name, undefined, { partition });
  return (
    <>
      <Card>
        <div class="toolbar">
          <p class="row grow soft small wide-only">
            <span class="replica leader">Leader</span>
            <span class="replica">In sync</span>
            <span class="replica behind">Out of sync</span>
            <span class="replica silent">No answer</span>
          </p>
          {takesWrites(topic) && isKnown && (
            <Button
              icon="plus"
              label="Add partitions"
              href={hrefWith({ dialog: "partitions" })}
              unavailable={may("alter") ? undefined : needs("alter", "topic", topic.name)}
            />
          )}
        </div>
        <Loaded resource={resource}>
          {(page) => (
            <>
              <Table
                label="List of partitions"
                rows={page.partitions}
                rowKey={({ partition }) => partition}
                rowHref={recordsHref}
                columns={[
                  {
                    title: "Partition",
                    sort: (row) => row.partition,
                    whole: true,
                    cell: (row) => (
                      <a
                        href={recordsHref(row)}
                        aria-label={`Records of partition ${row.partition}`}
                      >
                        {row.partition}
                      </a>
                    ),
                  },
                  {
                    title: "Replicas on brokers",
                    sort: (row) => row.leader,
                    cell: (row) => <Replicas partition={row} />,
                  },
                  {
                    title: "State",
                    sort: (row) =>
                      row.leader === null
                        ? -Infinity
                        : row.isr.length - row.replicas.length - unansweredOf(row).length,
                    whole: true,
                    wideOnly: true,
                    cell: (row) => <State partition={row} topic={topic} />,
                  },
                  {
                    title: "Leader epoch",
                    sort: (row) => row.leaderEpoch,
                    number: true,
                    wideOnly: true,
                    cell: ({ leaderEpoch }) => leaderEpoch,
                  },
                  {
                    title: "Start offset",
                    sort: (row) => row.logStartOffset,
                    number: true,
                    wideOnly: true,
                    cell: ({ logStartOffset }) => figure(logStartOffset, number),
                  },
                  {
                    title: "High watermark",
                    sort: (row) => row.highWatermark,
                    number: true,
                    cell: ({ highWatermark }) => figure(highWatermark, number),
                  },
                  {
                    title: "Size",
                    sort: (row) => row.sizeBytes,
                    number: true,
                    wideOnly: true,
                    cell: ({ sizeBytes }) => (
                      <>
                        {figure(sizeBytes, size)}
                        {sizeBytes !== null && <Meter value={sizeBytes} max={largest} />}
                      </>
                    ),
                  },
                ]}
              />
              <Pager noun="partition" page={page} />
            </>
          )}
        </Loaded>
      </Card>
      <Command line={ottla("topic describe", [topic.name])} />
      {param("dialog") === "partitions" && !topic.readOnly && <AddPartitions topic={topic} />}
    </>
  );
}

function figure(value: number | null, format: (value: number) => string): VNode | string {
  return value === null ? <Unknown why="No leader answered" /> : format(value);
}

/** Behind a load balancer, a broker of release 0.6.0 may have answered. */
const unansweredOf = ({ unansweredReplicas = [] }: Partition) => unansweredReplicas;

function Replicas({ partition }: { partition: Partition }): VNode {
  const { replicas, leader, isr } = partition;
  function roleOf(id: number): [kind: string, role: string] {
    if (unansweredOf(partition).includes(id))
      return ["silent", id === leader ? "leader, not answering" : "not answering"];
    if (id === leader) return ["leader", "leader"];
    if (!isr.includes(id)) return ["behind", "out of sync"];
    return leader === null ? ["silent", "has no leader"] : ["", "in sync"];
  }
  return (
    <span class="replicas">
      {replicas.map((id) => {
        const [kind, role] = roleOf(id);
        return (
          <span key={id} class={`replica ${kind}`} title={`Broker ${id}: ${role}`}>
            {id}
            <span class="visually-hidden"> {role}, </span>
          </span>
        );
      })}
    </span>
  );
}

function State({ partition, topic }: { partition: Partition; topic: Topic }): VNode {
  const { leader, isr, replicas } = partition;
  if (leader === null)
    return (
      <Badge tone="bad" dot>
        No leader
      </Badge>
    );
  if (unansweredOf(partition).includes(leader))
    return (
      <Badge tone="bad" dot>
        Leader not answering
      </Badge>
    );
  if (isr.length < Math.min(topic.minInSyncReplicas, replicas.length))
    return (
      <Badge tone="bad" dot>
        Below min ISR
      </Badge>
    );
  if (isr.length < replicas.length)
    return (
      <Badge tone="warn" dot>
        Under-replicated
      </Badge>
    );
  if (unansweredOf(partition).length > 0)
    return (
      <Badge tone="warn" dot>
        Replica not answering
      </Badge>
    );
  return (
    <Badge tone="good" dot>
      In sync
    </Badge>
  );
}
