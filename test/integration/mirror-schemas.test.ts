/** `ottla mirror` with `--schema-registry` and `--schedules`, between two real clusters. */
import { once } from "node:events";
import { expect, onTestFinished, test } from "vitest";
import { schemaCompanion } from "../../src/cli/mirror/schemas.ts";
import { Producer } from "../../src/client/index.ts";
import { SchemaRegistry } from "../../src/client/schema/index.ts";
import { startCluster } from "../../src/testing/index.ts";
import { ottla, spawnCommand } from "../support/cli.ts";

test("schemas are imported up to the promotion, and verify reads the schedules", async () => {
  const [from, to] = await Promise.all([
    startCluster({ brokers: 1, topics: [{ name: "pay", partitions: 1 }] }),
    startCluster({ brokers: 1 }),
  ]);
  onTestFinished(async () => void (await Promise.all([from.stop(), to.stop()])));
  const [source, target] = [from, to].map(({ httpUrl: url }) => new SchemaRegistry({ url }));
  const register = (registry: SchemaRegistry, type: string) =>
    registry.register(type, { schemaType: "AVRO", schema: `"${type}"` });
  await register(source, "int");
  const producer = new Producer({ bootstrapServers: from.bootstrapServers });
  await producer.send({ topic: "pay", value: "later", delayMs: 3_600_000 });
  await producer.close();
  const clusters = ["-b", `${to.bootstrapServers}`, "--source", `${from.kafkaBootstrapServers}`];
  const copied = [
    ...clusters,
    "--topics",
    "pay",
    "--schedules",
    "--schema-registry",
    from.httpUrl,
    "--registry-url",
    to.httpUrl,
  ];

  const plan = await ottla(["mirror", "run", "--dry-run", "--topics", "absent", ...copied]);
  expect(plan.stdout).toContain(": 2 topics,");
  const copier = spawnCommand(["mirror", "run", ...copied]);
  const closed = once(copier, "close");
  onTestFinished(() => void copier.kill("SIGKILL"));
  await expect.poll(() => target.subjects(), { timeout: 60_000, interval: 200 }).toEqual(["int"]);
  const status = async () => (await ottla(["mirror", "status", ...clusters.slice(0, 2)])).stdout;
  await expect.poll(status, { timeout: 60_000, interval: 500 }).toContain(" CUT ");
  copier.kill("SIGKILL");
  await closed;
  await register(source, "long");
  const promoted = await ottla(["mirror", "promote", "--quiet-ms", "0", ...copied]);
  expect(promoted).toMatchObject({ code: 0, stdout: expect.stringContaining("2 schemas") });
  expect(await register(target, "float")).toBe(3);
  const verified = await ottla(["mirror", "verify", ...clusters]);
  expect(verified).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/__scheduled +3 +1 +equal/),
  });

  await register(source, "string");
  const companion = schemaCompanion({ monotonicMs: () => 0 }, source, target);
  expect(await companion.check([])).toEqual({
    count: 2,
    warnings: ["string version 1 needs id 3, which float version 1 has in the target"],
    obstacles: ["string version 1 needs id 3, which float version 1 has in the target"],
  });
  await expect(companion.finish([])).rejects.toThrow("string version 1 was not imported");
}, 120_000);
