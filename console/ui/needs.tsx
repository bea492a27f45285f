import type { ComponentChildren, VNode } from "preact";
import { needs, type Operation, type ResourceType, useRights } from "../lib/rights.ts";
import { Card } from "./layout.tsx";
import { Empty, Loading } from "./states.tsx";

/** Mounts its children, and so sends their requests, only for a user with the right. */
export function Needs(props: {
  operation: Operation;
  type: ResourceType;
  name?: string;
  /** Of the card that explains the missing right. */
  title?: string;
  children?: ComponentChildren;
}): VNode {
  const { operation, type, name, title } = props;
  const { isKnown, may } = useRights(type, name);
  if (may(operation)) return <>{props.children}</>;
  return (
    <Card {...(title !== undefined && { title })}>
      {isKnown ? (
        <Empty icon="access" tone="neutral" title="You have no access to this">
          {needs(operation, type, name)}
        </Empty>
      ) : (
        <Loading />
      )}
    </Card>
  );
}
