/** The ACLs of the cluster. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import { hrefWith, param, queryString, topicHref } from "../../lib/router.ts";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Checkbox, TextField } from "../../ui/fields.tsx";
import { Badge, Notice } from "../../ui/status.tsx";
import type { Column } from "../../ui/table.tsx";
import { type Acl, actionColumn, itemToDelete, List } from "./list.tsx";
import { completed, EMPTY_REQUEST, flagsOf, RequestFields } from "./request-fields.tsx";

function resourceOf({ patternType, resourceName, resourceType }: Acl): string {
  if (resourceType === "cluster") return "the cluster";
  if (patternType === "prefixed") return `${resourceType}s that start with ${resourceName}`;
  return resourceName === "*" ? `all ${resourceType}s` : `${resourceType} ${resourceName}`;
}

const sentenceOf = (acl: Acl): string =>
  `${acl.permission} ${acl.principal} to ${acl.operation} ${resourceOf(acl)}${acl.host === "*" ? "" : ` from ${acl.host}`}`;

const commandOf = (verb: "add" | "remove", acl: Acl): string =>
  ottla(`acl ${verb}`, [], {
    ...flagsOf(acl),
    prefixed: acl.patternType === "prefixed",
    deny: acl.permission === "deny",
    host: verb === "add" && acl.host === "*" ? undefined : acl.host,
  });

const COLUMNS: readonly Column<Acl>[] = [
  {
    title: "Principal",
    sort: (row) => row.principal,
    wrap: true,
    cell: ({ principal }) => principal,
  },
  {
    title: "Permission",
    sort: (row) => row.permission,
    whole: true,
    wideOnly: true,
    cell: ({ permission }) => (
      <Badge tone={permission === "deny" ? "bad" : "good"}>{permission}</Badge>
    ),
  },
  {
    title: "Operation",
    sort: (row) => row.operation,
    whole: true,
    wideOnly: true,
    cell: ({ operation }) => operation,
  },
  {
    title: "Resource",
    wrap: true,
    narrowTitle: "Rule",
    sort: (row) => resourceOf(row),
    cell: (acl) => (
      <span>
        <strong class="narrow-only">{`${acl.permission} ${acl.operation} `}</strong>
        {resourceOf(acl)}
      </span>
    ),
  },
  {
    title: "Host",
    sort: (row) => row.host,
    whole: true,
    wideOnly: true,
    cell: ({ host }) => (host === "*" ? "any" : host),
  },
  actionColumn<Acl>("delete", (acl) => `Remove: ${sentenceOf(acl)}`, JSON.stringify),
];

export function Acls(): VNode {
  const item = itemToDelete<Acl>();
  const topic = param("topic");
  const dialog =
    param("dialog") === "create" ? (
      <Add />
    ) : (
      item?.principal !== undefined && <Remove acl={item as Acl} />
    );
  const query = topic === undefined ? {} : { resourceType: "topic", resourceName: topic };
  return (
    <>
      {topic !== undefined && (
        <Notice tone="info">
          This lists the ACLs that apply to the topic <a href={topicHref(topic)}>{topic}</a>: by
          name, by prefix or by wildcard.{" "}
          <a href={hrefWith({ topic: null, page: null })}>Show all ACLs</a>
        </Notice>
      )}
      <List name="acls" noun="ACL" columns={COLUMNS} query={query} dialog={dialog}>
        A producer needs to write its topic. A consumer needs to read its topic and its group. Super
        users need no ACL.
      </List>
    </>
  );
}

function Add(): VNode {
  const [request, setRequest] = useState({ ...EMPTY_REQUEST, resourceName: param("topic") ?? "" });
  const [isPrefix, setPrefix] = useState(false);
  const [isDeny, setDeny] = useState(false);
  const [host, setHost] = useState("");
  const acl: Acl = {
    ...completed(request),
    patternType: isPrefix && request.resourceType !== "cluster" ? "prefixed" : "literal",
    permission: isDeny ? "deny" : "allow",
    host: host.trim() || "*",
  };
  async function run(): Promise<string> {
    await send("POST", "/acls", { acls: [acl] });
    return `Added: ${sentenceOf(acl)}.`;
  }
  return (
    <ActionDialog title="Add an ACL" action="Add ACL" command={commandOf("add", acl)} run={run}>
      <RequestFields value={request} onChange={setRequest} />
      <p class="soft small">* stands for every user, or for every resource of the type.</p>
      <Checkbox label="The resource name is a prefix" value={isPrefix} onChange={setPrefix} />
      <Checkbox label="Deny, which wins over every allow" value={isDeny} onChange={setDeny} />
      <TextField label="Client's IP address" placeholder="any" value={host} onChange={setHost} />
    </ActionDialog>
  );
}

function Remove({ acl }: { acl: Acl }): VNode {
  async function run(): Promise<string> {
    await send("DELETE", `/acls${queryString(acl)}`);
    return "Removed the ACL.";
  }
  return (
    <ActionDialog
      title="Remove an ACL"
      action="Remove ACL"
      danger
      command={commandOf("remove", acl)}
      run={run}
    >
      <p class="mono">{sentenceOf(acl)}</p>
      <p>The change also applies to clients that are connected.</p>
    </ActionDialog>
  );
}
