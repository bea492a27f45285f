/** The cluster's addresses, and a first program for each kind of client. */

import type { VNode } from "preact";
import { compareText } from "../../../src/core/base/text.ts";
import { isNotFound, path } from "../../lib/api.ts";
import { useCluster } from "../../lib/cluster.ts";
import type { Cluster, TopicPage } from "../../lib/contract.ts";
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
import { CLIENTS, type Client } from "./snippets.ts";

/** A client needs only a few addresses to discover the other brokers. */
const ADDRESSES_COUNT = 3;
/** The programs write a record, so they use none of the cluster's topics until the user picks one. */
const SAMPLE_TOPIC = "greetings";
const PROTOCOLS = { kafka: "Kafka protocol", grpc: "gRPC", http: "HTTP" } as const;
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

function Clients({ cluster: { bootstrap } }: { cluster: Cluster }): VNode {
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
  const snippet = client.snippet({ topic, ...addresses });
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
        {session.value?.loginRequired && (
          <Notice tone="info">
            This cluster needs a login, which the program below leaves out. Add your client's TLS
            and login settings. <code>ottla security init</code> writes them for Java, librdkafka
            and Ottla.
          </Notice>
        )}
        {may("describe") && <IfMissing topic={topic} />}
        {addresses[client.protocol] === "" ? (
          <Notice tone="warn">
            This client needs a listener for {PROTOCOLS[client.protocol]}, and the brokers have
            none.
          </Notice>
        ) : (
          <Code label="program" text={snippet}>
            <Tokens tokens={highlight(snippet)} />
          </Code>
        )}
      </Card>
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
