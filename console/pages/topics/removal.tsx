/** The dialogs that lose data. Each lists what the broker says would be lost, and confirms exactly that. */
import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { get, isNotFound, path, type RequestError, send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type { Emptied, Emptying, Losses, Topic } from "../../lib/contract.ts";
import { shownId } from "../../lib/format.ts";
import { type Resource, useResource } from "../../lib/resource.ts";
import { done, nothingToDo, type Result } from "../../lib/results.ts";
import { href, navigate, type Query, queryString, topicHref } from "../../lib/router.ts";
import { ActionDialog, Dialog } from "../../ui/dialog.tsx";
import { Checkbox, TextField } from "../../ui/fields.tsx";
import { Loaded } from "../../ui/states.tsx";
import { Notice } from "../../ui/status.tsx";

/** A partition's option takes about 20 characters. */
const LISTED_PARTITIONS_COUNT = 100;

/** It keeps the id with which the dialog opened, and is not refreshed while the user reads it. */
function useLosses({ id: currentId, name }: Topic, query: Query): Resource<Losses> {
  const [id] = useState(currentId);
  const target = path`/topics/${name}/losses`;
  const resource = useResource(target, (signal) => get<Losses>(target, { ...query, id }, signal), {
    everyMs: Infinity,
  });
  return resource.error === undefined ? resource : { ...resource, value: undefined };
}

interface Removal {
  readonly remove: (target: string, query?: Query) => Promise<void>;
  /** Appears once the losses have changed under the user, as they always do in a busy topic. */
  readonly choice: VNode | false;
}

function useRemoval(shown: Losses | undefined): Removal {
  const [isInUse, setIsInUse] = useState(false);
  const [acceptsMore, setAcceptsMore] = useState(false);
  async function remove(target: string, query: Query = {}): Promise<void> {
    const { revision, id } = shown!;
    try {
      await send(
        "DELETE",
        target + queryString({ ...query, id, revision: !acceptsMore && revision }),
      );
    } catch (thrown) {
      if ((thrown as RequestError).field === "revision") setIsInUse(true);
      throw thrown;
    }
  }
  const label = "The topic is in use. Also give up whatever is added until I confirm";
  const choice = isInUse && (
    <Checkbox label={label} value={acceptsMore} onChange={setAcceptsMore} />
  );
  return { remove, choice };
}

function LossList(props: {
  resource: Resource<Losses>;
  /** Introduces the list. */
  title: string;
  /** Replaces an empty list. */
  children?: ComponentChildren;
}): VNode {
  return (
    <Loaded resource={props.resource}>
      {({ losses }) =>
        losses.length === 0 ? (
          <Notice tone="info">{props.children}</Notice>
        ) : (
          <Notice tone="bad">
            {props.title}
            <ul class="losses" aria-label="What will be lost">
              {losses.map(({ sentence }) => (
                <li key={sentence}>{sentence}</li>
              ))}
            </ul>
          </Notice>
        )
      }
    </Loaded>
  );
}

/** Somebody else may have been faster. */
const unlessGone = (message: string) => (error: Error) => {
  if (isNotFound(error)) return nothingToDo(message);
  throw error;
};

export function DeleteTopic({ topic }: { topic: Topic }): VNode {
  const { name } = topic;
  const [typed, setTyped] = useState("");
  const resource = useLosses(topic, { of: "topic" });
  const shown = resource.value;
  const { choice, remove } = useRemoval(shown);
  const run = (): Promise<Result> =>
    remove(path`/topics/${name}`).then(
      () => done(`Deleted topic ${name}.`),
      unlessGone(`Topic ${name} was already deleted.`),
    );
  return (
    <ActionDialog
      title={`Delete ${name}`}
      action="Delete topic"
      danger
      disabled={typed !== name || shown === undefined}
      command={shown && ottla("topic delete", [name], { id: shown.id })}
      run={run}
      onDone={() => navigate(href(["topics"]), { replace: true })}
    >
      <LossList resource={resource} title="This cannot be undone. With the topic, you lose:">
        The topic has no records, schedules or groups. Only its settings are lost.
      </LossList>
      {choice}
      <TextField label="Type the topic's name to confirm" value={typed} onChange={setTyped} />
    </ActionDialog>
  );
}

interface EmptyProps {
  readonly topic: Topic;
  readonly onEmptied: () => void;
}

export function EmptyTopic(props: EmptyProps): VNode {
  const { cleanupPolicy, name } = props.topic;
  if (cleanupPolicy.includes("delete")) return <DeleteRecords {...props} />;
  return (
    <Dialog title={`Empty ${name}`}>
      <p class="dialog-body">
        Records cannot be deleted from a topic that is only compacted. First set{" "}
        <a href={topicHref(name, "settings", { dialog: "setting", item: "cleanup.policy" })}>
          cleanup.policy
        </a>{" "}
        to <code>compact,delete</code>, which also turns retention on.
      </p>
    </Dialog>
  );
}

function DeleteRecords({ topic, onEmptied }: EmptyProps): VNode {
  const { name } = topic;
  const [typed, setTyped] = useState("");
  const resource = useLosses(topic, { of: "records" });
  const shown = resource.value;
  async function run(): Promise<Result> {
    const { id, partitions } = shown!;
    const emptying: Emptying = { id, partitions };
    const result = await send<Emptied>("POST", path`/topics/${name}/empty`, emptying);
    onEmptied();
    return result;
  }
  const before = (shown?.partitions ?? []).flatMap((each) =>
    each.before ? `${each.partition}:${each.before}` : [],
  );
  const hasCommand = before.length > 0 && before.length <= LISTED_PARTITIONS_COUNT;
  return (
    <ActionDialog
      title={`Empty ${name}`}
      action="Empty topic"
      danger
      disabled={typed !== name || shown === undefined}
      command={hasCommand ? ottla("topic delete-records", [name], { before }) : undefined}
      run={run}
    >
      <LossList resource={resource} title="This cannot be undone. You lose:">
        The topic has no records.
      </LossList>
      <p>The topic, its settings and its schedules stay. So do records that arrive from now on.</p>
      <TextField label="Type the topic's name to confirm" value={typed} onChange={setTyped} />
    </ActionDialog>
  );
}

export function EndHold({ topic, groupId }: { topic: Topic; groupId: string }): VNode {
  const { name } = topic;
  const queue = shownId(groupId);
  const resource = useLosses(topic, { of: "hold", groupId });
  const shown = resource.value;
  const { choice, remove } = useRemoval(shown);
  const run = (): Promise<Result> =>
    remove(path`/topics/${name}/holds`, { groupId }).then(
      () => done(`Ended the hold of ${queue}.`),
      unlessGone(`${queue} no longer has a hold on ${name}.`),
    );
  return (
    <ActionDialog
      title={`End the hold of ${queue}`}
      action="End hold"
      danger
      disabled={shown === undefined}
      command={shown && ottla("topic end-hold", [name, groupId], { id: shown.id })}
      run={run}
    >
      <LossList
        resource={resource}
        title="Retention will remove records even if this queue has not finished them. You lose:"
      />
      {choice}
      <p>
        This adds the queue to the setting <code>share.retention.hold.excluded.groups</code>. If a
        resource file has this topic, add it there too.
      </p>
    </ActionDialog>
  );
}
