/** Sends a stored record again. A dead letter goes back to where it came from, not to its own topic. */
import type { VNode } from "preact";
import { changeResult } from "../../../src/client/queue/admin/results.ts";
import { utf8 } from "../../../src/core/base/bytes.ts";
import {
  DEFAULT_TOPIC_PARTITION,
  defaultLetterTopic,
} from "../../../src/core/model/dead-letters.ts";
import { letterKindIn } from "../../../src/core/queue/letter-headers.ts";
import { get, idPath, send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type { Queue, Redriven, RedriveRequest, TopicRecord } from "../../lib/contract.ts";
import { printable, shownId } from "../../lib/format.ts";
import { useResource } from "../../lib/resource.ts";
import { type Result, refused } from "../../lib/results.ts";
import { setParams } from "../../lib/router.ts";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Loaded } from "../../ui/states.tsx";
import { Notice } from "../../ui/status.tsx";
import { Produce } from "./produce.tsx";

interface Props {
  readonly topic: string;
  readonly record: TopicRecord;
  readonly onWritten: () => void;
}

const QUEUE_PREFIX = "__dlq.errors.";
const CONSUMER_PREFIX = "ottla.dlq.";

const headerOf = ({ headers }: TopicRecord, name: string): string =>
  headers.findLast(({ key }) => key === name)?.value ?? "";

export function letterKind(topic: string, record: TopicRecord): ReturnType<typeof letterKindIn> {
  const headers = record.headers.map(({ key, value }) => ({ key, value: utf8(value ?? "") }));
  return letterKindIn(topic, headers);
}

export function SendAgain(props: Props): VNode {
  const { onWritten, record, topic } = props;
  const kind = letterKind(topic, record);
  if (kind === "queue") return <SendBack {...props} />;
  if (kind === undefined) return <Produce topic={topic} original={record} onWritten={onWritten} />;
  const origin = headerOf(record, `${CONSUMER_PREFIX}topic`);
  const partition = Number(headerOf(record, `${CONSUMER_PREFIX}partition`));
  const headers = record.headers.filter(({ key }) => !key.startsWith(CONSUMER_PREFIX));
  return (
    <Produce topic={origin} original={{ ...record, headers, partition }} onWritten={onWritten}>
      <Notice tone="info">
        This is a dead letter from {printable(origin)}. The copy goes there without the error's
        headers, and the letter stays. Send a streams application's records back on its own page.
      </Notice>
    </Produce>
  );
}

function SendBack({ record, topic }: Props): VNode {
  const groupId = headerOf(record, `${QUEUE_PREFIX}group`);
  const load = (signal: AbortSignal) => get<Queue>(idPath("queues", groupId), {}, signal);
  const resource = useResource(groupId, load, { everyMs: Infinity });
  const first = resource.value && firstPartitionOf(topic, resource.value);
  const letter =
    first === undefined
      ? undefined
      : { partition: first + record.partition, offset: record.offset };
  async function run(): Promise<Result> {
    if (letter === undefined) return refused("The queue does not know this letter.");
    const request: RedriveRequest = { letters: [letter] };
    const target = idPath("queues", groupId, "/redrive");
    const change = await send<Redriven>("POST", target, request);
    return changeResult("redrive", "dead letter", change.sent, change);
  }
  const name = letter && `${letter.partition}:${letter.offset}`;
  return (
    <ActionDialog
      title="Send the job back"
      action="Send back"
      disabled={letter === undefined}
      command={name && ottla("queue redrive", [groupId], { letter: name })}
      run={run}
      onDone={() => setParams({ dialog: null, record: null })}
    >
      <p>
        This is a dead letter of queue <strong>{shownId(groupId)}</strong>. Its job is written to{" "}
        <strong>{printable(headerOf(record, `${QUEUE_PREFIX}topic`))}</strong> again, and its
        attempts start at one. Other groups that read that topic also get the record.
      </p>
      <Loaded resource={resource}>
        {() =>
          letter === undefined && (
            <Notice tone="warn">
              The queue no longer keeps its dead letters in {printable(topic)}, so it cannot send
              this one back.
            </Notice>
          )
        }
      </Loaded>
    </ActionDialog>
  );
}

/** Undefined if the queue does not read letters from the topic. The position would then name another letter. */
function firstPartitionOf(topic: string, { deadLetterTopic, groupId }: Queue): number | undefined {
  if (topic === deadLetterTopic) return 0;
  if (topic !== defaultLetterTopic(groupId)) return undefined;
  return deadLetterTopic === null ? 0 : DEFAULT_TOPIC_PARTITION;
}
