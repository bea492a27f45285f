/** Users, ACLs, quotas and topic limits. */
import type { VNode } from "preact";
import { href, hrefWith, segments } from "../../lib/router.ts";
import { session } from "../../lib/session.ts";
import { Button } from "../../ui/button.tsx";
import { Page, Tabs } from "../../ui/layout.tsx";
import { Notice } from "../../ui/status.tsx";
import { Acls } from "./acls.tsx";
import { Explain } from "./explain.tsx";
import { Limits } from "./limits.tsx";
import { Quotas } from "./quotas.tsx";
import { Users } from "./users.tsx";

const TABS = [
  { path: "acls", label: "ACLs", View: Acls, action: "Add ACL" },
  { path: "users", label: "Users", View: Users, action: "Create user" },
  { path: "quotas", label: "Quotas", View: Quotas, action: "Set quota" },
  { path: "limits", label: "Limits", View: Limits, action: "Set limit" },
  { path: "explain", label: "Explain", View: Explain, action: undefined },
] as const;

export function AccessPage(): VNode {
  const { View, action, label } = TABS.find(({ path }) => path === segments()[1]) ?? TABS[0];
  return (
    <Page
      title="Access"
      summary="Who can log in, what they may do, and how fast."
      actions={
        action && (
          <Button kind="primary" icon="plus" label={action} href={hrefWith({ dialog: "create" })} />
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
      <View />
    </Page>
  );
}
