/** A queue's dead letters with their jobs and errors, and sending letters back or discarding them. */

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { idPath, send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type {
  DeadLetterPage,
  Discarded,
  Queue,
  Redriven,
  RedriveRequest,
} from "../../lib/contract.ts";
import { count, dateTime, number, printable, size, UNKNOWN } from "../../lib/format.ts";
import { useApi } from "../../lib/resource.ts";
import { hrefWith, param, topicHref } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Checkbox } from "../../ui/fields.tsx";
import { Card } from "../../ui/layout.tsx";
import { CursorPager } from "../../ui/paging.tsx";
import { Loaded } from "../../ui/states.tsx";
import { Table } from "../../ui/table.tsx";
import { recordKey, recordValue } from "../records/payload.ts";
import { Preview } from "../records/record-table.tsx";

type Letter = DeadLetterPage["letters"][number];

/** As the command's `--letter` takes it. */
const nameOf = ({ partition, offset }: Letter): string => `${partition}:${offset}`;

/** Beside a named topic, the letters of the default topic have this partition number. */
const DEFAULT_TOPIC_PARTITION = 10_000;

export function DeadLetters({ queue }: { queue: Queue }): VNode {
  const { dead, deadLetterTopic: topic, groupId } = queue;
  const [checked, setChecked] = useState<readonly string[]>([]);
  /** One for each page after the first, up to the one that is shown. */
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const resource = useApi<DeadLetterPage>(idPath("queues", groupId, "/dead-letters"), {
    cursor: cursors.at(-1),
  });
  const { cursor: next = null, letters = [] } = resource.value ?? {};
  const selected = letters.map(nameOf).filter((name) => checked.includes(name));
  const choose = (name: string, on: boolean): void =>
    setChecked(on ? [...selected, name] : selected.filter((each) => each !== name));
  const actions = (
    <>
      <Button
        compact
        label="Discard selected"
        disabled={selected.length === 0}
        href={hrefWith({ dialog: "discard", item: selected.join() })}
      />
      <Button
        compact
        label="Send selected back"
        disabled={selected.length === 0}
        href={hrefWith({ dialog: "redrive", item: selected.join() })}
      />
      <Button
        compact
        label="Send all back"
        disabled={dead === 0}
        href={hrefWith({ dialog: "redrive", item: null })}
      />
    </>
  );
  return (
    <Card title="Dead letters" aside={actions}>
      <Loaded resource={resource}>
        {() =>
          letters.length > 0 && (
            <Table
              label="List of dead letters"
              rows={letters}
              rowKey={nameOf}
              columns={[
                {
                  title: "Select",
                  hideTitle: true,
                  cell: (letter) => (
                    <Checkbox
                      bare
                      label={`Select ${nameOf(letter)}`}
                      value={selected.includes(nameOf(letter))}
                      onChange={(on) => choose(nameOf(letter), on)}
                    />
                  ),
                },
                {
                  title: "Letter",
                  whole: true,
                  cell: (letter) =>
                    topic === null || letter.partition >= DEFAULT_TOPIC_PARTITION ? (
                      nameOf(letter)
                    ) : (
                      <a
                        href={topicHref(topic, undefined, {
                          record: `${letter.partition}-${letter.offset}`,
                        })}
                        title="Show the job and the whole error"
                      >
                        {nameOf(letter)}
                      </a>
                    ),
                },
                {
                  title: "Key",
                  wideOnly: true,
                  cell: (letter) => <Preview payload={recordKey(letter)} />,
                },
                { title: "Value", cell: (letter) => <Preview payload={recordValue(letter)} /> },
                {
                  title: "Size",
                  number: true,
                  wideOnly: true,
                  cell: ({ sizeBytes }) => <span class="soft">{size(sizeBytes)}</span>,
                },
                {
                  title: "Error",
                  cell: ({ reason }) => (
                    <span title={printable(reason)}>{printable(reason) || UNKNOWN}</span>
                  ),
                },
                { title: "Topic", wideOnly: true, cell: (letter) => printable(letter.topic) },
                {
                  title: "Attempts",
                  number: true,
                  wideOnly: true,
                  cell: ({ deliveryCount }) => number(deliveryCount),
                },
                {
                  title: "Time",
                  whole: true,
                  wideOnly: true,
                  cell: ({ timestamp }) => dateTime(timestamp).slice(0, 19),
                },
              ]}
            />
          )
        }
      </Loaded>
      <div class="card-footer">
        <span>
          {count(dead, "dead letter")}
          {topic !== null && <> in {dead === 0 ? topic : <a href={topicHref(topic)}>{topic}</a>}</>}
        </span>
        <CursorPager
          cursors={cursors}
          next={next}
          onChange={setCursors}
          labels={["Newer letters", "Older letters"]}
        />
      </div>
      {param("dialog") === "redrive" && <Redrive queue={queue} names={param("item")?.split(",")} />}
      {param("dialog") === "discard" && (
        <Discard queue={queue} names={param("item")?.split(",") ?? []} />
      )}
    </Card>
  );
}

function idOf(name: string): { partition: number; offset: number } {
  const [, partition, offset] = /^(\d+):(\d+)$/.exec(name) ?? [];
  return { partition: Number(partition), offset: Number(offset) };
}

function Discard({ queue: { groupId }, names }: { queue: Queue; names: readonly string[] }): VNode {
  async function run(): Promise<string> {
    const request: RedriveRequest = { letters: names.map(idOf) };
    const target = idPath("queues", groupId, "/discard");
    const { discarded } = await send<Discarded>("POST", target, request);
    return `Discarded ${count(discarded, "dead letter")}.`;
  }
  return (
    <ActionDialog
      title={`Discard ${count(names.length, "dead letter")}`}
      action="Discard"
      command={ottla("queue discard", [groupId], { letter: names })}
      run={run}
    >
      <p>
        These jobs will not run. Their letters leave this list, and retention then removes them.
      </p>
    </ActionDialog>
  );
}

/** Without `names`, it sends all letters. */
function Redrive({ queue, names }: { queue: Queue; names: readonly string[] | undefined }): VNode {
  const { dead, groupId } = queue;
  async function run(): Promise<string> {
    const request: RedriveRequest = { letters: names?.map(idOf) ?? "all" };
    const target = idPath("queues", groupId, "/redrive");
    const { sent, skipped } = await send<Redriven>("POST", target, request);
    const rest = skipped === 0 ? "" : ` Skipped ${number(skipped)} whose jobs no longer exist.`;
    return `Sent ${count(sent, "dead letter")} back.${rest}`;
  }
  return (
    <ActionDialog
      title={`Send ${count(names?.length ?? dead, "dead letter")} back`}
      action="Send back"
      command={ottla("queue redrive", [groupId], { all: names === undefined, letter: names })}
      run={run}
    >
      <p>
        Each job is written to its topic again as a new record, and its attempts start at one. Other
        groups that read the topic also get that record.
      </p>
    </ActionDialog>
  );
}
