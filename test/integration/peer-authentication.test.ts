/** A broker that enforces ACLs while its internal listener is open. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Admin } from "../../src/client/index.ts";
import { BrokerProcess } from "../../src/main/broker-process.ts";
import { freePorts } from "../../src/main/local-cluster.ts";
import { snapshot } from "../release/directory-snapshot.ts";

const REFUSAL = { code: "INVALID_CONFIG", message: expect.stringContaining("inter.broker.tls") };

test("neither a new cluster nor one at level 7 starts without the setting, or changes its directory", async () => {
  const directory = mkdtempSync(join(tmpdir(), "ottla-peers-"));
  const data = mkdtempSync(join(directory, "data-"));
  const [grpcPort, internalPort] = await freePorts(2);
  let broker: BrokerProcess | undefined;
  onTestFinished(async () => {
    await broker?.stop(0);
    rmSync(directory, { recursive: true, force: true });
  });
  const restart = async (settings: Record<string, string> = {}) => {
    await broker?.stop(60_000);
    const properties = Object.entries({
      "log.dirs": data,
      // The broker takes 127.1 for a host name, and the system resolves it to loopback.
      listeners: `GRPC://127.0.0.1:${grpcPort},INTERNAL://127.1:${internalPort}`,
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:ANONYMOUS",
      ...settings,
    });
    broker = BrokerProcess.start({ id: 1, directory, properties: new Map(properties) });
    await broker.ready;
    return broker;
  };
  await using admin = new Admin({ bootstrapServers: `127.0.0.1:${grpcPort}` });

  await expect(restart()).rejects.toMatchObject(REFUSAL);
  expect(readdirSync(data)).toEqual([]);

  execFileSync("tar", ["-xzf", "test/release/fixtures/format-7/clean-stop.tar.gz", "-C", data]);
  const before = snapshot(data);
  await expect(restart()).rejects.toMatchObject(REFUSAL);
  expect(snapshot(data)).toEqual(before);

  await restart({ "inter.broker.tls": "off" });
  expect(await admin.describeCluster()).toMatchObject({ metadataVersion: 13 });
  await expect(restart()).rejects.toMatchObject(REFUSAL);
});
