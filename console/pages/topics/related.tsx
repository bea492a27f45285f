/** Links from a topic to its schemas, scheduled records and ACLs. */

import type { VNode } from "preact";
import { servedBy } from "../../lib/connection.ts";
import type { Topic } from "../../lib/contract.ts";
import { count } from "../../lib/format.ts";
import { useRights } from "../../lib/rights.ts";
import { href, topicHref } from "../../lib/router.ts";
import { subjectHref } from "../schemas/names.ts";
import { useSubjects } from "../schemas/subject-names.ts";

export function Related({ topic: { internal, name, retentionHolds } }: { topic: Topic }): VNode {
  const subjects = useSubjects(name, { others: false }).value;
  const [key, value] = [`${name}-key`, `${name}-value`];
  const [subject, cluster] = [useRights("subject", value), useRights("cluster")];
  const canHaveSchema =
    !internal && subject.may("write") && servedBy.value?.apis.includes("registry");
  return (
    <span class="related">
      {subjects?.includes(key) && <a href={subjectHref(key)}>Key schema</a>}
      {subjects?.includes(value) && <a href={subjectHref(value)}>Value schema</a>}
      {canHaveSchema && subjects?.includes(value) === false && (
        <a href={href(["schemas"], { dialog: "register", item: value })}>Add a schema</a>
      )}
      {!internal && <a href={href(["schedules"], { topic: name })}>Schedules</a>}
      {cluster.may("describe") && <a href={href(["access", "acls"], { topic: name })}>ACLs</a>}
      {retentionHolds && (
        <a href={topicHref(name, "consumers")}>
          {retentionHolds.some(({ groupId }) => groupId === null)
            ? "Retention holds unknown"
            : count(retentionHolds.length, "retention hold")}
        </a>
      )}
    </span>
  );
}
