/** Audit lines and audit mode. */
import { mkdtempSync, readFileSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { auditFile } from "../../../../../src/adapters/logging/audit-file.ts";
import { DISTINCT_LINES_COUNT, FOLD_MS } from "../../../../../src/server/access/guard/audit.ts";
import { GuardedBroker } from "./guard-fixture.ts";

test("a denial is logged at once, its repeats as a count, and a change with its values", async () => {
  const broker = await GuardedBroker.start(["t"]);
  for (let turn = 0; turn < 5; turn++) await broker.settle(broker.as("ann").topics(["t"], false));
  const denials = () => broker.auditLines().filter(({ event }) => event === "denial");
  const line = {
    principal: "User:ann",
    host: "10.0.0.7",
    protocol: "kafka",
    outcome: "denied",
    operation: "describe",
    resourceName: "t",
  };
  expect(denials()).toMatchObject([{ ...line, count: 1 }]);
  await broker.sleep(FOLD_MS);
  expect(denials()).toMatchObject([{ count: 1 }, { ...line, count: 4 }]);

  const operations = [{ key: "retention.ms", operation: "set", value: "987654321" }] as const;
  const resources = ["t", "absent"].map((name) => ({
    resource: "topic" as const,
    name,
    operations,
  }));
  await broker.settle(
    broker.as("root").controller("alter-configs", { resources, validateOnly: false }, 5_000),
  );
  expect(broker.auditLines().slice(-2)).toMatchObject([
    {
      event: "change",
      outcome: "succeeded",
      principal: "User:root",
      resources: ["topic t: retention.ms"],
      values: [{ "retention.ms": "987654321" }],
    },
    { outcome: "failed", error: "UNKNOWN_TOPIC_OR_PARTITION" },
  ]);

  const before = denials().length;
  for (let at = 0; at < DISTINCT_LINES_COUNT + 7; at++)
    broker.as("ann").refusal("Fetch", "read", "topic", `t${at}`);
  await broker.sleep(FOLD_MS);
  expect(denials().length - before).toBe(DISTINCT_LINES_COUNT);
  expect(broker.auditLines().at(-1)).toMatchObject({ event: "overflow", count: 7 });
});

test("no line has a secret, even of a refused change", async () => {
  const broker = await GuardedBroker.start([]);
  const operations = Object.entries({
    "ssl.keystore.password": "hunter2",
    "keystore.pasword": "hunter2",
    "listener.name.a.plain.sasl.jaas.config": "hunter2",
    "advertised.listeners": "https://ann:hunter2@host",
    "log.retention.ms": "1 ssl.key.password=hunter2",
  }).map(([key, value]) => ({ key, value, operation: "set" as const }));
  const resources = [{ resource: "broker" as const, name: "1", operations }];
  await broker.settle(
    broker.as("root").controller("alter-configs", { resources, validateOnly: false }, 5_000),
  );
  expect(broker.auditLines().at(-1)).toMatchObject({
    values: [{ "keystore.pasword": "[hidden]" }],
  });
  expect(JSON.stringify(broker.auditLines())).not.toContain("hunter2");
});

test.each([
  ["true", [1, 2]],
  ["false", []],
])("audit.reads.enable=%s folds allowed reads into %j", async (enabled, counts) => {
  const broker = await GuardedBroker.start(["t", "u"], { "audit.reads.enable": enabled });
  await broker.grant("Group:shop", "read topic t");
  const ones = ["t", "u"].map((topic) => ({ topic, partition: 0, offset: 0, maxBytes: 100 }));
  for (let turn = 0; turn < 3; turn++) {
    await broker.settle(
      broker.member("shop").fetchOnce(ones, { maxWaitMs: 0, minBytes: 0, maxBytes: 100 }).done,
    );
  }
  await broker.sleep(FOLD_MS);
  expect(broker.auditLines().filter(({ event }) => event === "read")).toMatchObject(
    counts.map((count) => ({ count, resourceName: "t", subject: "id-7", groups: ["shop"] })),
  );
});

test("audit mode allows everything, and logs each right that is missing", async () => {
  const broker = await GuardedBroker.start(["t"], { "authorizer.mode": "audit" });
  const ann = broker.as("ann");
  expect(await broker.settle(ann.topics(["new"], true))).toMatchObject([{ partitions: [{}] }]);
  expect(ann.image().topicIds.has("t")).toBe(true);
  expect(broker.auditLines().filter(({ event }) => event === "denial")).toMatchObject([
    { outcome: "would-deny", operation: "describe", resourceName: "new" },
    { outcome: "would-deny", operation: "create", resourceName: "new" },
  ]);
});

test("the audit file can be rotated, and a line that it cannot take goes to the broker's log", () => {
  const directory = mkdtempSync(join(tmpdir(), "ottla-audit-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const [path, warn] = [join(directory, "audit.log"), vi.fn()];
  const file = auditFile(path, { warn } as never);
  file.info("audit", { count: 1 });
  renameSync(path, `${path}.1`);
  file.info("audit", { count: 2 });
  expect(JSON.parse(readFileSync(path, "utf8"))).toMatchObject({ count: 2 });
  rmSync(directory, { recursive: true });
  file.info("audit", { count: 3 });
  expect(warn).toHaveBeenCalledWith("audit", expect.objectContaining({ count: 3 }));
  expect(() => auditFile(path, { warn } as never)).toThrow("audit.file is");
});
