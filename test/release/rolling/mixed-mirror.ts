/** A standby whose copier and cluster are upgraded at different times. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, onTestFinished } from "vitest";
import { buildRelease, loadBuild, REPOSITORY, type Release } from "../builds.ts";
import { newCluster } from "../data/streams.ts";
import { readPartition } from "../read-partition.ts";
import { runCommand } from "./clients.ts";

const PLACE = { topic: "orders", partition: 0 };

export async function expectMirrorContinues(release: Release): Promise<void> {
  const [old, current] = await Promise.all([buildRelease(release), loadBuild(REPOSITORY)]);
  await using source = await newCluster();
  await using target = await newCluster();
  await Promise.all([source.start(1, old), target.start(1, old)]);
  await using from = new current.sdk.Admin({ bootstrapServers: source.bootstrapServers });
  await using to = new current.sdk.Admin({ bootstrapServers: target.bootstrapServers });
  await using producer = new current.sdk.Producer({ bootstrapServers: source.bootstrapServers });
  await from.createTopics([{ name: PLACE.topic, partitions: 1 }]);
  const here = ["-b", target.bootstrapServers.join()];
  const flags = [...here, "--source", source.kafkaBootstrapServers.join(), "--topics", "orders"];

  async function copyWith({ command }, offset: number): Promise<void> {
    await producer.send({ ...PLACE, value: `${offset}` });
    await from.alterGroupOffsets("readers", [{ ...PLACE, offset }]);
    const words = [command, "mirror", "run", ...flags, "--groups", "readers"];
    const copier = spawn(process.execPath, words, { stdio: ["ignore", "ignore", "inherit"] });
    onTestFinished(() => void copier.kill("SIGKILL"));
    await expect.poll(() => to.listGroupOffsets("readers")).toMatchObject([{ offset }]);
    copier.kill();
    await once(copier, "exit");
  }

  await copyWith(current, 1);
  await runCommand(current, ["mirror", "verify", ...flags]);
  await runCommand(current, ["mirror", "run", ...flags, "--consistent", "--dry-run"]);
  await target.stop(1);
  await target.start(1, current);
  await runCommand(current, ["cluster", "upgrade", ...here]);
  await copyWith(old, 2);
  await copyWith(current, 3);
  await runCommand(old, ["mirror", "failover", ...here, "--topics", "orders"]);
  expect(await to.describeMirrors()).toMatchObject([{ state: "promoted" }]);
  const records = await readPartition(current, target.bootstrapServers, PLACE);
  expect(records.map(({ value }) => String(value))).toEqual(["1", "2", "3"]);
}
