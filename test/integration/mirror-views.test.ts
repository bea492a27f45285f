/** Mirrors as the SDK, the command, the HTTP API and the metrics show them. */

import { once } from "node:events";
import { readFileSync } from "node:fs";
import https from "node:https";
import { text as textOf } from "node:stream/consumers";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { grpcMirrorTarget } from "../../src/cli/mirror/grpc-target.ts";
import { ClusterClient } from "../../src/client/cluster/cluster-client.ts";
import { Admin } from "../../src/client/index.ts";
import { uncopiedKey } from "../../src/core/model/uncopied.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { createSampleMirrors } from "../../tools/support/sample-mirrors.ts";
import { ottla } from "../support/cli.ts";

const MIRRORS = [
  { topic: "behind", stale: true, lag: 1_200, problem: expect.stringContaining("kafka-1") },
  { topic: "copying", stale: false, lag: 5e9, caughtUpAgeMs: null },
  { topic: "current", state: "mirroring", stale: false, problem: null },
  { topic: "halted", state: "stopped", stopReason: "the source's topic was deleted" },
  { topic: "moved", state: "promoted" },
];

let cluster: Cluster;
let admin: Admin;

async function read(path: string, { username, password } = cluster.security.auth) {
  const options = { ca: readFileSync(cluster.security.caFile), auth: `${username}:${password}` };
  const [response] = await once(https.get(cluster.httpUrl + path, options), "response");
  return { status: response.statusCode, text: await textOf(response) };
}

const get = async (path: string, login = cluster.security.auth) =>
  JSON.parse((await read(`/api/v1${path}`, login)).text);

const describeTopics = (names: readonly string[], login = cluster.security.auth) =>
  command(["topic", "describe", ...names], login);

const command = (args: readonly string[], login = cluster.security.auth) =>
  ottla([...args, "-b", cluster.bootstrapServers.join()], {
    environment: {
      OTTLA_CA_FILE: cluster.security.caFile,
      OTTLA_USERNAME: login.username,
      OTTLA_PASSWORD: login.password,
    },
  });

beforeAll(async () => {
  cluster = await startCluster({ brokers: 1, secure: true });
  admin = new Admin(cluster.clientOptions);
  await createSampleMirrors(cluster.clientOptions);
  await admin.createTopics([{ name: "plain", partitions: 1 }]);
});
afterAll(async () => {
  await admin.close();
  await cluster.stop();
});

it("lists the same mirrors in the SDK and over HTTP", async () => {
  expect(await admin.describeMirrors()).toMatchObject(MIRRORS);
  expect(await get("/mirrors?offset=1")).toMatchObject({ mirrors: MIRRORS.slice(1), total: 5 });
  expect((await get("/topics")).topics).toMatchObject([
    ...MIRRORS.map((mirror) => ({ mirror, readOnly: mirror.topic !== "moved" })),
    { name: "plain", mirror: null, readOnly: false },
  ]);
});

it("counts stopped and stale mirrors as problems, and stays ready", async () => {
  expect((await get("/cluster")).problems).toMatchObject([
    { kind: "mirror-stopped", topics: ["halted"] },
    { kind: "mirror-stale", topics: ["behind"] },
    {
      kind: "mirror-incomplete",
      sentence: expect.stringMatching(/source: topic refused \(for 1 h( \d min)?\)\./),
    },
  ]);
  expect((await read("/health/caught-up")).status).toBe(200);
});

it("exports no age during a first copy, and nothing after a promotion", async () => {
  const { text } = await read("/metrics");
  expect(text).toContain('ottla_mirror_stale{topic="behind"} 1');
  expect(text).toContain('ottla_mirror_stopped{topic="halted"} 1');
  expect(text).toMatch(/caught_up_age_seconds\{topic="behind"\} 7\d{3}\b/);
  expect(text).not.toMatch(/caught_up_age_seconds\{topic="copying"|ottla_mirror.*"moved"/);
});

it("says in `topic describe` that a topic is a mirror", async () => {
  const { stdout } = await describeTopics(["behind", "halted", "moved", "plain"]);
  expect(stdout.replace(/ {2}SourceCluster: \S+/g, "").match(/^Mirror.*/gm)).toEqual([
    "Mirror: stale (read-only)  Lag: 1200  CaughtUp: 2 h ago  Problem: cannot connect to the source at kafka-1:9092",
    "Mirror: stopped (read-only)  Lag: 0  CaughtUp: not yet  Problem: the source's topic was deleted",
    "Mirror: promoted (writable)",
  ]);
});

it("shows a topic without its mirror to a user who may not describe the cluster", async () => {
  const login = { username: "alice", password: "hunter2" };
  await admin.createUser(login.username, login.password);
  await admin.createAcls([
    { principal: "User:alice", operation: "all", resourceType: "topic", resourceName: "behind" },
  ]);
  await expect
    .poll(() => get("/topics/behind", login), { timeout: 60_000 })
    .toMatchObject({ readOnly: true, mirror: null });
  expect((await get("/cluster", login)).problems).toEqual([]);
  const { code, stderr, stdout } = await describeTopics(["behind"], login);
  expect([code, stderr, stdout.match(/^(Topic|Mirror):/gm)]).toEqual([0, "", ["Topic:"]]);

  const client = new ClusterClient({ ...cluster.clientOptions, auth: login });
  onTestFinished(() => client.close());
  const ask = (statesOnly: boolean) =>
    client.find("DescribeMirrors", { statesOnly }, { timeoutMs: 60_000, hedge: false });
  await expect(ask(false)).rejects.toMatchObject({ code: "CLUSTER_AUTHORIZATION_FAILED" });
  expect(await ask(true)).toMatchObject({
    mirrors: [{ name: "behind", state: "mirroring", source: null, problem: null }],
    uncopied: [],
  });
});

it("names a group in every view, even if a stale topic has its name", async () => {
  const client = new ClusterClient(cluster.clientOptions);
  const target = grpcMirrorTarget(client, 60_000);
  const [sample] = (await target.ask("describe-mirrors", {})).uncopied!;
  const entry = { ...sample, kind: "group", name: "behind" };
  await target.ask("report-mirrors", { reports: [], uncopied: { entries: [entry], cleared: [] } });
  onTestFinished(async () => {
    const uncopied = { entries: [], cleared: [uncopiedKey(entry)] };
    await target.ask("report-mirrors", { reports: [], uncopied });
    client.close();
  });
  await expect
    .poll(async () => (await read("/metrics")).text, { timeout: 60_000 })
    .toMatch(/uncopied_age_seconds\{group="behind",kind="group",source="[^"]+"(,topic="")?\}/);
  expect((await command(["cluster", "describe"])).stdout).toContain("group behind (for");
  await admin.alterGroupOffsets("tried", [{ topic: "behind", partition: 0, offset: 0 }]);
  const status = await command(["mirror", "status"]);
  const rehearsal = await command(["mirror", "failover", "--topics", ".*", "--dry-run"]);
  for (const { stderr } of [status, rehearsal])
    expect(stderr).toContain("group behind: not copied");
  expect(rehearsal.stderr).toContain("group tried continues from offsets that were committed on");
});

it("names all that is not copied in every view", async () => {
  const uncopied = ["behind", "refused", "halted"].map((name) => ({ kind: "topic", name }));
  expect(await admin.describeUncopied()).toMatchObject(uncopied);
  expect(await get("/mirrors/uncopied")).toMatchObject({ uncopied });
  expect((await read("/metrics")).text).toMatch(/uncopied_age_seconds.*"refused"\} 3\d{3}\b/);
  for (const name of ["status", "failover"]) {
    const { stderr } = await command(["mirror", name, "--topics", ".*"]);
    expect(stderr.match(/\w+(?=: not copied for \d)/g)).toEqual(uncopied.map((one) => one.name));
    expect(stderr.includes("group tried continues from offsets that were committed on")).toBe(
      name === "failover",
    );
  }
});
