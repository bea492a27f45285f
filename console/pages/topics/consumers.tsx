/** The Consumers tab of a topic: the groups that read it. */

import type { VNode } from "preact";
import type { GroupPage, Topic } from "../../lib/contract.ts";
import { useApi } from "../../lib/resource.ts";
import { href } from "../../lib/router.ts";
import { session } from "../../lib/session.ts";
import { Button } from "../../ui/button.tsx";
import { Card } from "../../ui/layout.tsx";
import { pageQuery } from "../../ui/paging.tsx";
import { Empty, Loaded } from "../../ui/states.tsx";
import { GroupTable, MissingGroups, NoneListed } from "../groups/group-table.tsx";
import { Holds } from "./holds.tsx";

/** In a rolling upgrade, each group of an older coordinator is described to find those of one topic. */
const REFRESH_MS = 10_000;

export function Consumers(props: { topic: Topic }): VNode {
  const topic = props.topic.name;
  const resource = useApi<GroupPage>("/groups", { topic, ...pageQuery() }, REFRESH_MS);
  const setUp = <Button label="Set up a consumer" href={href(["client-setup"], { topic })} />;
  const none = session.value?.loginRequired
    ? "No group that you may see reads this topic"
    : "No group reads this topic";
  return (
    <>
      <Holds topic={props.topic} />
      <MissingGroups page={resource.value}>
        Some groups may be missing: their coordinator did not answer, or you may not describe them.
      </MissingGroups>
      <Card>
        <Loaded resource={resource}>
          {(page) =>
            page.total > 0 ? (
              <GroupTable page={page} lagTitle="Lag in this topic" />
            ) : !page.complete ? (
              <NoneListed />
            ) : (
              <Empty icon="groups" title={none} actions={setUp}>
                A group appears here once it subscribes to the topic or has committed an offset.
              </Empty>
            )
          }
        </Loaded>
      </Card>
    </>
  );
}
