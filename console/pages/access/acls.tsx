/** The ACLs of the cluster. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import {
  OPERATIONS_OF,
  storedAclWarning,
  unambiguous,
} from "../../../src/core/security/ineffective.ts";
import { send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import { done, nothingToDo, type Result } from "../../lib/results.ts";
import { hrefWith, param, queryString, topicHref } from "../../lib/router.ts";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Checkbox, TextField } from "../../ui/fields.tsx";
import { Badge, Notice } from "../../ui/status.tsx";
import type { Column } from "../../ui/table.tsx";
import {
  type Acl,
  type AclList,
  actionColumn,
  type Changed,
  Details,
  itemToDelete,
  List,
} from "./list.tsx";
import { completed, EMPTY_REQUEST, flagsOf, RequestFields } from "./request-fields.tsx";

function resourceOf({ patternType, resourceName: name, resourceType }: Acl): string {
  const resourceName = unambiguous(name);
  if (resourceType === "cluster") return "the cluster";
  if (patternType === "prefixed") return `${resourceType}s that start with ${resourceName}`;
  return resourceName === "*" ? `all ${resourceType}s` : `${resourceType} ${resourceName}`;
}

const sentenceOf = (acl: Acl): string =>
  `${acl.permission} ${unambiguous(acl.principal)} to ${acl.operation} ${resourceOf(acl)}${acl.host === "*" ? "" : ` from ${acl.host}`}`;

/** The command has no options for the other types of resource, and would select more without them. */
const commandOf = (verb: "add" | "remove", acl: Acl): string | undefined =>
  OPERATIONS_OF[acl.resourceType] &&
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
    cell: ({ host, principal }) => (
      <>
        {unambiguous(principal)}
        <Details lines={[host !== "*" && `from ${host}`]} />
      </>
    ),
  },
  {
    title: "Permission",
    sort: (row) => row.permission,
    whole: true,
    wideOnly: true,
    cell: (acl) => {
      const tone = acl.permission === "deny" ? "bad" : "good";
      return <Badge tone={storedAclWarning(acl) ? "neutral" : tone}>{acl.permission}</Badge>;
    },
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
      <>
        <strong class="narrow-only">{`${acl.permission} ${acl.operation} `}</strong>
        {resourceOf(acl)}
        {storedAclWarning(acl) && (
          <span title={storedAclWarning(acl)}>
            {" "}
            <Badge tone="warn">Check this rule</Badge>
          </span>
        )}
      </>
    ),
  },
  {
    title: "Host",
    sort: (row) => row.host,
    whole: true,
    wideOnly: true,
    cell: ({ host }) => (host === "*" ? "any" : host),
  },
  actionColumn<Acl>("delete", "alter", (acl) => `Remove: ${sentenceOf(acl)}`, JSON.stringify),
];

const FIELDS = [
  "principal",
  "permission",
  "operation",
  "resourceType",
  "resourceName",
  "patternType",
  "host",
] as const;

/** The broker would fill in a missing field, and so remove another ACL than the dialog shows. */
const isWhole = (item: Partial<Acl> | undefined): item is Acl =>
  FIELDS.every((field) => typeof item?.[field] === "string");

export function Acls(): VNode {
  const item = itemToDelete<Acl>();
  const topic = param("topic");
  const dialog = param("dialog") === "create" ? <Add /> : isWhole(item) && <Remove acl={item} />;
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
  async function run(): Promise<Result> {
    const { changed } = await send<Changed>("POST", "/acls", { acls: [acl] });
    return changed
      ? done(`Added: ${sentenceOf(acl)}.`)
      : nothingToDo(`This ACL exists already: ${sentenceOf(acl)}.`);
  }
  return (
    <ActionDialog title="Add an ACL" action="Add ACL" command={commandOf("add", acl)} run={run}>
      <RequestFields value={request} onChange={setRequest} />
      <p class="soft small">* alone stands for every user, or for every resource of the type.</p>
      <Checkbox label="The resource name is a prefix" value={isPrefix} onChange={setPrefix} />
      <Checkbox label="Deny, which wins over every allow" value={isDeny} onChange={setDeny} />
      <TextField label="Client's IP address" placeholder="any" value={host} onChange={setHost} />
    </ActionDialog>
  );
}

function Remove({ acl }: { acl: Acl }): VNode {
  const warning = storedAclWarning(acl);
  async function run(): Promise<Result> {
    const { acls } = await send<AclList>("DELETE", `/acls${queryString(acl)}`);
    return acls.length > 0
      ? done(`Removed: ${sentenceOf(acl)}.`)
      : nothingToDo(`This ACL was already gone: ${sentenceOf(acl)}.`);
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
      {warning && <Notice tone="warn">This rule probably has no effect: {warning}</Notice>}
      <p>
        {acl.permission === "deny" && "Without this Deny, every matching Allow applies. "}
        The change also applies to clients that are connected.
      </p>
    </ActionDialog>
  );
}
