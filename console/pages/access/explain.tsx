/** Names the rule that allows or denies an operation. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ottla } from "../../lib/cluster.ts";
import { useApi } from "../../lib/resource.ts";
import { Button } from "../../ui/button.tsx";
import { Command } from "../../ui/code.tsx";
import { TextField } from "../../ui/fields.tsx";
import { Card } from "../../ui/layout.tsx";
import { Loaded } from "../../ui/states.tsx";
import { Notice } from "../../ui/status.tsx";
import type { AclExplanation } from "./list.tsx";
import {
  type AclRequest,
  completed,
  EMPTY_REQUEST,
  flagsOf,
  RequestFields,
} from "./request-fields.tsx";

type Question = AclRequest & {
  readonly host: string | undefined;
  readonly groups: string | undefined;
};

export function Explain(): VNode {
  const [request, setRequest] = useState(EMPTY_REQUEST);
  const [host, setHost] = useState("");
  const [groups, setGroups] = useState("");
  const [asked, setAsked] = useState<Question>();
  return (
    <>
      <Card padded>
        <form
          class="stack"
          onSubmit={(event) => {
            event.preventDefault();
            setAsked({
              ...completed(request),
              host: host.trim() || undefined,
              groups: groups.trim() || undefined,
            });
          }}
        >
          <RequestFields value={request} onChange={setRequest} />
          <TextField
            label="Member of"
            hint="The groups in the user's token, separated by semicolons. For yourself, the default is your own groups."
            value={groups}
            onChange={setGroups}
          />
          <TextField
            label="Client's IP address"
            hint="Needed only if ACLs name hosts."
            value={host}
            onChange={setHost}
          />
          <div>
            <Button submit kind="primary" label="Explain" />
          </div>
        </form>
      </Card>
      {asked && <Answer key={JSON.stringify(asked)} question={asked} />}
    </>
  );
}

function Answer({ question }: { question: Question }): VNode {
  const { host, operation, principal, resourceName, resourceType } = question;
  const memberOf = question.groups
    ?.split(";")
    .map((name) => name.trim())
    .filter(Boolean);
  return (
    <>
      <Loaded resource={useApi<AclExplanation>("/acls/explain", question)}>
        {({ allowed, groups, rule }) => (
          <Notice tone={allowed ? "good" : "bad"} alert>
            <strong>
              {principal} {allowed ? "may" : "may not"} {operation} {resourceType} {resourceName}.
            </strong>
            <p>Deciding rule: {rule}</p>
            {groups && <p>Groups: {groups.join(", ")}</p>}
          </Notice>
        )}
      </Loaded>
      <Command
        line={ottla("acl explain", [], { ...flagsOf(question), "member-of": memberOf, host })}
      />
    </>
  );
}
