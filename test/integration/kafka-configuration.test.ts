/** A broker process that is started from a configuration written for Kafka. */
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { BROKER_CONFIG_KEYS } from "../../src/core/config/definitions.ts";
import { BrokerProcess } from "../../src/main/broker-process.ts";
import { freePorts } from "../../src/main/local-cluster.ts";

test("a broker with one listener and the largest longs starts, restarts and names the missing gRPC listener", async () => {
  const directory = await mkdtemp(join(tmpdir(), "ottla-kafka-config-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const [port] = await freePorts(1);
  const longs = [...BROKER_CONFIG_KEYS.values()].filter(
    ({ type, effect }) => type === "long" && effect,
  );
  const properties = new Map([
    ...longs.map(({ name }) => [name, "9223372036854775807"] as const),
    ["log.dirs", join(directory, "data")],
    ["listeners", `PLAINTEXT://127.0.0.1:${port}`],
  ]);
  for (let start = 0; start < 2; start++) {
    const broker = BrokerProcess.start({ id: 1, directory, properties });
    onTestFinished(() => broker.kill("SIGKILL"));
    await broker.ready;
    expect(await broker.stop(120_000)).toEqual({ code: 0, signal: null });
  }
  expect(await readFile(join(directory, "broker.log"), "utf8")).toContain("the ottla command");
});
