/** The console's picture, with the controls for the brokers and the clients. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { count } from "../../console/lib/format.ts";
import { assignment } from "../../console/pages/tour/lessons.ts";
import { Picture } from "../../console/picture/picture.tsx";
import { Button, Segments } from "../../console/ui/button.tsx";
import { KEY } from "../recording.ts";
import type { BrokerView } from "../run/brokers.ts";
import type { View } from "../run/player.ts";
import { act } from "./session.ts";
import { TimeControls } from "./time-controls.tsx";

export function Cluster({ view }: { view: View }): VNode {
  const { brokers, controllerId, frame } = view;
  const isFree = view.phase === "free" && !view.isFull;
  const nodes = brokers.map(({ id, isCut, isFenced, stop }) => {
    let fault: string | undefined = stop;
    if (isCut) fault ??= "Cut off";
    if (isFenced) fault ??= "Fenced";
    return { id, fault, state: fault ? "fenced" : "alive" } as const;
  });
  const controlsOf = (id: number): VNode => <Faults {...(brokers[id - 1] as BrokerView)} />;
  const noReplicas = (): VNode => <p class="empty soft">No partitions yet</p>;
  const foot = frame.rows.length === 0 ? noReplicas : undefined;
  return (
    <section class="card cluster" aria-label="Cluster" aria-busy={view.isSeeking}>
      <Picture
        frame={frame}
        controllerId={controllerId}
        nodes={nodes}
        footOf={isFree ? controlsOf : foot}
      />
      {/* On a phone, the picture leaves out the consumers. */}
      {view.group.members.length > 0 && (
        <p class="assignment small narrow-only">Partitions: {assignment(view.group)}</p>
      )}
      {isFree && <Clients view={view} />}
      <TimeControls view={view} />
    </section>
  );
}

function Faults({ id, isCut, stop }: BrokerView): VNode {
  return (
    <fieldset class="faults" aria-label={`Broker ${id}`}>
      <Button
        compact
        kind={stop ? "primary" : "danger"}
        label={stop ? "Start" : "Kill"}
        onClick={() => act(stop ? "start" : "kill", id)}
      />
      <Button
        compact
        label={isCut ? "Reconnect" : "Cut cable"}
        onClick={() => act(isCut ? "reconnect" : "cut", id)}
      />
      <Button
        compact
        label="Power off"
        disabled={stop !== undefined}
        onClick={() => act("unplug", id)}
      />
    </fieldset>
  );
}

function Clients({ view }: { view: View }): VNode {
  const { acks, hasTraffic, isGroupFull } = view;
  const consumersCount = view.group.members.length;
  const [key, setKey] = useState("alice");
  const [pattern, allowed] = KEY;
  const isValid = pattern.test(key);
  const submit = (event: Event): void => {
    event.preventDefault();
    if (isValid) act("send", key);
  };
  return (
    <div class="card-footer clients">
      <form class="row" onSubmit={submit}>
        <label class="row">
          Key
          <input
            class="input mono"
            autocapitalize="off"
            value={key}
            aria-invalid={!isValid}
            onInput={(event) => setKey(event.currentTarget.value)}
          />
        </label>
        <Button icon="send" label="Send a record" submit />
        {!isValid && (
          <span class="toned" data-tone="bad" role="alert">
            A key has {allowed}.
          </span>
        )}
      </form>
      <div class="row">
        <Button
          label="Steady traffic"
          pressed={hasTraffic}
          onClick={() => act("traffic", hasTraffic ? "off" : "on")}
        />
        acks
        <Segments
          label="acks"
          options={["0", "1", "all"]}
          value={acks}
          onChange={(value) => act("acks", value)}
        />
      </div>
      <div class="row">
        <span class="wide-only">{count(consumersCount, "consumer")}</span>
        <Button
          icon="plus"
          label="Add a consumer"
          disabled={isGroupFull}
          onClick={() => act("join")}
        />
        <Button label="Remove" disabled={consumersCount === 0} onClick={() => act("leave")} />
      </div>
    </div>
  );
}
