/** A queue's dead letters with their jobs and errors, and sending letters back or discarding them. */

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { changeResult } from "../../../src/client/queue/admin/results.ts";
import {
  DEFAULT_TOPIC_PARTITION,
  isDefaultLetterTopic,
} from "../../../src/core/model/dead-letters.ts";
import { causeIn } from "../../../src/core/share-partition/reasons.ts";
import { idPath, send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type {
  DeadLetterPage,
  Discarded,
  Queue,
  Redriven,
  RedriveRequest,
} from "../../lib/contract.ts";
import { count, dateTime, NONE, number, printable, size } from "../../lib/format.ts";
import { useApi } from "../../lib/resource.ts";
import type { Result } from "../../lib/results.ts";
import { needs, useRights } from "../../lib/rights.ts";
import { topicHref } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Checkbox } from "../../ui/fields.tsx";
import { Card } from "../../ui/layout.tsx";
import { CursorPager } from "../../ui/paging.tsx";
import { Empty, Loaded, Loading } from "../../ui/states.tsx";
import { Table } from "../../ui/table.tsx";
import { recordKey, recordValue } from "../records/payload.ts";
import { Preview } from "../records/record-table.tsx";

type Letter = DeadLetterPage["letters"][number];

/** As the command's `--letter` takes it. */
const nameOf = ({ partition, offset }: Letter): string => `${partition}:${offset}`;

/** It is fixed when the dialog opens, so that the action applies to the letters that the dialog counts. */
interface Choice {
  readonly action: "redrive" | "discard";
  readonly amount: number;
  /** Undefined for all that `before` stands for. */
  readonly letters?: readonly Letter[];
  readonly before: string | undefined;
}

export const deadCount = ({ dead, deadComplete }: Pick<Queue, "dead" | "deadComplete">): string =>
  number(dead) + (deadComplete ? "" : "+");

export function DeadLetters({ queue }: { queue: Queue }): VNode {
  const { deadLetterTopic: topic, groupId } = queue;
  const [choice, setChoice] = useState<Choice>();
  /** From all pages. */
  const [selected, setSelected] = useState<readonly Letter[]>([]);
  const { isKnown, may } = useRights("topic", topic ?? groupId);
  const close = (): void => setChoice(undefined);
  const finish = (): void => {
    setSelected([]);
    close();
  };
  const isHidden = topic !== null && !may("read") && queue.dead !== 0;
  return (
    <>
      {isHidden ? (
        <Card title="Dead letters">
          {isKnown ? (
            <Empty icon="access" tone="neutral" title="You may not list, send back or discard them">
              {isDefaultLetterTopic(topic)
                ? `It needs Read on group ${printable(groupId)} and on the topics of its jobs. An administrator can add an ACL.`
                : needs("read", "topic", topic)}
            </Empty>
          ) : (
            <Loading />
          )}
        </Card>
      ) : (
        <List queue={queue} selected={selected} onSelect={setSelected} onChoice={setChoice} />
      )}
      {choice && <Change groupId={groupId} choice={choice} onClose={close} onDone={finish} />}
    </>
  );
}

/** Why the user cannot discard letters, and why not send them back. With several topics, the brokers decide. */
function useObstacles({
  groupId,
  partitions,
}: Queue): Record<Choice["action"], string | undefined> {
  const marksGroup = `${groupId}.redrive`;
  const [topic, other] = new Set(partitions.map((each) => each.topic));
  const onMarks = useRights("group", marksGroup);
  const onTopic = useRights("topic", topic ?? groupId);
  const discard =
    onMarks.isKnown && !onMarks.may("read") ? needs("read", "group", marksGroup) : undefined;
  const lacksWrite =
    topic !== undefined && other === undefined && onTopic.isKnown && !onTopic.may("write");
  return { discard, redrive: discard ?? (lacksWrite ? needs("write", "topic", topic) : undefined) };
}

function List(props: {
  queue: Queue;
  selected: readonly Letter[];
  onSelect: (selected: readonly Letter[]) => void;
  onChoice: (choice: Choice) => void;
}): VNode {
  const { queue, selected, onSelect, onChoice } = props;
  const { dead, deadBefore, deadComplete, deadLetterTopic: topic, groupId } = queue;
  /** One for each page after the first, up to the one that is shown. */
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const resource = useApi<DeadLetterPage>(idPath("queues", groupId, "/dead-letters"), {
    cursor: cursors.at(-1),
  });
  const obstacles = useObstacles(queue);
  const { cursor: next = null, letters = [] } = resource.value ?? {};
  const names = new Set(selected.map(nameOf));
  const choose = (letter: Letter, on: boolean): void =>
    onSelect(
      on ? [...selected, letter] : selected.filter((each) => nameOf(each) !== nameOf(letter)),
    );
  const isSelection = selected.length > 0;
  const chosen = isSelection
    ? { amount: selected.length, letters: selected }
    : { amount: dead ?? 0 };
  const which = isSelection ? "selected" : deadComplete || dead === null ? "all" : "oldest";
  const button = (action: Choice["action"], label: string): VNode => {
    const uncounted = dead === null && !isSelection ? "The letters cannot be counted." : undefined;
    return (
      <Button
        compact
        label={label}
        disabled={chosen.amount === 0}
        unavailable={uncounted ?? (chosen.amount === 0 ? undefined : obstacles[action])}
        onClick={() => onChoice({ ...chosen, action, before: deadBefore ?? undefined })}
      />
    );
  };
  const actions = (
    <>
      {isSelection && <Button compact kind="quiet" label="Clear" onClick={() => onSelect([])} />}
      {button("discard", `Discard ${which}`)}
      {button("redrive", `Send ${which} back`)}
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
                      value={names.has(nameOf(letter))}
                      onChange={(on) => choose(letter, on)}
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
                  wrap: true,
                  cell: ({ reason }) => (
                    <span title={printable(reason)}>{printable(causeIn(reason)) || NONE}</span>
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
          {dead === null
            ? "An unknown number of letters"
            : `${deadComplete ? "" : "At least "}${count(dead, "dead letter")}`}
          {topic !== null && <> in {dead === 0 ? topic : <a href={topicHref(topic)}>{topic}</a>}</>}
          {isSelection && `, ${number(selected.length)} selected`}
        </span>
        <CursorPager
          cursors={cursors}
          next={next}
          onChange={setCursors}
          labels={["Newer letters", "Older letters"]}
        />
      </div>
    </Card>
  );
}

function Change(props: {
  groupId: string;
  choice: Choice;
  onClose: () => void;
  onDone: () => void;
}): VNode {
  const { groupId, onClose, onDone } = props;
  const { action, amount, before, letters } = props.choice;
  const isRedrive = action === "redrive";
  const what = count(amount, "dead letter");
  async function run(): Promise<Result> {
    const ids = letters?.map(({ offset, partition }) => ({ partition, offset }));
    const request: RedriveRequest = { letters: ids ?? "all", before };
    const target = idPath("queues", groupId, `/${action}`);
    const change = await send<Redriven | Discarded>("POST", target, request);
    const changed = "sent" in change ? change.sent : change.discarded;
    return changeResult(action, "dead letter", changed, change);
  }
  return (
    <ActionDialog
      title={isRedrive ? `Send ${what} back` : `Discard ${what}`}
      action={isRedrive ? "Send back" : "Discard"}
      danger={!isRedrive}
      command={ottla(`queue ${action}`, [groupId], {
        all: letters === undefined,
        letter: letters?.map(nameOf),
        before,
      })}
      run={run}
      onClose={onClose}
      onDone={onDone}
    >
      <p>
        {isRedrive
          ? "Each job is written to its topic again as a new record, and its attempts start at one. Other groups that read the topic also get that record."
          : "These jobs will not run. Their letters leave this list, and retention then removes them."}
        {letters === undefined && " Letters that arrive after this count stay."}
      </p>
    </ActionDialog>
  );
}
