/** The cluster's addresses, and a first program for each kind of client. */

import type { VNode } from "preact";
import { compareText } from "../../../src/core/base/text.ts";
import { isNotFound, path } from "../../lib/api.ts";
import { securityOf, useCluster } from "../../lib/cluster.ts";
import { quote } from "../../lib/command-line.ts";
import { servedBy } from "../../lib/connection.ts";
import type { Cluster, TopicPage } from "../../lib/contract.ts";
import { caFileOf, credentialOptions, userOf, whatToFillIn } from "../../lib/credentials.ts";
import type { Token } from "../../lib/json-text.ts";
import { useApi } from "../../lib/resource.ts";
import { useRights } from "../../lib/rights.ts";
import { href, hrefWith, param, setParams } from "../../lib/router.ts";
import { session } from "../../lib/session.ts";
import { Code, Tokens } from "../../ui/code.tsx";
import { Select } from "../../ui/fields.tsx";
import { Card, Page, Tabs } from "../../ui/layout.tsx";
import { Loaded } from "../../ui/states.tsx";
import { Notice } from "../../ui/status.tsx";
import { CLIENTS } from "./snippets.ts";
import type { Client, Step } from "./target.ts";

/** A client needs only a few addresses to discover the other brokers. */
const ADDRESSES_COUNT = 3;
/** The programs write a record, so they use none of the cluster's topics until the user picks one. */
const SAMPLE_TOPIC = "greetings";
const PROTOCOLS = { kafka: "Kafka protocol", grpc: "gRPC", http: "HTTP" } as const;
const PASSWORD_MECHANISMS = ["SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"];
const SYNTAX =
  /(^# .*)|("[^"\n]*"|'[^'\n]*')|(\b(?:import|const|await|new|for|of|while|if|is|not|try|var|func|package)\b|^from\b)|[\w.-]+|./gm;

export function ClientSetupPage(): VNode {
  const resource = useCluster(10_000);
  return (
    <Page
      title="Client setup"
      summary="Every protocol reaches the same topics, offsets and groups."
    >
      <Loaded resource={resource}>{(cluster) => <Clients cluster={cluster} />}</Loaded>
    </Page>
  );
}

function IfMissing({ topic }: { topic: string }): VNode | null {
  if (!isNotFound(useApi(path`/topics/${topic}`).error)) return null;
  return (
    <Notice tone="info">
      The topic {topic} does not exist.{" "}
      <a href={href(["topics"], { dialog: "create", item: topic })}>Create it</a> first.
    </Notice>
  );
}

function Clients({ cluster }: { cluster: Cluster }): VNode {
  const { bootstrap } = cluster;
  const names =
    useApi<TopicPage>("/topics", {}, Infinity).value?.topics.map(({ name }) => name) ?? [];
  const topic = param("topic") ?? SAMPLE_TOPIC;
  const { may } = useRights("topic", topic);
  const client = CLIENTS.find(({ id }) => id === param("client")) ?? (CLIENTS[0] as Client);
  const addresses = {
    kafka: bootstrap.kafka.slice(0, ADDRESSES_COUNT).join(","),
    grpc: bootstrap.grpc.slice(0, ADDRESSES_COUNT).join(","),
    http: location.origin,
  };
  return (
    <>
      <Card title="Addresses" padded>
        <dl class="facts addresses">
          {(["kafka", "grpc", "http"] as const).map((protocol) => [
            <dt key={protocol}>{PROTOCOLS[protocol]}</dt>,
            <dd key={`${protocol} address`}>
              {addresses[protocol] ? (
                <Code label={`${PROTOCOLS[protocol]} addresses`} text={addresses[protocol]} />
              ) : (
                "No listener"
              )}
            </dd>,
          ])}
        </dl>
      </Card>
      <Tabs
        label="Client"
        current={client.label}
        tabs={CLIENTS.map(({ id, label }) => ({ label, href: hrefWith({ client: id }) }))}
      />
      <Card padded>
        <div class="row">
          <p class="grow soft">{client.about}</p>
          <Select
            bare
            label="Topic"
            options={[...new Set([topic, ...names])]
              .sort(compareText)
              .map((name) => [name, `Topic ${name}`] as const)}
            value={topic}
            onChange={(name) => setParams({ topic: name })}
          />
        </div>
        {may("describe") && <IfMissing topic={topic} />}
        {addresses[client.protocol] === "" ? (
          <Notice tone="warn">
            This client needs a listener for {PROTOCOLS[client.protocol]}, and the brokers have
            none.
          </Notice>
        ) : (
          <Instructions {...{ client, cluster, topic }} servers={addresses[client.protocol]} />
        )}
      </Card>
    </>
  );
}

function Instructions(props: {
  client: Client;
  cluster: Cluster;
  topic: string;
  servers: string;
}): VNode {
  const { client, cluster, servers, topic } = props;
  const security = securityOf(cluster);
  const http = {
    tls: location.protocol === "https:",
    mechanisms: session.value?.loginRequired ? ["PLAIN"] : [],
  };
  const { mechanisms, tls } = { ...security, http }[client.protocol];
  const mechanism = PASSWORD_MECHANISMS.find((each) => mechanisms.includes(each));
  const login = mechanism === undefined ? undefined : { mechanism, user: userOf(session.value) };
  const target = {
    topic,
    servers,
    login,
    caFile: tls ? caFileOf(security) : undefined,
    credentials: credentialOptions(security, session.value),
    version: servedBy.value?.version ?? "VERSION",
  };
  const snippet = client.snippet(target);
  const { passwordFile } = security;
  const password = passwordFile === null ? "'your password'" : `"$(cat ${quote(passwordFile)})"`;
  const steps: (Step | false | undefined)[] = [
    ...(client.install?.(target) ?? []),
    snippet.includes("OTTLA_PASSWORD") && {
      about: `Set the password of ${login?.user ?? "the user"}:`,
      code: `export OTTLA_PASSWORD=${password}`,
    },
    { about: client.file ? `Save this as ${client.file.name}:` : "Run:", code: snippet },
    client.file && { about: "Run it, and stop it with Ctrl-C:", code: client.file.run },
  ];
  const advice = whatToFillIn(snippet);
  return (
    <>
      {mechanisms.length > 0 && login === undefined && client.id !== "command" && (
        <Notice tone="warn">
          This listener accepts only tokens. Add your client's settings for {mechanisms.join(", ")}.
        </Notice>
      )}
      {advice.length > 0 && <Notice tone="info">{advice.join(" ")}</Notice>}
      {steps.flatMap((step) =>
        step
          ? [
              <p key={step.about}>{step.about}</p>,
              <Code
                key={step.code}
                label={step.code === snippet ? "program" : "text"}
                text={step.code}
              >
                <Tokens tokens={highlight(step.code)} />
              </Code>,
            ]
          : [],
      )}
    </>
  );
}

function highlight(source: string): Token[] {
  return source.split(/(\n)/).flatMap((line): Token[] =>
    line === "\n"
      ? [{ kind: "plain", text: line }]
      : [...line.matchAll(SYNTAX)].map(([text, comment, string, word]) => ({
          kind: comment ? "comment" : string ? "string" : word ? "word" : "plain",
          text,
        })),
  );
}
