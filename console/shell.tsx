/** The frame around every page: navigation and connection status. */
import type { FunctionComponent, VNode } from "preact";
import { useEffect, useErrorBoundary, useRef, useState } from "preact/hooks";
import { online } from "./lib/api.ts";
import { cluster, useCluster } from "./lib/cluster.ts";
import { servedBy } from "./lib/connection.ts";
import { refused, show } from "./lib/results.ts";
import { address, BASE, segments } from "./lib/router.ts";
import { isSignedOn, logOut, session } from "./lib/session.ts";
import { theme, toggleTheme } from "./lib/theme.ts";
import { SECTIONS, type Section } from "./sections.ts";
import { Button } from "./ui/button.tsx";
import { Icon, Logo } from "./ui/icon.tsx";
import { Failure, Loading, NotFound } from "./ui/states.tsx";
import { Notice, Outdated } from "./ui/status.tsx";

const CLUSTER_EVERY_MS = 10_000;
const OTHER_BROKERS_COUNT = 3;
/** The sections that a phone lists before the button for the rest. */
const PHONE_SECTIONS_COUNT = 4;

const loaded = new Map<Section, FunctionComponent>();

export function Shell(): VNode {
  const [first = "", second] = segments();
  const section = SECTIONS.find(({ path }) => first === path);
  const main = useRef<HTMLElement>(null);
  const started = useRef(false);
  // Keyboard and screen reader users continue at the new page, as after a document load.
  useEffect(() => {
    if (started.current && document.querySelector("dialog") === null) {
      main.current?.focus({ preventScroll: true });
    }
    started.current = true;
  }, [first, second]);
  return (
    <div class="shell">
      <header class="sidebar">
        <a class="skip-link" href="#content">
          Skip to content
        </a>
        <div class="sidebar-content">
          <a class="brand" href={BASE}>
            <Logo />
            Ottla
          </a>
          <Navigation current={section} />
          <CurrentUser />
          <Status />
        </div>
      </header>
      <main ref={main} id="content" class="content" data-stale={!online.value} tabIndex={-1}>
        {!online.value && <Outage />}
        {section ? (
          <Outdated value={!online.value}>
            <SectionView key={section.path} section={section} />
          </Outdated>
        ) : (
          <NotFound title="Page not found" back={{ label: "Cluster", href: BASE }}>
            The console has no page at this address.
          </NotFound>
        )}
      </main>
    </div>
  );
}

function Navigation({ current }: { current: Section | undefined }): VNode {
  const [expanded, setExpanded] = useState(false);
  const sections = SECTIONS.filter(({ listed }) => listed?.() ?? true);
  const rest = sections.slice(PHONE_SECTIONS_COUNT);
  const link = (section: Section): VNode => (
    <a
      key={section.path}
      href={BASE + section.path}
      class={!expanded && rest.includes(section) ? "wide-only" : undefined}
      aria-current={section === current ? "page" : undefined}
      onClick={() => setExpanded(false)}
    >
      <Icon name={section.icon} size={18} />
      {section.label}
    </a>
  );
  return (
    <nav class="navigation" aria-label="Sections">
      {sections.slice(0, PHONE_SECTIONS_COUNT).map(link)}
      <button
        type="button"
        class="narrow-only"
        aria-expanded={expanded}
        aria-current={!expanded && rest.some((each) => each === current) ? "true" : undefined}
        onClick={() => setExpanded(!expanded)}
      >
        <Icon name={expanded ? "close" : "more"} size={18} />
        More
      </button>
      {rest.map(link)}
    </nav>
  );
}

function CurrentUser(): VNode | null {
  const { groups = [], loginRequired, principal = "User:ANONYMOUS" } = session.value ?? {};
  if (principal === "User:ANONYMOUS") return null;
  const leave = (): void => void logOut().catch((error: Error) => show(refused(error.message)));
  return (
    <div class="current-user">
      <Icon name="user" />
      <div class="grow">
        <span title={principal}>{principal.replace(/^User:/, "")}</span>
        {(groups.length > 0 || isSignedOn()) && <UserGroups groups={groups} />}
      </div>
      {loginRequired && (
        <Button kind="quiet" iconOnly icon="leave" label="Log out" onClick={leave} />
      )}
    </div>
  );
}

/** One line, which opens the whole list. */
function UserGroups({ groups }: { groups: readonly string[] }): VNode {
  if (groups.length === 0) return <span class="soft">No groups</span>;
  return (
    <>
      <button type="button" class="user-groups soft" title="Your groups" popovertarget="groups">
        {groups.join(", ")}
      </button>
      <section id="groups" class="user-group-list" popover="auto" aria-label="Your groups">
        <h2>Your groups</h2>
        <p class="soft">The ACLs of these principals apply to you.</p>
        <ul>
          {groups.map((name) => (
            <li key={name}>
              <code>Group:{name}</code>
            </li>
          ))}
        </ul>
      </section>
    </>
  );
}

function Status(): VNode {
  useCluster(CLUSTER_EVERY_MS);
  const info = servedBy.value;
  const dark = theme.value === "dark";
  return (
    <div class="sidebar-foot">
      <span class="dot" data-tone={online.value ? "good" : "bad"} />
      <span class="grow soft">
        {!online.value ? "Disconnected" : info && `Broker ${info.brokerId} · v${info.version}`}
      </span>
      <Button
        kind="quiet"
        iconOnly
        icon={dark ? "sun" : "moon"}
        label={dark ? "Use the light theme" : "Use the dark theme"}
        onClick={toggleTheme}
      />
    </div>
  );
}

function Outage(): VNode {
  const id = servedBy.value?.brokerId;
  const { pathname, search, protocol } = address.value;
  const others = (cluster.value?.brokers ?? []).flatMap((broker) => {
    const hosts = broker.endpoints.map(
      ({ host, port }) => `${host.includes(":") ? `[${host}]` : host}:${port}`,
    );
    const host = hosts.find((each) => cluster.value?.bootstrap.http.includes(each));
    return broker.id !== id && broker.state === "alive" && host ? [{ id: broker.id, host }] : [];
  });
  return (
    <div class="outage">
      <Notice tone="bad" alert>
        <strong>
          {id === undefined
            ? "The broker that serves this page"
            : `Broker ${id}, which serves this page,`}{" "}
          does not answer.
        </strong>{" "}
        The figures below are out of date. The page reconnects by itself.
        {others.length > 0 && (
          <p class="row">
            Or continue on
            {others.slice(0, OTHER_BROKERS_COUNT).map((other) => (
              <a key={other.id} href={`${protocol}//${other.host}${pathname}${search}`}>
                broker {other.id}
              </a>
            ))}
          </p>
        )}
      </Notice>
    </div>
  );
}

function SectionView({ section }: { section: Section }): VNode {
  const [outcome, setOutcome] = useState<"loaded" | "failed">();
  const [defect] = useErrorBoundary() as [Error | undefined, unknown];
  const missedOutage = useRef(false);
  useEffect(() => {
    section.load().then(
      (view) => {
        loaded.set(section, view);
        setOutcome("loaded");
      },
      () => setOutcome("failed"),
    );
  }, [section]);
  // A browser does not retry a module that failed to load, so the document loads again.
  useEffect(() => {
    if (outcome === "failed" && !online.value) missedOutage.current = true;
    else if (missedOutage.current) location.reload();
  }, [outcome, online.value]);
  const error = outcome === "failed" ? new Error("The broker did not send this page.") : defect;
  if (error) return <Failure error={error} retry={() => location.reload()} />;
  const View = loaded.get(section);
  return View ? <View /> : <Loading />;
}
