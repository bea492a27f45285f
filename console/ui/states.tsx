/** What a page shows while it loads, when it has nothing to list, and when a request fails. */
import type { ComponentChildren, VNode } from "preact";
import { isForbidden } from "../lib/api.ts";
import { cluster } from "../lib/cluster.ts";
import { isRestricted } from "../lib/cluster-state.ts";
import type { Resource } from "../lib/resource.ts";
import { Button } from "./button.tsx";
import { Icon, type IconName } from "./icon.tsx";
import { Card, type Link, Page } from "./layout.tsx";
import { Notice, Outdated, type Tone, useTone } from "./status.tsx";

export function Empty(props: {
  icon: IconName;
  title: string;
  tone?: Tone;
  actions?: ComponentChildren;
  children?: ComponentChildren;
}): VNode {
  const toneOf = useTone();
  return (
    <div class="state">
      <span class="state-icon" data-tone={toneOf(props.tone ?? "accent")}>
        <Icon name={props.icon} size={22} />
      </span>
      <h2>{props.title}</h2>
      {props.children && <p>{props.children}</p>}
      {props.actions && <div class="row">{props.actions}</div>}
    </div>
  );
}

/** A card's footer that explains figures which the brokers withhold. Absent for other users. */
export function Withheld({ what }: { what: string }): VNode | null {
  if (cluster.value === undefined || !isRestricted(cluster.value)) return null;
  return <p class="card-footer">To see {what}, you need Describe on the cluster.</p>;
}

export function Loading(): VNode {
  return (
    <div class="skeleton" role="status">
      <span class="visually-hidden">Loading</span>
      <i />
      <i />
      <i />
      <i />
    </div>
  );
}

export function Failure({ error, retry }: { error: Error; retry: () => void }): VNode {
  if (isForbidden(error)) {
    return (
      <Empty icon="access" tone="neutral" title="You have no access to this">
        An administrator can add an ACL. The broker said: {error.message}
      </Empty>
    );
  }
  return (
    <div role="alert">
      <Empty
        icon="bad"
        tone="bad"
        title="This could not be loaded"
        actions={<Button label="Try again" icon="refresh" onClick={retry} />}
      >
        {error.message}
      </Empty>
    </div>
  );
}

/** Renders a resource's value. If a refresh fails, the last value stays, with a warning. */
export function Loaded<T>(props: {
  resource: Resource<T>;
  children: (value: T) => ComponentChildren;
}): VNode {
  const { value, error, stale, reload } = props.resource;
  if (value === undefined || isForbidden(error))
    return error ? <Failure error={error} retry={reload} /> : <Loading />;
  return (
    <>
      {stale && <Notice tone="warn">These figures may be out of date: {error?.message}</Notice>}
      <Outdated value={error !== undefined}>{props.children(value)}</Outdated>
    </>
  );
}

export function NotFound(props: { title: string; back: Link; children: ComponentChildren }): VNode {
  const { label, href } = props.back;
  return (
    <Page title={props.title}>
      <Card>
        <Empty
          icon="search"
          tone="neutral"
          title="Nothing here"
          actions={<Button label={`Go to ${label}`} href={href} />}
        >
          {props.children}
        </Empty>
      </Card>
    </Page>
  );
}
