/** Drives the changes to a cluster in Chromium. `SCREENSHOTS` names a directory for pictures. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, onTestFinished } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { BrokerProcess } from "../../src/main/broker-process.ts";
import { freePorts, localBrokerProperties } from "../../src/main/local-cluster.ts";
import { startCluster } from "../../src/testing/index.ts";
import { createSampleMirrors } from "../../tools/support/sample-mirrors.ts";
import { callApi } from "../support/http-api.ts";
import { buildNextRelease, NEXT_LEVEL } from "../support/next-release.ts";
import { accessibilityViolations, launchBrowser, openTab } from "./browser.ts";

let browser: Browser;
let page: Page;
let defects: string[];

beforeAll(async () => {
  browser = await launchBrowser();
});
afterAll(() => browser?.close());
beforeEach(async () => {
  ({ page, defects } = await openTab(browser));
});
afterEach(async () => {
  await page.close();
  expect(defects).toEqual([]);
});

const shows = (text: string | RegExp) => page.getByText(text, { exact: true }).first().waitFor();
const click = (name: string) => page.getByRole("button", { name, exact: true }).click();
const dialog = () => page.getByRole("dialog");

async function submit(name: string): Promise<void> {
  await dialog().getByRole("button", { name, exact: true }).click();
  await dialog().waitFor({ state: "detached" });
}

async function expectAccessible(name: string): Promise<void> {
  const directory = process.env["SCREENSHOTS"];
  if (directory !== undefined) await page.screenshot({ path: `${directory}/${name}.png` });
  expect(await accessibilityViolations(page)).toEqual([]);
}

it("rebalances, throttles, cancels and decommissions", async () => {
  await using cluster = await startCluster({ brokers: 2, voters: 1 });
  const { bootstrapServers, consoleUrl, httpUrl } = cluster;
  await using admin = new Admin({ bootstrapServers });
  await admin.createTopics([
    { name: "orders", assignment: [[1], [1]] },
    { name: "both", assignment: [[1, 2]] },
  ]);
  await using producer = new Producer({ bootstrapServers });
  const value = new Uint8Array(512 * 1024);
  await Promise.all(
    Array.from({ length: 160 }, (_, n) =>
      producer.send({ topic: "orders", partition: n % 2, value }),
    ),
  );

  await page.goto(`${consoleUrl}brokers/2?dialog=decommission`);
  await shows(/both-0 cannot leave broker 2/);
  expect(await dialog().getByRole("button", { name: "Decommission" }).isDisabled()).toBe(true);
  const refused = await callApi(httpUrl, "POST /brokers/2/decommission", { execute: true });
  expect(refused.json.error.code).toBe("INVALID_REPLICA_ASSIGNMENT");
  expect((await callApi(httpUrl, "POST /brokers/9/decommission", {})).status).toBe(404);
  await admin.deleteTopics(["both"]);

  await page.goto(`${consoleUrl}brokers`);
  await click("Rebalance");
  await shows("1 move, 40 MiB to copy.");
  await page.getByLabel("Throttle (MiB/s)").fill("1");
  await expectAccessible("rebalance-plan");
  expect(await admin.describeReassignment()).toBeNull();
  await submit("Rebalance");
  await shows(/left · throttle 1 MiB\/s/);
  await expectAccessible("rebalance-progress");
  await click("Cancel job");
  await submit("Stop the job");
  await shows("Cancelled");

  const partitions = [{ topic: "orders", partition: 0, replicas: [2] }];
  const request = { partitions, execute: true, throttleBytesPerSecond: 1024 };
  expect((await callApi(httpUrl, "POST /reassignment", request)).json.job.state).toBe("running");
  await click("Change throttle");
  await page.getByLabel("Throttle (MiB/s)").fill("");
  await submit("Save");
  await shows("Completed");

  await page.goto(`${consoleUrl}brokers/2`);
  await click("Decommission");
  await submit("Decommission");
  await shows("Drained");
  await cluster.stopBroker(2);
  await shows("Completed");
  expect((await admin.describeCluster()).brokers.map(({ id }) => id)).toEqual([1]);
});

it("changes the voters, and decommissions a voter's machine", async () => {
  await using cluster = await startCluster({ brokers: 4, voters: 1 });
  const { bootstrapServers, consoleUrl, httpUrl } = cluster;
  await using admin = new Admin({ bootstrapServers });
  const voters = async () => (await admin.describeCluster()).quorum?.voters.map(({ id }) => id);

  await page.goto(`${consoleUrl}brokers`);
  await click("Change voters");
  await page.getByLabel(/^Node 2/).check();
  await shows(/^A quorum of 2 voters survives the loss of none/);
  await page.getByLabel(/^Node 3/).check();
  await expectAccessible("voters");
  await dialog().getByRole("button", { name: "Change", exact: true }).click();
  await page.getByLabel("Make this change anyway").check();
  await submit("Change");
  await expect.poll(voters).toEqual([1, 2, 3]);

  await page.goto(`${consoleUrl}brokers/3?dialog=decommission`);
  await shows("Voters: 1, 2, 3 → 1, 2, 4");
  await expectAccessible("decommission-voter");
  await page.getByLabel(/^All nodes of machine/).check();
  await shows("Decommission machine 127.0.0.1");
  await shows(/^No running node on a machine without a voter can take the vote of nodes 1, 2/);
  await expectAccessible("decommission-machine");

  const check = await callApi(httpUrl, "GET /machines/127.0.0.1/can-stop");
  expect(check.json).toMatchObject({ canStop: false, brokerIds: [1, 2, 3, 4] });
  expect((await callApi(httpUrl, "POST /machines/other/decommission", {})).status).toBe(404);
});

it("lists a controller-only node in the quorum, without a link to a broker's page", async () => {
  await using cluster = await startCluster({ brokers: 1, controllers: 1 });
  await page.goto(`${cluster.consoleUrl}brokers`);
  await shows("Node 2");
  const links = page.getByLabel("Members of the quorum").getByRole("link");
  await expect.poll(() => links.allTextContents()).toEqual(["Broker 1"]);
});

it("shows mirrors, and offers writes only after a promotion", async () => {
  await using cluster = await startCluster({ brokers: 1 });
  await createSampleMirrors(cluster.clientOptions);
  const link = (name: string | RegExp) => page.getByRole("link", { name, exact: true });
  const writes = link(/Produce|Import|Empty topic|Add partitions/);

  await page.goto(cluster.consoleUrl!);
  await page.locator(".notice").getByRole("link", { name: "behind" }).click();
  await shows(/^Lag: 1,200 · Caught up: 2 h/);
  await shows("High watermark");
  expect(await writes.count()).toBe(0);
  await link("Records").click();
  await shows("No records yet");
  expect(await writes.count()).toBe(0);
  await expectAccessible("mirror");

  await link("Topics").first().click();
  for (const state of ["Mirroring", "First copy", "Stale", "Stopped"]) await shows(state);
  await shows("the source's topic was deleted");
  await expectAccessible("mirrors");
  await link("moved").click();
  await expect.poll(() => writes.count()).toBe(4);
});

it("makes a backup, and shows it and a topic's remote size", async () => {
  await using cluster = await startCluster({ brokers: 1, objectStore: true });
  const { bootstrapServers, consoleUrl } = cluster;
  await using admin = new Admin({ bootstrapServers });
  await admin.createTopics([{ name: "orders", partitions: 1 }]);
  await using producer = new Producer({ bootstrapServers });
  await producer.send({ topic: "orders", value: new Uint8Array(100_000) });

  await page.goto(consoleUrl!);
  await shows("None yet");
  await click("Back up now");
  await submit("Start");
  await page.getByText(/, \d+ topics?, \d/).scrollIntoViewIfNeeded();
  expect((await admin.listRestorePoints()).points).toHaveLength(1);
  await expectAccessible("backups");

  await page.getByRole("link", { name: "Topics", exact: true }).click();
  await shows("Remote size");
  await expectAccessible("remote-size");
  await page.getByRole("link", { name: "orders", exact: true }).click();
  await page.getByText(/KiB in the object store/).waitFor();
});

it("offers the upgrade once the brokers run a new release", async () => {
  const directory = mkdtempSync(join(tmpdir(), "ottla-console-upgrade-"));
  let running: BrokerProcess | undefined;
  onTestFinished(async () => {
    running?.kill("SIGKILL");
    await running?.exited;
    rmSync(directory, { recursive: true, force: true });
  });
  const next = buildNextRelease(join(directory, "next"));
  const { BrokerProcess: NextProcess } = await import(join(next, "dist/main/broker-process.js"));
  const [kafkaPort = 0, grpcPort = 0, httpPort = 0, internalPort = 0] = await freePorts(4);
  const broker = { id: 1, kafkaPort, grpcPort, httpPort, internalPort };
  const logDirs = [join(directory, "data")];
  const properties = localBrokerProperties({ broker, brokers: [broker], votersCount: 1, logDirs });
  properties.set("http.apis", "admin,console");
  for (const release of [BrokerProcess, NextProcess]) {
    await running?.stop(60_000);
    running = release.start({ id: 1, directory, properties });
    await running?.ready;
  }

  await using admin = new Admin({ bootstrapServers: `127.0.0.1:${grpcPort}` });
  await admin.createTopics([{ name: "asked", configs: { "remote.storage.enable": "true" } }]);

  await page.goto(`http://127.0.0.1:${httpPort}/console/brokers`);
  await click("Upgrade");
  await shows(new RegExp(`from ${NEXT_LEVEL - 1} to ${NEXT_LEVEL}`));
  expect(await dialog().getByRole("listitem").allTextContents()).toEqual(["asked"]);
  await expectAccessible("upgrade");
  await submit("Upgrade");
  await shows(new RegExp(`· metadata.version ${NEXT_LEVEL}$`));
  expect(await page.getByRole("button", { name: "Upgrade" }).count()).toBe(0);
});
