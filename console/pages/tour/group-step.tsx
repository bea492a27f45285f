/** The step that adds and removes consumers. */
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { path, send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import { count } from "../../lib/format.ts";
import type { SampledGroup } from "../../picture/frame.ts";
import { Button } from "../../ui/button.tsx";
import { Badge } from "../../ui/status.tsx";
import { assignment, TOUR } from "./lessons.ts";
import { Lines, Step, type StepProps, useAction } from "./step.tsx";

const KEYS = ["alice", "bruno", "chen", "dara", "elif", "farid", "greta", "hugo", "imani"];
const GENERATIONS_COUNT = 4;

export function GroupStep(props: StepProps): VNode {
  const { tour, frame } = props;
  const action = useAction();
  const group = frame?.group;
  const [generations, setGenerations] = useState<readonly SampledGroup[]>([]);
  const isSettled = group?.state === "Stable" || group?.state === "Empty";
  useEffect(() => {
    if (!group || !isSettled || group.generationId === generations.at(-1)?.generationId) return;
    setGenerations([...generations, group].slice(-GENERATIONS_COUNT));
  }, [group]);
  const records = KEYS.map((key) => ({ key, value: "hello" }));
  return (
    <Step
      {...props}
      lesson={TOUR.consumers}
      controls={
        <>
          <Button
            kind="primary"
            icon="plus"
            label="Add a consumer"
            disabled={tour.consumersCount >= tour.consumersMax}
            onClick={() => action.run(() => send("POST", "/tour/consumers"))}
          />
          <Button
            label="Remove one"
            disabled={tour.consumersCount === 0}
            onClick={() => action.run(() => send("DELETE", "/tour/consumers"))}
          />
          <Button
            icon="send"
            label={`Send ${records.length} records`}
            onClick={() =>
              action.run(() => send("POST", path`/topics/${tour.topic}/records`, records))
            }
          />
        </>
      }
      command={ottla("consume", [tour.topic], { group: tour.group, from: "beginning" })}
      action={action}
      hint="Each generation's assignment appears here."
    >
      {group && group.state !== "Dead" && (
        <>
          <p class="row">
            <Badge tone={isSettled ? "good" : "warn"} dot>
              {isSettled ? group.state : "Rebalancing"}
            </Badge>
            The group has {count(group.members.length, "member")}.
          </p>
          <Lines
            lines={generations.map((each) => [`Generation ${each.generationId}`, assignment(each)])}
          />
        </>
      )}
    </Step>
  );
}
