/** `--source-config` and `--acls` against Ottla's own listeners. */
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text as bodyOf } from "node:stream/consumers";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { aclCompanion } from "../../src/cli/mirror/acls.ts";
import { grpcMirrorTarget } from "../../src/cli/mirror/grpc-target.ts";
import { readClientProperties } from "../../src/cli/mirror/source/client-properties.ts";
import { loginOf } from "../../src/cli/mirror/source/logins.ts";
import { openSource } from "../../src/cli/mirror/source/open-source.ts";
import { ClusterClient } from "../../src/client/cluster/cluster-client.ts";
import { Admin, type NewAcl } from "../../src/client/index.ts";
import { text, utf8 } from "../../src/core/base/bytes.ts";
import type { CopiedTopic } from "../../src/mirror/context.ts";
import { startCluster } from "../../src/testing/index.ts";
import { ottla } from "../support/cli.ts";
import { nameServer, OTHER, silentHost } from "../support/hosts.ts";
import { AUDIENCE, ISSUER, oauthProvider } from "../support/oauth-provider.ts";

const SECRET = "hunter2\\é-hunter2";
const USER = `sasl.username=a=b,c\nsasl.password=${SECRET}`;
const JAAS = "sasl.jaas.config=org.apache.kafka.common.security";
const OAUTH = "sasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url";
const directory = mkdtempSync(join(tmpdir(), "ottla-source-"));
const provider = await oauthProvider();
let secure: Awaited<ReturnType<typeof startCluster>>;
let plain: typeof secure;

function file(name: string, content: string): string {
  writeFileSync(join(directory, name), content);
  return join(directory, name);
}

async function open(properties: string, servers = secure.kafkaBootstrapServers) {
  const opened = await openSource({
    servers,
    configFile: file("client", properties),
    timeoutMs: 60_000,
  });
  onTestFinished(() => opened.source.close());
  return { ...opened, cluster: await opened.source.describe() };
}

const overTls = (lines: string) =>
  open(`security.protocol=sasl_ssl\nssl.ca.location=${secure.security.caFile}\n${lines}`);

beforeAll(async () => {
  secure = await startCluster({
    brokers: 1,
    secure: true,
    topics: ["orders"],
    properties: {
      "listener.name.sasl_ssl.sasl.enabled.mechanisms":
        "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
      "sasl.oauthbearer.jwks.endpoint.url": pathToFileURL(file("keys", provider.keySet)).href,
      "sasl.oauthbearer.expected.issuer": ISSUER,
      "sasl.oauthbearer.expected.audience": AUDIENCE,
    },
  });
  plain = await startCluster({
    brokers: 1,
    topics: ["orders", "own"],
    autoCreateTopics: true,
    properties: {
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "allow.everyone.if.no.acl.found": true,
    },
  });
  await using admin = new Admin(secure.clientOptions);
  await admin.createUser("a=b,c", SECRET);
});

afterAll(async () => {
  await Promise.all([secure?.stop(), plain?.stop()]);
  rmSync(directory, { recursive: true });
});

const generated = (kind: string) =>
  readFileSync(join(secure.security.directory, `${kind}.properties`), "utf8");

it.each(["java", "librdkafka"])("takes %s.properties, with its servers", async (kind) => {
  const { cluster, warnings } = await open(`${generated(kind)}\nacks=all\ngroup.id=g`, []);
  expect(cluster.topics.map(({ name }) => name)).toContain("orders");
  expect(warnings).toEqual([expect.stringMatching(/ignoring acks, group.id$/)]);
});

it.each(["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"])(
  "logs in with %s, and names a missing right",
  async (name) => {
    const { source } = await overTls(`sasl.mechanisms=${name}\n${USER}`);
    expect(await source.describeSettings(["orders"])).toMatchObject([
      { error: { message: expect.stringContaining("needs DescribeConfigs") } },
    ]);
  },
);

it("takes a password and a token from files", async () => {
  const secrets = file("secrets", `password=${secure.security.password}`);
  for (const lines of [
    `sasl.mechanism=PLAIN\nsasl.username=admin\nsasl.password=\${file:${secrets}:password}`,
    `${OAUTH}=${pathToFileURL(file("token", `${await provider.token()}\n`))}`,
  ])
    expect((await overTls(lines)).cluster.brokers).toEqual([1]);
});

it("gets one token for its connections with client credentials", async () => {
  const forms: string[] = [];
  const server = createServer(async (request, response) => {
    forms.push(await bodyOf(request));
    const isKnown = request.headers.authorization === `Basic ${btoa("id:right")}`;
    const body = isKnown
      ? { access_token: await provider.token(), expires_in: 3_600 }
      : { error: "invalid_client" };
    response.writeHead(isKnown ? 200 : 401).end(JSON.stringify(body));
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const endpoint = `${OAUTH}=http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const jaas = `${endpoint}\n${JAAS}.oauthbearer.OAuthBearerLoginModule required clientId=id clientSecret=wrong scope=s extension_pool=p;`;
  await overTls(`${jaas}\nsasl.oauthbearer.client.credentials.client.secret=right`);
  expect(forms).toEqual(["grant_type=client_credentials&scope=s"]);
  await expect(overTls(jaas)).rejects.toThrow("HTTP 401, invalid_client");
});

it.each([
  ["security.protocol=PLAINTEXT", "the listener uses TLS"],
  ["security.protocol=SSL", "needs a SASL login (PLAIN, "],
  ["security.protocol=SSL\nssl.ca.location=", "certificate is not trusted"],
  ["security.protocol=SSL\nssl.crl.location=x", "ssl.crl.location is not a supported"],
  [`sasl.mechanism=SCRAM-SHA-512\n${USER}x`, "login was refused"],
  [`${OAUTH}=${pathToFileURL(file("bad-token", "hunter2"))}`, "was refused"],
  [USER, "means GSSAPI"],
  ["sasl.mechanism=AWS_MSK_IAM", '"AWS_MSK_IAM"; supported: PLAIN'],
  [`sasl.mechanism=PLAIN sasl.password=${SECRET}`, "inside the value of sasl.mechanism"],
  [`sasl.mechanism=PLAIN ${SECRET}`, "supported: PLAIN"],
  [
    `ssl.keystore.location=a \\\nssl.key.password=${SECRET}\nssl.truststore.type=PEM`,
    "inside the value of ssl.keystore.location",
  ],
  ["client.id=a security.protocol=SSL", "inside the value of client.id"],
  [
    `sasl.mechanism=PLAIN\n${JAAS}.plain.PlainLoginModule required password="${SECRET}"`,
    "semicolon",
  ],
  [`acks=1\n${SECRET}`, "line 4: expected key=value"],
])("explains mistake %# without the secret", async (lines, expected) => {
  const message = await overTls(lines).catch(String);
  expect(message).toContain(expected);
  expect(message).not.toContain("hunter2");
});

it("keeps the command alive until it can say that the source needs TLS", async () => {
  const clusters = [
    "-b",
    plain.bootstrapServers.join(),
    "--source",
    secure.kafkaBootstrapServers.join(),
  ];
  const { stderr } = await ottla(["mirror", "run", ...clusters, "--topics", ".*", "--dry-run"]);
  expect(stderr).toContain("the listener uses TLS");
});

it("takes an application's own keys anywhere, and quotes none that may be a secret", async () => {
  const { warnings } = await overTls(`sasl.mechanism=PLAIN\nenv=prod\n${USER}\nhunter2==\nacks=1`);
  expect(warnings).toEqual([expect.stringMatching(/ignoring acks, 2 non-Kafka keys$/)]);
});

it("warns of unknown keys without a value", async () => {
  const { warnings } = await overTls(`sasl.mechanism=PLAIN\n${USER}\nhunter2=\nssl.misspelt=`);
  expect(warnings).toEqual([expect.stringMatching(/ignoring ssl.misspelt, 1 non-Kafka key$/)]);
});

it("takes a key store without a key, and a directory of authorities", async () => {
  const { caFile } = secure.security;
  const login = `sasl.mechanism=PLAIN\n${USER}`;
  await overTls(`${login}\nssl.keystore.location=${caFile}`);
  await expect(
    overTls(`${login}\nssl.certificate.location=${caFile}\nssl.key.location=${caFile}`),
  ).rejects.toThrow("has no private key");
  file("ca.pem", readFileSync(caFile, "utf8"));
  await expect(overTls(`${login}\nssl.ca.location=${directory}`)).rejects.toThrow("openssl rehash");
  file("0123abcd.0", readFileSync(caFile, "utf8"));
  await overTls(`${login}\nssl.ca.location=${directory}`);
});

it("names a port of the wrong kind", async () => {
  await expect(open("", plain.bootstrapServers)).rejects.toThrow("serves gRPC");
  await expect(open("", [plain.httpUrl])).rejects.toThrow("serves HTTP");
  const kafka = plain.kafkaBootstrapServers;
  await expect(open("security.protocol=SSL", kafka)).rejects.toThrow(/uses? TLS/);
  await expect(
    open(`security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n${USER}`, kafka),
  ).rejects.toThrow("does not use SASL");
});

it("refuses a broker that does not know the SCRAM password", async () => {
  const { run } = await loginOf(
    readClientProperties(file("client", `sasl.mechanism=SCRAM-SHA-256\n${USER}`)),
    1,
  );
  const reply = (sent: string) =>
    sent.startsWith("n,,") ? `r=${sent.split(",r=")[1]}x,s=AAAA,i=4096` : `v=${"A".repeat(43)}=`;
  await expect(run(async (sent) => utf8(reply(text(sent))))).rejects.toThrow("signature is wrong");
});

it("reports Ottla's topic ids, and creates no topic", async () => {
  const { source } = await open("", plain.kafkaBootstrapServers);
  await using admin = new Admin(plain.clientOptions);
  const { errors, topics } = await source.describe(["orders", "missing"]);
  expect(errors.get("missing")?.code).toBe("UNKNOWN_TOPIC_OR_PARTITION");
  expect(await admin.describeTopics(["orders"])).toMatchObject([{ id: topics[0]?.topicId }]);
});

it("copies ACLs, follows revocations, and keeps the target's own and the copier's access", async () => {
  await using from = new Admin(secure.clientOptions);
  await using to = new Admin(plain.clientOptions);
  const cluster = new ClusterClient(plain.clientOptions);
  onTestFinished(() => cluster.close());
  const { source } = await open(generated("java"));
  const context = { source, ports: cluster.environment, target: grpcMirrorTarget(cluster, 60_000) };
  const scope = { matches: (name: string) => name !== "other", hasSchemas: false };
  const copier = aclCompanion(context, cluster, scope);
  const topics = [{ name: "orders" } as CopiedTopic];
  const acl = (
    user: string,
    resourceType: NewAcl["resourceType"],
    resourceName: string,
  ): NewAcl => ({ principal: `User:${user}`, resourceType, resourceName, operation: "describe" });
  const users = async () =>
    (await to.describeAcls()).map(({ principal }) => principal.slice(5)).sort();
  await from.createAcls([
    acl("reader", "topic", "orders"),
    acl("member", "group", "g"),
    acl("writer", "transactional-id", "t"),
    acl("other", "topic", "other"),
    acl("operator", "cluster", "kafka-cluster"),
  ]);
  expect(await copier.check(["orders"])).toMatchObject({
    count: 3,
    warnings: [
      expect.stringMatching(/not copied.*operator/),
      expect.stringMatching(/SCRAM.*a=b,c/),
    ],
  });

  // The topic's first ACL ends allow.everyone.if.no.acl.found for it.
  await expect(copier.finish(topics)).rejects.toThrow("would deny the copier");
  expect(await users()).toEqual([]);
  await to.createAcls([acl("ANONYMOUS", "topic", "*")]);
  await copier.finish(topics);
  expect(await users()).toEqual(["ANONYMOUS", "member", "reader", "writer"]);

  await from.deleteAcls([{ principal: "User:reader" }]);
  const restarted = await aclCompanion(context, cluster, scope).finish(topics);
  expect(restarted.warnings.join()).toMatch(/deleted from the target.*allow User:reader/);
  expect(await users()).toEqual(["ANONYMOUS", "member", "writer"]);

  await from.createAcls([
    acl("schemas", "subject", "orders-value"),
    acl("future", "topic", "orders-dead"),
    acl("stranger", "topic", "own"),
  ]);
  expect((await copier.finish(topics)).warnings.join()).toContain("not copied without --schemas");
  await aclCompanion(context, cluster, { ...scope, hasSchemas: true }).finish(topics);
  expect(await users()).toEqual(["ANONYMOUS", "future", "member", "schemas", "writer"]);
  expect(await to.describeAcls({ principal: "User:schemas" })).toMatchObject([
    { resourceType: "subject" },
  ]);
});

it("reaches a source whose name has a silent address first, and closes that connection", async () => {
  const port = plain.portsOf(1).kafkaPort;
  const silent = await silentHost(OTHER, port);
  nameServer(() => [OTHER, "127.0.0.1"]);
  expect((await open("", [`two.test:${port}`])).cluster.brokers).toEqual([1]);
  await expect.poll(() => silent.open.size).toBe(0);
});

it("ends a call at close, although its name lookup hangs", async () => {
  const answers: ((addresses: string[]) => void)[] = [];
  nameServer(() => new Promise((resolve) => answers.push(resolve)));
  const { source } = await openSource({ servers: ["hangs.test:1"], timeoutMs: 60_000 });
  const describing = source.describe();
  await expect.poll(() => answers.length).toBe(1);
  source.close();
  await expect(describing).rejects.toMatchObject({ code: "CLOSED" });
  answers[0]?.([]);
});
