/** A queue's newest dead letters with their errors, and sending letters back. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { idPath, send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type { Queue, Redriven, RedriveRequest } from "../../lib/contract.ts";
import { count, dateTime, number, printable, UNKNOWN } from "../../lib/format.ts";
import { hrefWith, param, topicHref } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Checkbox } from "../../ui/fields.tsx";
import { Card } from "../../ui/layout.tsx";
import { Table } from "../../ui/table.tsx";

type Letter = Queue["lastErrors"][number];

/** As the command's `--letter` takes it. */
const nameOf = ({ partition, offset }: Letter): string => `${partition}:${offset}`;

export function DeadLetters({ queue }: { queue: Queue }): VNode {
  const { dead, deadLetterTopic: topic, lastErrors } = queue;
  const [checked, setChecked] = useState<readonly string[]>([]);
  if (topic === null) {
    return (
      <Card title="Dead letters" padded>
        <p class="soft">
          This queue has no dead-letter topic, so it skips the jobs that are rejected or run out of
          attempts. Set the workers' <code>deadLetter</code> option to keep them.
        </p>
      </Card>
    );
  }
  const selected = lastErrors.map(nameOf).filter((name) => checked.includes(name));
  const choose = (name: string, on: boolean): void =>
    setChecked(on ? [...selected, name] : selected.filter((each) => each !== name));
  const actions = (
    <>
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
      {lastErrors.length > 0 && (
        <Table
          label="Last errors"
          rows={lastErrors}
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
              cell: (letter) => (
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
      )}
      <div class="card-footer">
        <span>
          {0 < lastErrors.length &&
            lastErrors.length < dead &&
            `The newest ${lastErrors.length} of `}
          {count(dead, "dead letter")} in <a href={topicHref(topic)}>{topic}</a>
        </span>
      </div>
      {param("dialog") === "redrive" && <Redrive queue={queue} names={param("item")?.split(",")} />}
    </Card>
  );
}

/** Without `names`, it sends all letters. */
function Redrive({ queue, names }: { queue: Queue; names: readonly string[] | undefined }): VNode {
  const { dead, groupId } = queue;
  async function run(): Promise<string> {
    const letters = names?.map((name) => {
      const [, partition, offset] = /^(\d+):(\d+)$/.exec(name) ?? [];
      return { partition: Number(partition), offset: Number(offset) };
    });
    const request: RedriveRequest = { letters: letters ?? "all" };
    const target = idPath("queues", groupId, "/redrive");
    const { sent, skipped } = await send<Redriven>("POST", target, request);
    const rest = skipped === 0 ? "" : ` Skipped ${number(skipped)} without a key and a value.`;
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
