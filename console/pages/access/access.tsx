/** Users, ACLs, quotas and topic limits. */

import type { FunctionComponent, VNode } from "preact";
import { needs, type Operation, useRights } from "../../lib/rights.ts";
import { href, hrefWith, segments } from "../../lib/router.ts";
import { session } from "../../lib/session.ts";
import { Button } from "../../ui/button.tsx";
import { Page, Tabs } from "../../ui/layout.tsx";
import { Needs } from "../../ui/needs.tsx";
import { Notice } from "../../ui/status.tsx";
import { Acls } from "./acls.tsx";
import { Explain } from "./explain.tsx";
import { Limits } from "./limits.tsx";
import { Quotas } from "./quotas.tsx";
import { Users } from "./users.tsx";

interface Tab {
  readonly path: string;
  readonly label: string;
  readonly View: FunctionComponent;
  readonly action?: string;
  /** The rights on the cluster that the list and the action need. */
  readonly read?: Operation;
  readonly change?: Operation;
}

const TABS: readonly [Tab, ...Tab[]] = [
  { path: "acls", label: "ACLs", View: Acls, action: "Add ACL", read: "describe", change: "alter" },
  {
    path: "users",
    label: "Users",
    View: Users,
    action: "Create user",
    read: "describe",
    change: "alter",
  },
  {
    path: "quotas",
    label: "Quotas",
    View: Quotas,
    action: "Set quota",
    read: "describe-configs",
    change: "alter-configs",
  },
  { path: "limits", label: "Limits", View: Limits, action: "Set limit", change: "alter-configs" },
  { path: "explain", label: "Explain", View: Explain },
];

export function AccessPage(): VNode {
  const { View, action, change, label, read } =
    TABS.find(({ path }) => path === segments()[1]) ?? TABS[0];
  const { isKnown, may } = useRights("cluster");
  return (
    <Page
      title="Access"
      summary="Who can log in, what they may do, and how fast."
      actions={
        action &&
        change &&
        isKnown && (
          <Button
            kind="primary"
            icon="plus"
            label={action}
            href={hrefWith({ dialog: "create" })}
            unavailable={may(change) ? undefined : needs(change, "cluster")}
          />
        )
      }
    >
      {session.value?.principal === "User:ANONYMOUS" && (
        <Notice tone="warn">
          This listener has no login. Everyone who reaches it acts as User:ANONYMOUS.
        </Notice>
      )}
      <Tabs
        label="Access"
        current={label}
        tabs={TABS.map((tab) => ({ label: tab.label, href: href(["access", tab.path]) }))}
      />
      {read ? (
        <Needs operation={read} type="cluster">
          <View />
        </Needs>
      ) : (
        <View />
      )}
    </Page>
  );
}
