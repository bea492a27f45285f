/** The origins of ACLs, and `verify` and `failover` without a copier. Each copy is made as by a new process. */

import { expect, onTestFinished, test } from "vitest";
import { aclCompanion, keepAclsOfGroups } from "../../src/cli/mirror/acls.ts";
import { withClusters } from "../../src/cli/mirror/connect.ts";
import type { MirrorOptions } from "../../src/cli/mirror/options.ts";
import { Admin, Producer } from "../../src/client/index.ts";
import { compareText } from "../../src/core/base/text.ts";
import { OttlaError } from "../../src/core/model/errors.ts";
import { Copier } from "../../src/mirror/copier.ts";
import { DEFAULT_COPY_OPTIONS } from "../../src/mirror/core/options.ts";
import { followsCutsByDefault } from "../../src/mirror/cuts/companions.ts";
import { CutCopier } from "../../src/mirror/cuts/cut-copier.ts";
import { demote, failover } from "../../src/mirror/failover.ts";
import { runMirror } from "../../src/mirror/run.ts";
import { startCluster } from "../../src/testing/index.ts";
import { ottla } from "../support/cli.ts";

const ALL = { ...DEFAULT_COPY_OPTIONS, matches: () => true, hasSchemas: false };
const properties = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:ANONYMOUS",
};

type Site = Awaited<ReturnType<typeof start>>;

async function start(...topics: string[]) {
  const cluster = await startCluster({ brokers: 1, topics, properties });
  const admin = new Admin(cluster.clientOptions);
  onTestFinished(() => admin.close().then(() => cluster.stop()));
  return { admin, grpc: cluster.bootstrapServers, kafka: cluster.kafkaBootstrapServers };
}

const between = (from: Site, to: Site) =>
  ({ source: from.kafka, bootstrapServer: to.grpc, timeoutMs: 60_000 }) as unknown as MirrorOptions;
const grant = ({ admin }: Site, user: string) =>
  admin.createAcls([
    { principal: `User:${user}`, operation: "read", resourceType: "topic", resourceName: "orders" },
    { principal: `User:${user}`, operation: "read", resourceType: "group", resourceName: user },
  ]);
const revoke = ({ admin }: Site, user: string) => admin.deleteAcls([{ principal: `User:${user}` }]);

/** Returns the users that have ACLs on the target afterwards. */
const copy = (from: Site, to: Site) =>
  withClusters(between(from, to), async (context, cluster) => {
    const copier = new Copier(context, ALL);
    await copier.update();
    await aclCompanion(context, cluster, ALL).finish(copier.topics);
    copier.close();
    const users = (await to.admin.describeAcls()).map(({ principal }) => principal.slice(5));
    return [...new Set(users)].sort(compareText).join();
  });

test("a revocation reaches the standby, also after a switch, unless the consumer has moved", async () => {
  const [a, b] = [await start("orders"), await start()];
  for (const user of ["ann", "bob", "cy"]) await grant(a, user);
  expect(await copy(a, b)).toBe("ann,bob,cy");
  await revoke(a, "ann");
  expect(await copy(a, b)).toBe("bob,cy");
  await grant(b, "only-standby");
  await withClusters(between(b, a), (context) => demote(context, ALL));
  await withClusters(between(a, b), (context) => failover(context, ALL, 60_000));
  await revoke(b, "bob");
  await grant(a, "own");
  expect(await copy(b, a)).toBe("cy,own");
  await grant(b, "moved");
  await copy(b, a);
  await a.admin.alterGroupOffsets("moved", [{ topic: "orders", partition: 0, offset: 0 }]);
  for (const user of ["cy", "moved"]) await revoke(b, user);
  expect(await copy(b, a)).toBe("moved,own");
});

test("a group that moved by name keeps its ACLs, and a mirror a setting that was set again", async () => {
  const [a, b] = [await start("orders"), await start()];
  const retain = ({ admin }: Site, ms: string) =>
    admin.alterConfigs([
      {
        type: "topic",
        name: "orders",
        changes: [{ key: "retention.ms", operation: "set", value: ms }],
      },
    ]);
  for (const user of ["ann", "bob"]) await grant(a, user);
  await retain(a, "9000000");
  await copy(a, b);
  await retain(b, "9000000");
  await b.admin.alterGroupOffsets("ann", [{ topic: "orders", partition: 0, offset: 0 }]);
  await withClusters(between(a, b), (_, cluster) => keepAclsOfGroups(cluster, () => true));
  await b.admin.deleteGroups(["ann"]);
  for (const user of ["ann", "bob"]) await revoke(a, user);
  await retain(a, "1000000");
  expect(await copy(a, b)).toBe("ann");
  const { mirrors } = await withClusters(between(a, b), ({ target }) =>
    target.ask("describe-mirrors", {}),
  );
  expect(mirrors).toMatchObject([{ overridden: ["retention.ms"] }]);
  await b.admin.alterConfigs([
    { type: "topic", name: "orders", changes: [{ key: "retention.ms", operation: "delete" }] },
  ]);
  const later = await withClusters(between(a, b), ({ target }) =>
    target.ask("describe-mirrors", {}),
  );
  expect(later.mirrors).toMatchObject([{ overridden: [] }]);
});

test("verify fails for a stopped mirror, and names a topic without one", async () => {
  const [a, b] = [await start("orders"), await start()];
  await copy(a, b);
  await a.admin.createTopics([{ name: "later", partitions: 1 }]);
  await withClusters(between(a, b), async ({ target }) => {
    const [{ topicId }] = (await target.ask("describe-mirrors", {})).mirrors;
    await target.ask("report-mirrors", {
      reports: [{ topicId, stop: { cause: "compacted", reason: "too late" } }],
    });
  });
  const { code, stdout } = await ottla([
    "mirror",
    "verify",
    "--topics",
    ".*",
    "--source",
    a.kafka.join(),
    "-b",
    b.grpc.join(),
  ]);
  expect(stdout).toMatch(/orders: not copied for .* stopped: too late\ntopic later: never copied/);
  expect(code).toBe(5);

  await withClusters(between(a, b), (context) => failover(context, ALL, 60_000));
  await a.admin.deleteTopics(["orders"]);
  const tidied = await ottla(`mirror verify --source ${a.kafka} -b ${b.grpc}`.split(" "));
  expect(tidied).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("promoted topics: orders"),
  });
});

test("a failover names the group whose records retention will delete", async () => {
  const [a, b] = [await start("orders"), await start()];
  const place = { topic: "orders", partition: 0 };
  await using producer = new Producer({ bootstrapServers: a.grpc });
  for (const value of "abc") await producer.send({ ...place, value });
  await withClusters(between(a, b), async (context) => {
    const stop = new AbortController();
    const silent = { onWarning() {}, onProgress() {} };
    const running = runMirror(context, { ...ALL, ...silent, companions: [], signal: stop.signal });
    await expect
      .poll(() => b.admin.listOffsets([{ ...place, offset: "end" }]))
      .toMatchObject([{ offset: 3 }]);
    stop.abort();
    await running;
  });
  await b.admin.alterGroupOffsets("slow", [{ ...place, offset: 1 }]);
  const changes = [{ key: "retention.ms", operation: "set", value: 1 }];
  await b.admin.alterConfigs([{ type: "topic", name: "orders", changes }], { confirm: true });
  const words = ["mirror", "failover", "--topics", "orders", "-b", b.grpc.join()];
  expect((await ottla(words)).stderr).toMatch(/2 offsets that group slow.*--confirm/s);
  const { code, stderr } = await ottla([...words, "--confirm"]);
  expect(code).toBe(0);
  expect(stderr).toMatch(/orders: .* 2 offsets that group slow/);
});

test("a copy follows cuts by default, and only one that ran without them may lack their rights", async () => {
  const [a, b] = [await start("orders"), await start()];
  await withClusters(between(a, b), async (context) => {
    const warnings: string[] = [];
    const cuts = new CutCopier(context, ALL, () => true);
    const follows = () =>
      followsCutsByDefault(context, cuts, ALL, (texts) => warnings.push(...texts));
    expect(await follows()).toBe(true);
    cuts.check = () => Promise.reject(new OttlaError("CLUSTER_AUTHORIZATION_FAILED", "no right"));
    await expect(follows()).rejects.toThrow("add --no-consistent");
    await copy(a, b);
    expect(await follows()).toBe(false);
    expect(warnings).toEqual([expect.stringContaining("can tear transactions")]);
  });
});
