/** Audit lines and audit mode. */
import { mkdtempSync, readFileSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { auditFile } from "../../../../../src/adapters/logging/audit-file.ts";
import { DISTINCT_LINES_COUNT, FOLD_MS } from "../../../../../src/server/access/guard/audit.ts";
import { GuardedBroker } from "./guard-fixture.ts";

test("a denial is logged at once, its repeats as a count, and a change without its values", async () => {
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
    },
    { outcome: "failed", error: "UNKNOWN_TOPIC_OR_PARTITION" },
  ]);
  expect(JSON.stringify(broker.auditLines())).not.toContain("987654321");

  const before = denials().length;
  for (let at = 0; at < DISTINCT_LINES_COUNT + 7; at++)
    broker.as("ann").refusal("Fetch", "read", "topic", `t${at}`);
  await broker.sleep(FOLD_MS);
  expect(denials().length - before).toBe(DISTINCT_LINES_COUNT);
  expect(broker.auditLines().at(-1)).toMatchObject({ event: "overflow", count: 7 });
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
