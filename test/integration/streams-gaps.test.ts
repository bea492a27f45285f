/** Follows "Accept a gap" in docs/streams-state.md, and then starts over. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { Streams, Topology } from "../../src/streams/index.ts";
import { startCluster } from "../../src/testing/index.ts";
import { numbers, SUM } from "../../tools/sim/scenarios/streams/stage.ts";
import { ottla } from "../support/cli.ts";
import { comparable, stepsOf } from "../support/tutorial.ts";
import { textOf } from "../tidy/source-files.ts";

it("the command shows a gap, and accepts it only with --execute", async () => {
  const properties = {
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.num.partitions": "1",
  };
  await using cluster = await startCluster({ brokers: 1, properties });
  await using admin = new Admin(cluster.clientOptions);
  await using producer = new Producer(cluster.clientOptions);
  const stateDir = mkdtempSync(join(tmpdir(), "ottla-gaps-"));
  onTestFinished(() => rmSync(stateDir, { recursive: true }));
  await admin.createTopics(
    ["charges", "copies", "account-streams.kept"].map((name) => ({ name, partitions: 1 })),
  );
  const logger = { debug() {}, info() {}, warn() {}, error() {} };
  const deploy = async (hasStore: boolean, count: number): Promise<void> => {
    const topology = new Topology();
    const charges = topology.stream(numbers("charges"));
    charges.to(numbers("copies"));
    if (hasStore) charges.aggregate("sums", SUM);
    await using app = new Streams(topology, {
      ...cluster.clientOptions,
      applicationId: "account",
      stateDir,
      logger,
    });
    const running = app.run().then(
      () => undefined,
      (error: unknown) => error,
    );
    await expect.poll(() => app.status().state).toMatch(/running|stopped/);
    if (app.status().state === "stopped") throw await running;
    await producer.sendBatch("charges", Array(count).fill({ key: "alice", value: "1" }));
    await expect.poll(() => app.status().records.processed).toBe(count);
  };
  const environment = { OTTLA_BOOTSTRAP_SERVERS: String(cluster.clientOptions.bootstrapServers) };
  const command = async (line: string): Promise<string> => {
    const { stderr, stdout } = await ottla(line.split(" "), { environment });
    return stdout + stderr;
  };
  await deploy(true, 10);
  await deploy(false, 5);
  const step = stepsOf(textOf("docs/streams-state.md")).find(({ source }) =>
    source.includes("--accept-gaps"),
  )!;
  const line = step.source.replace("npx ottla ", "");
  expect(comparable(step, await command(line))).toEqual(comparable(step, step.output!));
  await expect(deploy(true, 1)).rejects.toThrow(`"ottla ${line} --execute"`);
  expect(await command(`${line} --execute`)).toContain("account can continue");
  await deploy(true, 1);
  expect(await command(line)).toContain("no gaps");
  expect(await command("streams recover nobody --accept-gaps")).toContain("does not exist");

  expect(await command("streams reset account --execute")).toMatch(/account-streams.kept +delete/);
  expect((await admin.listTopics()).filter(({ name }) => name.startsWith("account-"))).toEqual([]);
});
