/** `ottla apply`, `ottla export` and the chart's setup task, against one secure broker. */
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import kafkajs from "kafkajs";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import type { KubernetesApi } from "../../src/cli/kubernetes/api.ts";
import { applyValues, type Values } from "../../src/cli/kubernetes/values.ts";
import { ClusterClient } from "../../src/client/cluster/cluster-client.ts";
import { Admin, Producer } from "../../src/client/index.ts";
import { SchemaRegistry } from "../../src/client/schema/index.ts";
import { OttlaError } from "../../src/core/model/errors.ts";
import { applyAtStart, compare } from "../../src/resources/apply.ts";
import type { Consent } from "../../src/resources/core/model.ts";
import { asYaml, exportResources } from "../../src/resources/export.ts";
import { FILE_LIMITS } from "../../src/resources/files/budget.ts";
import { parseResources } from "../../src/resources/files/resources.ts";
import { Target } from "../../src/resources/target.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { RawKafkaClient } from "../../tools/support/raw-kafka-client.ts";
import { ottla, spawnCommand } from "../support/cli.ts";

const ALL: readonly Consent[] = ["delete", "shorten", "more-partitions"];
const LISTS = ["topics", "groups", "users", "acls", "quotas", "limits", "subjects"] as const;
const directory = mkdtempSync(join(tmpdir(), "ottla-apply-"));
const passwordFile = join(directory, "password");
let cluster: Cluster;
let root: Target;
let team: Target;

beforeAll(async () => {
  writeFileSync(passwordFile, "a-test-password\r\n");
  const rules = ["topic", "group", "subject"].map((resourceType) => ({
    resourceType,
    operation: "all",
    resourceName: "shop.",
    patternType: "prefixed",
  }));
  const file = {
    topics: [{ name: "salaries" }, { name: "twice", configs: { "retention.ms": "2d" } }],
    groups: [{ name: "payroll", configs: { "share.retry.backoff.ms": 1 } }],
    users: [{ name: "shop", passwordFile: "password" }],
    acls: [{ principal: "User:shop", rules }],
  };
  writeFileSync(join(directory, "start.json"), JSON.stringify(file));
  cluster = await startCluster({
    brokers: 1,
    secure: true,
    topics: [{ name: "twice", partitions: 2 }],
    apply: directory,
    properties: { "log.retention.hours": 24 },
  });
  const connect = (auth: { username: string; password: string }) =>
    new Target(
      { ...cluster.clientOptions, auth },
      new SchemaRegistry({ url: cluster.httpUrl, tls: cluster.security.tls, auth }),
    );
  root = connect(cluster.security.auth);
  team = connect({ username: "shop", password: "a-test-password" });
});

afterAll(async () => {
  for (const each of [root, team, cluster]) await each?.[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true });
});

const plan = (target: Target, file: string | object) =>
  compare(
    target,
    parseResources([{ name: "f", text: typeof file === "string" ? file : JSON.stringify(file) }]),
  );

async function apply(
  target: Target,
  file: string | object,
  allowed: readonly Consent[] = [],
): Promise<string[]> {
  const found = await plan(target, file);
  expect(found.conflicts).toEqual([]);
  await found.apply(found.steps, allowed);
  return found.steps.map(({ text }) => text);
}

it("creates a test cluster's topics before it applies its files", async () => {
  expect((await exportResources(root, ["topics"], "twice")).content).toMatchObject({
    topics: [{ partitions: 2, configs: { "retention.ms": "2d" } }],
  });
});

it("lets a team check, apply and export its file with the command", async () => {
  const environment = {
    OTTLA_BOOTSTRAP_SERVERS: cluster.bootstrapServers.join(),
    OTTLA_REGISTRY_URL: cluster.httpUrl,
    OTTLA_CA_FILE: cluster.security.caFile,
    OTTLA_USERNAME: "shop",
    OTTLA_PASSWORD_FILE: passwordFile,
  };
  const input = `topics: [{ name: shop.a, configs: { retention.ms: 3d } }]
groups: [{ name: shop.q, configs: { share.delivery.count.limit: 7 } }]
subjects: [{ name: shop.a-value, schema: '"int"', compatibility: full }]`;
  const run = (...words: string[]) => ottla(words, { environment, input });
  const checked = await run("apply", "-", "--check");
  expect(checked.code, checked.stderr).toBe(6);
  expect(await run("apply", "-")).toEqual({
    code: 0,
    stdout: checked.stdout,
    stderr: "Made 4 changes.\n",
  });
  const { stderr, stdout } = await run("export");
  expect(stdout).toMatch(/retention.ms: 3d.*shop\.q.*FULL/s);
  expect(stdout).not.toMatch(/salaries|payroll/);
  expect(stderr).toContain("not exported: acls");
  expect(stderr).toContain("not exported: limits");
  expect(await apply(team, stdout)).toEqual([]);

  const withoutReader = async (file: string, ...flags: string[]) => {
    const child = spawnCommand(["apply", "-", ...flags], { environment });
    child.stdout?.destroy();
    child.stdin?.end(file);
    return (await once(child, "exit"))[0];
  };
  const newer = input.replace("int", "long").replace("full", "none").replace("3d", "4d");
  expect(await withoutReader(newer)).toBe(0);
  expect(await apply(team, newer)).toEqual([]);
  expect(await withoutReader(newer.replace("long", "int"), "--check")).toBe(6);
});

it.each([
  "topics: [{ name: salaries, absent: true }]",
  "groups: [{ name: payroll }]",
  "users: [{ name: shop, absent: true }]",
  "acls: [{ principal: User:shop, rules: [] }]",
  "quotas: [{ user: shop }]",
  "limits: [{ prefix: sal }]",
  "subjects: [{ name: salaries-value, absent: true }]",
])("does not take what is hidden as absent: %s", async (file) => {
  await expect(plan(team, file)).rejects.toThrow(/^f:1: /);
});

it("asks before the broker's default shortens a topic", async () => {
  const bare = "topics: [{ name: shop.b }]";
  await apply(team, "topics: [{ name: shop.b, configs: { retention.ms: 1h } }]");
  expect(await apply(team, bare)).toEqual(["change topic shop.b: retention.ms 1h -> default (1d)"]);
  await apply(team, "topics: [{ name: shop.b, configs: { retention.ms: 2d } }]");
  await expect(apply(team, bare)).rejects.toThrow("--allow-shorten");
});

it.each([
  ["topics: [{ name: salaries, absent: true }]", /f:2: .*--allow-delete/],
  ["topics: [{ name: salaries, partitions: 2 }]", /f:2: .*--allow-more-partitions/],
  ["topics:\n- name: x\n- { name: y, replicationFactor: 5 }\n- name: z", /f:4: topic y/],
  ["groups: [{ name: g, configs: { share.session.timeout.ms: 1 } }]", /f:2: group g/],
  ["users: [{ name: u, passwordFile: none }]", /f:2: user u: passwordFile cannot be read/],
  ["subjects: [{ name: s, schema: '{' }]", /f:2: subject s: the schema is not valid/],
  [
    "limits: [{ prefix: sal, deletionProtection: true }]\ntopics: [{ name: salaries, absent: true }]",
    /f:3: .*protects/,
  ],
])("changes nothing if a later step would fail: %j", async (file, message) => {
  await expect(
    apply(root, `quotas: [{ user: early, producer_byte_rate: 1MB }]\n${file}`),
  ).rejects.toThrow(message);
  expect(await root.admin.describeClientQuotas({ user: "early" })).toEqual([]);
});

it("gives no consent at the start of a cluster", async () => {
  const text = "topics: [{ name: salaries, absent: true }, { name: twice, partitions: 3 }]";
  const wanted = parseResources([{ name: "f", text }]);
  await expect(applyAtStart(wanted, cluster.clientOptions, cluster.httpUrl)).rejects.toThrow(
    /--allow-delete.*--allow-shorten.*--allow-more-partitions/s,
  );
});

it("neither changes nor exports a mirror until it is promoted", async () => {
  const { find } = ClusterClient.prototype;
  const mirrors = [
    { name: "salaries", state: "paused" },
    { name: "twice", state: "promoted" },
  ];
  using _ = vi.spyOn(ClusterClient.prototype, "find").mockImplementation(function (
    this: ClusterClient,
    ...call
  ) {
    return call[0] === "DescribeMirrors"
      ? Promise.resolve({ mirrors } as never)
      : find.apply(this, call);
  });
  const { steps } = await plan(root, {
    topics: mirrors.map(({ name }) => ({ name, absent: true })),
  });
  expect(steps.map(({ entry }) => entry.id)).toEqual(["topic twice"]);
  expect((await exportResources(root, ["topics"], "salaries")).content).toEqual({});
});

it("raises a limit and uses it in one run", async () => {
  await apply(root, "limits: [{ prefix: big, maxPartitions: 1 }]");
  expect(
    await apply(
      root,
      "limits: [{ prefix: big, maxPartitions: 2 }]\ntopics: [{ name: big, partitions: 2 }]",
    ),
  ).toHaveLength(2);
});

it("copies topics that are older than their limit, wherever the run is interrupted", async () => {
  await apply(root, "topics: [{ name: aged.a, partitions: 2 }]");
  await apply(
    root,
    "limits: [{ prefix: aged., maxPartitions: 1, minReplicationFactor: 2, maxRetentionMs: 1h, deletionProtection: true }]",
  );
  const exported = asYaml(await exportResources(root, ["topics", "limits"], "aged."));
  for (const done of [0, 1, 2]) {
    const file = exported.replaceAll("aged.", `copy${done}.`);
    const first = await plan(root, file);
    await first.apply(first.steps.slice(0, done), []);
    expect((await plan(root, file)).warnings.join("\n")).toMatch(
      /^f:2: topic .*least 2, not 1.*\nf:2: topic .*not 1d.*\nf:7: limit .*in total, not 2.*$/,
    );
    await apply(root, file);
    expect(await plan(root, file)).toMatchObject({ steps: [], conflicts: [], warnings: [] });
  }
});

it.each([
  ["maxRetentionMs: 1h", "maxRetentionMs: 2h", "at most 2h"],
  ["maxRetentionMs: 2h", "maxRetentionMs: 1h, deletionProtection: true", "at most 2h"],
  ["minReplicationFactor: 3", "minReplicationFactor: 2", "at least 2"],
])("refuses a topic that breaks both %s and %s", async (before, after, message) => {
  await apply(root, `limits: [{ prefix: both, ${before} }]`);
  await expect(
    apply(root, `limits: [{ prefix: both, ${after} }]\ntopics: [{ name: both }]`),
  ).rejects.toThrow(new RegExp(`^f:2: topic both: .*${message}`));
});

it("deletes nothing if another of a team's topics breaks a limit", async () => {
  await apply(
    root,
    "limits: [{ prefix: shop.new, maxRetentionMs: 1h }]\ntopics: [{ name: shop.old }]",
  );
  const file = "topics: [{ name: shop.old, absent: true }, { name: shop.new }]";
  await expect(apply(team, file, ALL)).rejects.toThrow("f:1: topic shop.new: the limit");
  expect(await team.admin.describeTopics(["shop.old"])).toHaveLength(1);
});

it("registers references first, checks their users, and deletes them last", async () => {
  const file = (type: string) => ({
    subjects: [
      {
        name: "shop.list",
        schema: '{"type":"array","items":"M"}',
        references: [{ name: "M", subject: "shop.m" }],
      },
      {
        name: "shop.m",
        compatibility: "NONE",
        schema: JSON.stringify({ type: "record", name: "M", fields: [{ name: "a", type }] }),
      },
    ],
  });
  await apply(team, file("int"));
  expect(await apply(team, file("long"))).toHaveLength(2);
  await expect(apply(team, file("string"))).rejects.toThrow(
    "f:1: subject shop.list: the schema is not compatible",
  );
  expect(await apply(team, asYaml(await exportResources(team, ["subjects"])))).toEqual([]);
  await expect(apply(team, "subjects: [{ name: shop.m, absent: true }]", ALL)).rejects.toThrow(
    "subject shop.list references it",
  );
  await apply(
    team,
    { subjects: ["shop.m", "shop.list"].map((name) => ({ name, absent: true })) },
    ALL,
  );
  expect(await team.registry.subjects({ prefix: "shop.m" })).toEqual([]);
});

it("finishes an interrupted run, and then neither the file nor an export changes anything", async () => {
  const of = fc.constantFrom;
  const some = (fields: Record<string, fc.Arbitrary<unknown>>) =>
    fc.record(fields, { requiredKeys: [] });
  const entries = (key: string, names: string[], fields: fc.Arbitrary<object>) =>
    fc.tuple(...names.map((name) => fields.map((rest) => ({ [key]: name, ...rest }))));
  const absent = of(false, false, true);
  const rule = fc.record({
    operation: of<unknown>("read", ["read", "write"]),
    resourceType: of("topic", "subject"),
    resourceName: of("*", "1.0", "null"),
    patternType: of("literal", "prefixed"),
    permission: of("allow", "deny"),
  });
  const configs = some({
    "retention.ms": of("-1", "36h", "9223372036854775807"),
    "cleanup.policy": of("", "delete, compact"),
    "min.cleanable.dirty.ratio": of(".10", "1e-7"),
  });
  const files = fc.record({
    topics: entries("name", ["007", "true"], some({ configs, absent })),
    groups: entries(
      "name",
      ["a: b"],
      some({
        configs: some({
          "share.retry.backoff.ms": of("0", "2s"),
          "errors.deadletterqueue.topic.name": of("", "1.10"),
        }),
      }),
    ),
    users: entries("name", ["Zoë"], fc.record({ passwordFile: of(passwordFile), absent })),
    acls: entries(
      "principal",
      ["User:Zoë", "Group:/a b"],
      fc.record({ rules: fc.array(rule, { maxLength: 3 }) }),
    ),
    quotas: entries(
      "clientId",
      ["<default>", "1"],
      some({ producer_byte_rate: of("1GB", "999999999"), request_percentage: of(0.5, 20) }),
    ),
    limits: entries(
      "prefix",
      ["p."],
      some({ maxPartitions: of(0, 5), maxRetentionMs: of("1w"), deletionProtection: fc.boolean() }),
    ),
    subjects: entries(
      "name",
      ["p/1"],
      fc.record({
        schema: of('{"type": "string"}', '"bytes"'),
        compatibility: of(undefined, "NONE", "FULL"),
        absent,
      }),
    ),
  });
  const property = fc.asyncProperty(files, fc.nat(), async (file, cut) => {
    const first = await plan(root, file);
    const done = cut % (first.steps.length + 1);
    await first.apply(first.steps.slice(0, done), ALL);
    expect(await apply(root, file, ALL)).toEqual(first.steps.slice(done).map(({ text }) => text));
    expect(await apply(root, file)).toEqual([]);
    const exported = await exportResources(root, LISTS);
    expect(await apply(root, cut % 2 ? asYaml(exported) : exported.content)).toEqual([]);
  });
  // Each run starts from the cluster that the last one left, so a failure cannot be shrunk.
  await fc.assert(property, { numRuns: 8, endOnFailure: true });
});

it("withdraws what the chart applied, and reports what it did not", async () => {
  let stored: object | undefined;
  const store = async (_: string, object: object) => {
    stored = object;
  };
  const api = { get: async () => stored, create: store, patch: store } as KubernetesApi;
  const upgrade = async (values: Partial<Values>): Promise<string> => {
    const lines: string[] = [];
    await applyValues(api, root, { users: [], topics: [], record: "r", ...values }, (line) =>
      lines.push(line),
    );
    return lines.join("\n");
  };
  const principal = "User:billing";
  const acl = (resourceName: string) =>
    ({ operation: "read", resourceType: "topic", resourceName }) as const;
  const reading = (...names: string[]) => ({
    users: [{ name: "billing", passwordFile, acls: names.map(acl) }],
  });
  const readable = async () =>
    (await root.admin.describeAcls({ principal })).map(({ resourceName }) => resourceName);

  await using operator = new Admin(cluster.clientOptions);
  await operator.createAcls([
    { ...acl("by-hand"), principal },
    { ...acl("blocked"), principal, permission: "deny" },
  ]);
  expect(await upgrade(reading("*"))).toMatch(/by-hand" is not in the values.*User:shop/s);
  await upgrade(reading("orders"));
  expect(await readable()).toEqual(["blocked", "by-hand", "orders"]);
  expect(await upgrade({})).toContain("user billing is no longer in the values");
  expect(await readable()).toEqual(["blocked", "by-hand"]);
  await upgrade({ ...reading(), prune: true });
  expect(await readable()).toEqual([]);

  const configs = { "retention.ms": -1 };
  await upgrade({
    topics: [{ name: "chart", partitions: 2, configs: { ...configs, "segment.ms": 1e9 } }],
  });
  const differing = { name: "chart", partitions: 1, replicationFactor: 3, configs };
  expect(await upgrade({ topics: [differing] })).toMatch(
    /cannot be removed.*\nchange topic chart: segment.ms/s,
  );
  const topics = [{ name: "chart" }];
  expect(await upgrade({ topics })).toMatch(/^warning: did not change .*allowShorten=true$/);
  expect(await upgrade({ topics, allowShorten: true })).toBe(
    "change topic chart: retention.ms -1 -> default (1d)",
  );

  const compacted = (partitions: number, more = {}) => ({
    topics: [{ name: "states", partitions, configs: { "cleanup.policy": "compact", ...more } }],
  });
  await upgrade(compacted(1));
  expect(await upgrade(compacted(2))).toBe("change topic states: partitions 1 -> 2");
  await using producer = new Producer(cluster.clientOptions);
  await producer.send({ topic: "states", key: "k", value: "v" });
  expect(await upgrade(compacted(3, { "max.compaction.lag.ms": 1e9 }))).toMatch(
    /^(warning: did not change topic states.*allowShorten=true\n?){2}$/,
  );
  expect(await upgrade({ ...compacted(3), allowShorten: true })).toContain("partitions 2 -> 3");
});

it("keeps a Deny that was added by hand, and names the rights that the files lack", async () => {
  const environment = {
    OTTLA_BOOTSTRAP_SERVERS: cluster.bootstrapServers.join(),
    OTTLA_CA_FILE: cluster.security.caFile,
    OTTLA_USERNAME: cluster.security.auth.username,
    OTTLA_PASSWORD_FILE: join(directory, "root.password"),
  };
  writeFileSync(environment.OTTLA_PASSWORD_FILE, cluster.security.auth.password);
  const principal = "User:leaked";
  const deny = (resourceName: string) =>
    ({ operation: "all", resourceType: "group", resourceName, permission: "deny" }) as const;
  const file = (...names: string[]) => ({ acls: [{ principal, rules: names.map(deny) }] });
  const run = (content: object, ...flags: string[]) =>
    ottla(["apply", "-", ...flags], { environment, input: JSON.stringify(content) });
  const denied = async () =>
    (await root.admin.describeAcls({ principal })).map(({ resourceName }) => resourceName);
  await using operator = new Admin(cluster.clientOptions);

  await apply(root, file("a", "b"));
  await operator.createAcls([{ ...deny("x"), principal }]);
  const kafka = new kafkajs.Kafka({
    brokers: [...cluster.kafkaBootstrapServers],
    ssl: { ca: readFileSync(cluster.security.caFile) },
    sasl: { mechanism: "scram-sha-256", ...cluster.security.auth },
    logLevel: kafkajs.logLevel.NOTHING,
  }).admin();
  await kafka.connect();
  const acl = {
    principal,
    host: "*",
    resourceName: "y",
    resourceType: kafkajs.AclResourceTypes.GROUP,
    resourcePatternType: kafkajs.ResourcePatternTypes.LITERAL,
    operation: kafkajs.AclOperationTypes.ALL,
    permissionType: kafkajs.AclPermissionTypes.DENY,
  };
  await kafka.createAcls({ acl: [acl] }).finally(() => kafka.disconnect());
  expect(await run(file("a"))).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/group x" was added by hand, and is kept/),
  });
  const wanted = parseResources([{ name: "f", text: JSON.stringify(file("a")) }]);
  const atStart = await applyAtStart(wanted, cluster.clientOptions, cluster.httpUrl);
  expect(atStart.warnings).toHaveLength(2);
  expect(await denied()).toEqual(["a", "x", "y"]);

  const everyone = { ...deny("a"), principal: "User:*", permission: "allow" } as const;
  await operator.createAcls([everyone]);
  const checked = await run(file("a", "x"), "--check", "--output", "json");
  expect(checked.code).toBe(6);
  expect(
    checked.stdout
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line)),
  ).toEqual([
    { action: "conflict", text: expect.stringContaining('group y" was added by hand') },
    { action: "conflict", text: expect.stringContaining("allow User:* from * to all group a") },
  ]);
  await operator.deleteAcls([everyone]);
  expect(await apply(root, file("a"))).toEqual([]);

  // The files take over a Deny that they list, in a run that changes nothing else.
  expect((await run(file("a", "x"))).stderr).toContain("No changes");
  await apply(root, file());
  expect(await denied()).toEqual(["y"]);
  await run(file(), "--allow-remove-deny");
  expect(await denied()).toEqual([]);
});

it("refuses standard input beyond the size limit", async () => {
  const { code, stderr } = await ottla(["apply", "-"], {
    input: "#".repeat(FILE_LIMITS.bytes + 1),
  });
  expect(stderr).toContain("stdin has more than 67108864 bytes");
  expect(code).not.toBe(0);
});

it("tests a team's totals and deletions against its limits", async () => {
  await apply(
    root,
    "limits: [{ prefix: shop.s, maxPartitions: 2, maxRetentionMs: 1d }, { prefix: shop.s2, deletionProtection: true }]",
  );
  await apply(team, "topics: [{ name: shop.s1, partitions: 2 }]");
  const swap = (fields: string) =>
    apply(team, `topics: [{ name: shop.s1, absent: true }, { name: shop.s2, ${fields} }]`, ALL);
  await expect(swap("partitions: 3")).rejects.toThrow("in total, not 3");
  await expect(swap("partitions: 2, configs: { retention.ms: 2d }")).rejects.toThrow("not 2d");
  expect(await swap("partitions: 2")).toHaveLength(2);
  await expect(apply(team, "topics: [{ name: shop.s2, absent: true }]", ALL)).rejects.toThrow(
    /^f:1: topic shop.s2: .*protects/,
  );
});

it("finds a missing right to delete a topic or to change a subject beforehand", async () => {
  await apply(team, "topics: [{ name: shop.kept }]");
  const deny = { principal: "User:shop", permission: "deny", resourceName: "shop.kept" } as const;
  await root.admin.createAcls([
    { ...deny, operation: "delete", resourceType: "topic" },
    { ...deny, operation: "write", resourceType: "subject" },
  ]);
  const found = await plan(
    team,
    `topics: [{ name: shop.kept, absent: true }]\nsubjects: [{ name: shop.kept, schema: '"int"' }]`,
  );
  expect((await found.refusals(found.steps)).map(({ code }) => code)).toEqual([
    "SUBJECT_AUTHORIZATION_FAILED",
    "TOPIC_AUTHORIZATION_FAILED",
  ]);
});

it("fails if another client creates a topic differently during the run", async () => {
  const found = await plan(
    root,
    "quotas: [{ user: r, producer_byte_rate: 1MB }]\ntopics: [{ name: race, partitions: 2 }]",
  );
  const intrude = () => root.admin.createTopics([{ name: "race", partitions: 1 }]);
  await expect(found.apply(found.steps, [], intrude)).rejects.toThrow(
    /another client.*partitions 1 -> 2/,
  );
});

it("goes on when a quota lets only a part of a request through", async () => {
  const create = root.admin.createTopics.bind(root.admin);
  using _ = vi.spyOn(root.admin, "createTopics").mockImplementation(async (topics, options) => {
    if (options?.validateOnly || topics.length === 1) return await create(topics, options);
    await create(topics.slice(0, 1), options);
    throw new OttlaError("THROTTLING_QUOTA_EXCEEDED", "above the quota");
  });
  const file =
    "topics: [{ name: rate1, configs: { remote.storage.enable: true } }, { name: rate2 }]";
  await apply(root, file);
  expect(await apply(root, file)).toEqual([]);
});

it("reports a topic that asks for tiering and does not get it", async () => {
  const file = "topics: [{ name: untiered, configs: { remote.storage.enable: true } }]";
  await apply(root, file);
  expect((await plan(root, file)).warnings).toEqual([expect.stringContaining("it is not tiered")]);
  expect(await apply(root, file)).toEqual([]);
  expect(await apply(root, asYaml(await exportResources(root, ["topics"])))).toEqual([]);
});

it("never binds an exported reference to another schema", async () => {
  const money = (name: string, type: string) => ({
    name,
    schema: JSON.stringify({ type: "record", name: "M", fields: [{ name: "a", type }] }),
  });
  const list = {
    name: "from.list",
    schema: '{"type":"array","items":"M"}',
    references: [{ name: "M", subject: "from.m" }],
  };
  await apply(root, { subjects: [money("from.m", "int"), list] });
  await apply(root, { subjects: [money("from.m", "long")] });
  const exported = asYaml(await exportResources(root, ["subjects"], "from."));
  expect(await apply(root, exported)).toEqual([]);
  const elsewhere = exported.replaceAll("from.", "to.");
  await expect(plan(root, elsewhere)).rejects.toThrow("version 1 of to.m, which does not exist");
  await apply(root, { subjects: [money("to.m", "long")] });
  await expect(plan(root, elsewhere)).rejects.toThrow("not the schema that was exported");
});

it("exports a level without a schema, and names what files cannot hold", async () => {
  await root.registry.setCompatibility("FULL");
  await root.registry.setCompatibility("NONE", "<level");
  await root.registry.request("PUT", "/config/%3Calias", { alias: "other" });
  const { content, omissions } = await exportResources(root, ["quotas", "subjects"], "<");
  expect(content).toEqual({ subjects: [{ name: "<level", compatibility: "NONE" }] });
  expect(omissions.join()).toMatch(/"FULL" of the registry.*alias "other"/);
});

it("does not export a quota for the name <default>, which only Kafka's request stores", async () => {
  await using plain = await startCluster({ brokers: 1 });
  await using target = new Target(plain.clientOptions);
  const kafka = new RawKafkaClient(plain.portsOf(1).kafkaPort, "127.0.0.1");
  const entity = [{ entityType: "client-id", entityName: "<default>" }];
  const ops = [{ key: "producer_byte_rate", value: 1, remove: false }];
  await kafka
    .ask("AlterClientQuotas", 1, { entries: [{ entity, ops }], validateOnly: false })
    .finally(() => kafka.close());
  const { content, omissions } = await exportResources(target, ["quotas"], "<");
  expect(content).toEqual({});
  expect(omissions.join()).toContain("default quota");
});

it("lets a team start the tiering that it asked for before the cluster had a store", async () => {
  const options = { brokers: 1, secure: true, directory: join(directory, "tiering") };
  const topics = [{ name: "shop.t", configs: { "remote.storage.enable": "true" } }];
  await (await startCluster({ ...options, topics, apply: directory })).stop();
  await using withStore = await startCluster({ ...options, objectStore: true });
  const auth = { username: "shop", password: "a-test-password" };
  await using member = new Target({ ...withStore.clientOptions, auth });
  const exported = await exportResources(member, ["topics"]);
  expect(await apply(member, exported.content)).toEqual([]);
  expect(await apply(member, { topics })).toEqual([
    "change topic shop.t: remote.storage.enable default (false) -> true",
  ]);
  expect(exported.omissions).toEqual([expect.stringContaining("not tiered")]);
  expect(await plan(member, { topics })).toMatchObject({ steps: [], warnings: [] });
  expect((await exportResources(member, ["topics"])).content).toMatchObject({
    topics: [{ configs: { "remote.storage.enable": true } }],
  });
});

it("warns of a group's ACLs if the brokers read no groups", async () => {
  const acls = [{ principal: "Group:a", rules: [{ operation: "all", resourceType: "cluster" }] }];
  expect((await plan(root, { acls })).warnings).toEqual([
    expect.stringContaining("applies no ACLs of groups"),
  ]);
});

it("tells a moving replica from one that is out of sync", async () => {
  const topics = [{ name: "lagging", replicationFactor: 2 }];
  await using two = await startCluster({ brokers: 2, voters: 1, topics });
  await using target = new Target(two.clientOptions);
  const { admin } = target;
  await admin.createTopics([{ name: "moving", assignment: [[1]] }]);
  await two.stopBroker(2);
  await admin.alterPartitionReassignments([{ topic: "moving", partition: 0, replicas: [2] }]);
  for (const { partitions } of await admin.describeTopics(["lagging", "moving"]))
    expect(partitions[0]?.replicas).toHaveLength(2);
  const { content } = await exportResources(target, ["topics"]);
  expect(content.topics).toMatchObject([...topics, { name: "moving", replicationFactor: 1 }]);
  expect(await apply(target, content)).toEqual([]);
  expect(
    (await plan(target, "topics: [{ name: lagging, replicationFactor: 1 }]")).conflicts,
  ).toHaveLength(1);
});

it("neither checks nor exports with a broker that cannot reach the controller", async () => {
  await using two = await startCluster({ brokers: 2, voters: 1, topics: ["t"] });
  await two.killBroker(1);
  const environment = {
    OTTLA_BOOTSTRAP_SERVERS: two.bootstrapServers.join(),
    OTTLA_REGISTRY_URL: two.httpUrlOf(2),
  };
  for (const [words, input] of [
    ["apply - --check", "topics: [{ name: t }]"],
    ["apply - --check", "subjects: [{ name: s, absent: true }]"],
    ["export --only quotas", ""],
    ["export --only subjects", ""],
  ]) {
    const { code, stderr } = await ottla([...words.split(" "), "--timeout-ms", "3000"], {
      environment,
      input,
    });
    expect(stderr).toContain("broker 2 cannot confirm");
    expect([0, 6]).not.toContain(code);
  }
});

it("keeps a worker's setting at a start, and otherwise asks before it removes it", async () => {
  await root.admin.alterGroupConfigs("mail", { "share.isolation.level": "read_uncommitted" });
  const text = "groups: [{ name: mail }]";
  const wanted = parseResources([{ name: "f", text }]);
  expect(await applyAtStart(wanted, cluster.clientOptions, cluster.httpUrl)).toMatchObject({
    steps: [],
    warnings: [expect.stringMatching(/read_uncommitted .* stays/)],
  });
  await expect(apply(root, text)).rejects.toThrow(
    /workers set share.isolation.level.*--allow-shorten/,
  );
});
