/** Where the jobs are that a queue gave up without a dead letter, and how to run them again. */
import type { VNode } from "preact";
import { ottla } from "../../lib/cluster.ts";
import type { Queue } from "../../lib/contract.ts";
import { number } from "../../lib/format.ts";
import { topicHref } from "../../lib/router.ts";
import { Command } from "../../ui/code.tsx";
import { Card } from "../../ui/layout.tsx";
import { type Column, Table } from "../../ui/table.tsx";

type Range = Queue["givenUpRanges"][number];

const COLUMNS: readonly Column<Range>[] = [
  {
    title: "Topic",
    cell: ({ topic, partition }) => (
      <a href={topicHref(topic, undefined, { partition })}>{topic}</a>
    ),
  },
  { title: "Partition", narrowTitle: "Part.", number: true, cell: ({ partition }) => partition },
  { title: "From", number: true, cell: ({ firstOffset }) => firstOffset },
  { title: "Until", number: true, cell: ({ lastOffset }) => lastOffset + 1 },
  { title: "Given up", number: true, cell: ({ count }) => number(count) },
];

export function GivenUp({ queue: { givenUpRanges } }: { queue: Queue }): VNode | null {
  const example = givenUpRanges.at(-1);
  if (example === undefined) return null;
  const { firstOffset: from, lastOffset, partition, topic } = example;
  const read = ottla("consume", [topic], {
    partition,
    from,
    until: lastOffset + 1,
    output: "json",
  });
  return (
    <>
      <Card title="Given-up jobs">
        <Table
          label="Offsets of given-up jobs"
          rows={givenUpRanges}
          rowKey={(row) => `${row.topic} ${row.partition} ${row.firstOffset}`}
          columns={COLUMNS}
        />
      </Card>
      <Card title="Run them again" padded>
        <p class="soft">
          Write the jobs of a row to their topic again. Every group of the topic gets the copies.
          {givenUpRanges.some((row) => row.count <= row.lastOffset - row.firstOffset) && (
            <strong>
              {" "}
              A row with fewer jobs than offsets also holds finished jobs, which would run a second
              time.
            </strong>
          )}
        </p>
        <Command line={`${read} | ${ottla("produce", [topic], { input: "json" })}`} />
      </Card>
    </>
  );
}
