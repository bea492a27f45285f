/** Names the rule that allows or denies an operation. */
import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { unambiguous } from "../../../src/core/security/ineffective.ts";
import { get } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import { printable } from "../../lib/format.ts";
import { Button } from "../../ui/button.tsx";
import { Command } from "../../ui/code.tsx";
import { TextField } from "../../ui/fields.tsx";
import { Card } from "../../ui/layout.tsx";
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

interface Reply {
  readonly question: Question;
  readonly answer: AclExplanation | Error;
}

export function Explain(): VNode {
  const [request, setRequest] = useState(EMPTY_REQUEST);
  const [host, setHost] = useState("");
  const [groups, setGroups] = useState("");
  const [reply, setReply] = useState<Reply>();
  const latest = useRef<Question>(undefined);
  /** Only a click asks, because the brokers audit each question that they refuse. */
  async function ask(question: Question): Promise<void> {
    latest.current = question;
    setReply(undefined);
    const answer = await get<AclExplanation>("/acls/explain", question).catch(
      (error: Error) => error,
    );
    if (latest.current === question) setReply({ question, answer });
  }
  return (
    <>
      <Card padded>
        <form
          class="stack"
          onSubmit={(event) => {
            event.preventDefault();
            void ask({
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
      {reply && <Answer {...reply} />}
    </>
  );
}

function Answer({ answer, question }: Reply): VNode {
  const { host, operation, principal, resourceName, resourceType } = question;
  const memberOf = question.groups
    ?.split(";")
    .map((name) => name.trim())
    .filter(Boolean);
  return (
    <>
      {answer instanceof Error ? (
        <Notice tone="warn" alert>
          <strong>There is no answer.</strong>
          <p>{printable(answer.message)}</p>
        </Notice>
      ) : (
        <Notice tone={answer.allowed ? "good" : "bad"} alert>
          <strong>
            {unambiguous(principal)} {answer.allowed ? "may" : "may not"} {operation} {resourceType}{" "}
            {unambiguous(resourceName)}.
          </strong>
          <p>Deciding rule: {answer.rule}</p>
          {answer.groups && <p>Groups: {answer.groups.join(", ")}</p>}
        </Notice>
      )}
      <Command
        line={ottla("acl explain", [], { ...flagsOf(question), "member-of": memberOf, host })}
      />
    </>
  );
}
