/** The parts that a page is made of. */
import { type ComponentChildren, Fragment, type VNode } from "preact";
import { useEffect } from "preact/hooks";
import { Icon } from "./icon.tsx";
import { type Tone, useTone } from "./status.tsx";

export interface Link {
  readonly label: string;
  readonly href: string;
}

export function Page(props: {
  title: string;
  back?: Link;
  badges?: ComponentChildren;
  summary?: ComponentChildren;
  actions?: ComponentChildren;
  children: ComponentChildren;
}): VNode {
  const { title, back, summary, actions } = props;
  useEffect(() => {
    document.title = `${title} · Ottla`;
  }, [title]);
  return (
    <div class="stack">
      <div class="page-header">
        <div>
          {back && (
            <a class="back-link" href={back.href}>
              <Icon name="left" />
              {back.label}
            </a>
          )}
          <div class="row">
            <h1>{title}</h1>
            {props.badges}
          </div>
          {summary && <p class="soft">{summary}</p>}
        </div>
        {actions && <div class="row">{actions}</div>}
      </div>
      {props.children}
    </div>
  );
}

/** Content reaches the card's edges, as a table needs, unless `padded` is set. */
export function Card(props: {
  title?: string;
  aside?: ComponentChildren;
  padded?: boolean;
  children: ComponentChildren;
}): VNode {
  return (
    <section class="card">
      {props.title !== undefined && (
        <div class="card-header">
          <h2>{props.title}</h2>
          {props.aside && <div class="row soft small">{props.aside}</div>}
        </div>
      )}
      {props.padded ? <div class="card-body stack">{props.children}</div> : props.children}
    </section>
  );
}

export interface Stat {
  readonly label: string;
  readonly value: ComponentChildren;
  readonly unit?: string;
  readonly hint?: string;
  readonly tone?: Tone | undefined;
}

export function Stats({ stats }: { stats: readonly Stat[] }): VNode {
  const toneOf = useTone();
  return (
    <dl class={stats.length === 4 ? "card stats pairs" : "card stats"}>
      {stats.map(({ label, value, unit, tone, hint }) => (
        <div key={label} title={hint}>
          <dt>{label}</dt>
          <dd data-tone={toneOf(tone)}>
            {value}
            {unit && <small> {unit}</small>}
          </dd>
        </div>
      ))}
    </dl>
  );
}

export function Facts({ facts }: { facts: Readonly<Record<string, ComponentChildren>> }): VNode {
  return (
    <dl class="facts">
      {Object.entries(facts).map(([name, value]) => (
        <Fragment key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </Fragment>
      ))}
    </dl>
  );
}

export function Tabs(props: { label: string; current: string; tabs: readonly Link[] }): VNode {
  return (
    <nav class="tabs" aria-label={props.label}>
      {props.tabs.map(({ label, href }) => (
        <a key={label} href={href} aria-current={label === props.current ? "page" : undefined}>
          {label}
        </a>
      ))}
    </nav>
  );
}
