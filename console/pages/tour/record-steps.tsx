/** The steps about one record: its topic, its partition, its replication and its acknowledgement. */
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import { count, printable } from "../../lib/format.ts";
import { type Trace, withReplay } from "../../picture/frame.ts";
import { Button } from "../../ui/button.tsx";
import { TextField } from "../../ui/fields.tsx";
import { ACKS_MEANINGS, sentenceOf, TOUR } from "./lessons.ts";
import { Lines, milliseconds, Step, type StepProps, traceRecord, useAction } from "./step.tsx";

const PARTITIONS_COUNT = 3;
const REPLICAS_MAX = 3;
const KEY = "alice";
const SHOWN_COUNT = 5;
const REPLAY_STEP_MS = 1400;
/** Odd, so that the median is a measured value. */
const ROUNDS_COUNT = 5;

const produceLine = (topic: string, key: string, acks?: string): string =>
  `echo hello | ${ottla("produce", [topic], { key, acks })}`;

export function TopicStep(props: StepProps): VNode {
  const { tour, frame } = props;
  const action = useAction();
  const replicationFactor = Math.min(REPLICAS_MAX, tour.brokers.length);
  const configs = { "leader.acks.enable": "true" };
  const topic = { name: tour.topic, partitions: PARTITIONS_COUNT, replicationFactor, configs };
  const options = {
    partitions: PARTITIONS_COUNT,
    "replication-factor": replicationFactor,
    config: "leader.acks.enable=true",
  };
  return (
    <Step
      {...props}
      lesson={TOUR.topic}
      controls={
        <Button
          kind="primary"
          icon={frame ? "check" : "plus"}
          label={frame ? "The topic exists" : "Create the topic"}
          disabled={frame !== undefined}
          onClick={() => action.run(() => send("POST", "/topics", topic))}
        />
      }
      command={ottla("topic create", [tour.topic], options)}
      action={action}
      hint={`The other steps need the topic ${tour.topic}.`}
    >
      {frame && (
        <Lines
          lines={frame.rows.map(({ partition, leader, replicas }) => [
            `Partition ${partition}`,
            `has ${count(replicas.length, "replica")}, and ${leader === null ? "no broker" : `broker ${leader}`} leads it.`,
          ])}
        />
      )}
    </Step>
  );
}

export function KeyStep(props: StepProps): VNode {
  const { tour, frame } = props;
  const action = useAction();
  const [key, setKey] = useState(KEY);
  const [sent, setSent] = useState<readonly Trace[]>([]);
  const submit = (event: Event): void => {
    event.preventDefault();
    action.run(async () =>
      setSent([...sent, await traceRecord(tour.topic, key, "all")].slice(-SHOWN_COUNT)),
    );
  };
  return (
    <Step
      {...props}
      lesson={TOUR.keys}
      note="Send one key twice, then try another."
      controls={
        <form onSubmit={submit}>
          <TextField label="Key" value={key} onChange={setKey} required mono />
          <Button kind="primary" icon="send" label="Send the record" submit />
        </form>
      }
      command={produceLine(tour.topic, key)}
      action={action}
      hint="Each record's partition appears here."
    >
      {sent.length > 0 && (
        <Lines
          lines={sent.map(({ key, keyHash, partition, offset }) => [
            `Partition ${partition}`,
            <>
              Offset {offset}:{" "}
              <code>
                murmur2("{printable(key)}") = {keyHash}, mod {frame?.total} = {partition}
              </code>
            </>,
          ])}
        />
      )}
    </Step>
  );
}

export function ReplicationStep(props: StepProps): VNode {
  const { tour, frame } = props;
  const action = useAction();
  const [trace, setTrace] = useState<Trace>();
  const [shown, setShown] = useState(0);
  const [playing, setPlaying] = useState(false);
  const total = trace?.steps.length ?? 0;
  useEffect(() => {
    if (!playing || shown >= total) return;
    const timer = setTimeout(() => setShown(shown + 1), REPLAY_STEP_MS);
    return () => clearTimeout(timer);
  }, [playing, shown, total]);
  const follow = async (): Promise<void> => {
    const traced = await traceRecord(tour.topic, KEY, "all");
    if (traced.steps.length === 0) {
      throw new Error("The record was written, but the leader kept no trace of it. Try again.");
    }
    setTrace(traced);
    setShown(1);
    setPlaying(!matchMedia("(prefers-reduced-motion: reduce)").matches);
  };
  const move = (by: number): void => {
    setPlaying(false);
    setShown(Math.min(total, Math.max(1, shown + by)));
  };
  return (
    <Step
      {...props}
      frame={frame && trace ? withReplay(frame, trace, shown) : frame}
      isReplay={trace !== undefined}
      lesson={TOUR.replication}
      note="This takes milliseconds, so the leader records the times and the picture replays them slowly."
      controls={
        <>
          <Button
            kind="primary"
            icon="send"
            label="Send and follow"
            onClick={() => action.run(follow)}
          />
          {trace && <Button icon="left" label="Earlier" onClick={() => move(-1)} />}
          {trace && <Button icon="right" label="Later" onClick={() => move(1)} />}
        </>
      }
      command={produceLine(tour.topic, KEY, "all")}
      action={action}
      hint="The record's path appears here, timed on the leader's clock."
    >
      {trace && (
        <ol class="tour-list">
          {trace.steps.map((step, index) => (
            <li
              key={index}
              aria-current={index === shown - 1 ? "step" : undefined}
              data-future={index >= shown}
            >
              <span>{milliseconds(step.atMs)}</span>
              <span>{sentenceOf(step, trace)}</span>
            </li>
          ))}
        </ol>
      )}
    </Step>
  );
}

export function AcksStep(props: StepProps): VNode {
  const { topic } = props.tour;
  const action = useAction();
  const [medians, setMedians] = useState<readonly Trace[]>([]);
  const compare = async (): Promise<void> => {
    const settings = ["0", "1", "all"] as const;
    const traces: Trace[] = [];
    for (let round = 0; round < ROUNDS_COUNT; round++) {
      for (const acks of settings) traces.push(await traceRecord(topic, KEY, acks));
    }
    traces.sort((left, right) => left.producerMs - right.producerMs);
    const middle = (ROUNDS_COUNT - 1) / 2;
    setMedians(
      settings.map((acks) => traces.filter((each) => each.acks === acks)[middle] as Trace),
    );
  };
  const longestMs = Math.max(...medians.map(({ producerMs }) => producerMs));
  return (
    <Step
      {...props}
      lesson={TOUR.acks}
      note="These brokers share one machine, so the differences are smaller than over a network."
      controls={
        <Button
          kind="primary"
          icon="send"
          label={action.busy ? "Measuring…" : `Send ${ROUNDS_COUNT} records with each setting`}
          onClick={() => action.run(compare)}
        />
      }
      command={produceLine(topic, KEY, "1")}
      action={action}
      hint="The producer's waiting times appear here."
    >
      {medians.length > 0 && (
        <>
          <p class="soft small">
            How long the producer waited, as the median of {ROUNDS_COUNT} records
          </p>
          <Lines
            lines={medians.map(({ acks, producerMs }) => [
              `acks=${acks}`,
              <>
                <strong>{milliseconds(producerMs)}</strong>
                <i class="tour-bar" style={{ width: `${(100 * producerMs) / longestMs}%` }} />
                <span class="soft">{ACKS_MEANINGS[acks]}</span>
              </>,
            ])}
          />
        </>
      )}
    </Step>
  );
}
