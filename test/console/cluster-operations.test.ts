/**
 * The cluster's pages with few rights, after restarts and in an outage. The tests share a cluster,
 * and the last one breaks it. `SCREENSHOTS` names a directory for pictures.
 */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import type { Cluster as Description } from "../../src/api/http/v1/cluster-contract.ts";
import { Admin } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { accessibilityViolations, launchBrowser, openTab, PHONE } from "./browser.ts";

const PASSWORD = "sésame";
const SCREEN = { width: 1280, height: 800 };
const PATIENTLY = { timeout: 45_000 };

let cluster: Cluster;
let admin: Admin;
let browser: Browser;
let page: Page;
let defects: string[];

beforeAll(async () => {
  [cluster, browser] = await Promise.all([
    startCluster({ brokers: 4, voters: 3, secure: true }),
    launchBrowser(),
  ]);
  admin = new Admin(cluster.clientOptions);
  const assignment = [1, 2, 3, 4].map((id) => [id, (id % 4) + 1, ((id + 1) % 4) + 1]);
  await admin.createTopics([{ name: "orders", assignment }]);
  for (const user of ["operator", "reader"]) await admin.createUser(user, PASSWORD);
  await admin.createAcls([
    {
      principal: "User:operator",
      operation: "alter",
      resourceType: "cluster",
      resourceName: "kafka-cluster",
    },
    { principal: "User:reader", operation: "read", resourceType: "topic", resourceName: "orders" },
  ]);
});
afterAll(async () => {
  await browser?.close();
  await admin?.close();
  await cluster?.stop();
});
beforeEach(async () => {
  ({ page, defects } = await openTab(browser, { ignoreHTTPSErrors: true, viewport: SCREEN }));
});
afterEach(async () => {
  await page.close();
  expect(defects).toEqual([]);
});

const open = (path: string) => page.goto(`${cluster.httpUrl}/console/${path}`);
const shows = (text: string | RegExp) => page.getByText(text).first().waitFor();
const button = (name: string) => page.getByRole("button", { name, exact: true });
const confirmation = (name: string) => page.getByRole("dialog").getByRole("button", { name });
const stat = (name: string) => page.locator(`.stats div:has(dt:text-is("${name}")) dd`);

async function openAs(user: string, path: string): Promise<void> {
  await open(path);
  await page.getByLabel("User name").fill(user);
  const password = user === "admin" ? cluster.security.password : PASSWORD;
  await page.getByLabel("Password", { exact: true }).fill(password);
  await button("Log in").click();
  await page.getByLabel("User name").waitFor({ state: "detached" });
  await page.getByRole("heading", { level: 1 }).waitFor();
}

/** Calls the API with the page's session. */
function call(method: string, path: string, body?: unknown) {
  const init = { method, headers: { "content-type": "application/json" } };
  const request = JSON.stringify({ ...init, body: JSON.stringify(body) });
  return page.evaluate<Description & { error?: { code: string }; changed?: boolean }>(
    `fetch("/api/v1${path}", ${request}).then((response) => response.json())`,
  );
}

async function picture(name: string): Promise<void> {
  const directory = process.env["SCREENSHOTS"];
  if (directory === undefined) return;
  await page.screenshot({ path: `${directory}/cluster-${name}.png` });
  await page.setViewportSize(PHONE);
  await page.screenshot({ path: `${directory}/cluster-${name}-phone.png` });
  await page.setViewportSize(SCREEN);
}

async function bash(lines: string): Promise<string> {
  const script = `set -e\nottla() { "${process.execPath}" dist/cli/main.js "$@"; }\n${lines}`;
  return (await promisify(execFile)("bash", ["-c", script])).stdout;
}

it("shows commands that work as they are copied", async () => {
  await openAs("admin", "brokers");
  const command = page.locator(".command pre").filter({ hasText: "--username admin" });
  expect(await bash((await command.textContent()) ?? "")).toContain("ClusterId:");

  await open("client-setup?topic=orders");
  await shows(/^npm install \.\/ottla-\d/);
  await shows("export OTTLA_PASSWORD=");
  await picture("client-setup");
  await page.getByRole("link", { name: "Command", exact: true }).click();
  const program = page.locator("pre").filter({ hasText: "ottla produce" });
  expect(await bash((await program.textContent()) ?? "")).toMatch(/^hello$/m);
});

it("says what to fill in where the brokers' files are not the user's", async () => {
  await page.route("**/api/v1/cluster", async (route) => {
    const response = await route.fetch();
    const json = await response.json();
    if (response.ok()) json.security.caFile = null;
    await route.fulfill({ response, json });
  });
  await openAs("reader", "brokers");
  await shows(/--ca-file YOUR_CA_FILE --username reader$/);
  await shows(/^Replace YOUR_CA_FILE with/);
  await page.unrouteAll({ behavior: "ignoreErrors" });
});

it("gives a user without rights on the cluster reasons, and no verdict", async () => {
  await openAs("reader", "");
  await shows("No problem is visible to you.");
  await shows(/cover only the topics that you may describe/);
  await picture("reader");
  await open("brokers");
  expect(await button("Rebalance").getAttribute("title")).toMatch(/needs Describe on the cluster/);
});

it("says that topics are hidden, and refuses a decommission that would leave them", async () => {
  await openAs("operator", "brokers/4");
  await shows("Topics that you may not describe are hidden.");
  await button("Decommission").click();
  await shows(/broker 4, which holds replicas of topics that are hidden from you/);
  await picture("hidden");
  expect(await confirmation("Decommission").isDisabled()).toBe(true);
  const { error } = await call("POST", "/brokers/4/decommission", { execute: true });
  expect(error?.code).toBe("INVALID_REPLICA_ASSIGNMENT");

  await open("brokers?dialog=rebalance");
  await shows("The plan has no moves.");
  await shows(/The plan neither counts nor moves them/);
});

it("advises on a dead broker that is no voter, and evens the leaders after its restart", async () => {
  const partitions = async () => (await admin.describeTopics(["orders"]))[0]?.partitions ?? [];
  await cluster.killBroker(4);
  await openAs("admin", "");
  await shows(/Broker 4 is fenced.*ottla cluster decommission --id 4/);
  await cluster.startBroker(4);
  await expect
    .poll(async () => (await partitions()).map(({ isr }) => isr.length), PATIENTLY)
    .toEqual([3, 3, 3, 3]);

  await open("brokers?dialog=rebalance");
  await shows("1 leader change, 0 B to copy.");
  await shows("0 → 1");
  await picture("rebalance");
  expect(await accessibilityViolations(page)).toEqual([]);
  await confirmation("Rebalance").click();
  await shows("Completed");
  await expect
    .poll(async () => (await partitions()).map(({ leader }) => leader), PATIENTLY)
    .toEqual([1, 2, 3, 4]);
});

it("refuses an outdated plan, and says that a cancelled job leaves the voters changed", async () => {
  await openAs("admin", "brokers/3?dialog=decommission");
  await shows("Voters: 1, 2, 3 → 1, 2, 4");
  await admin.createTopics([{ name: "late", assignment: [[3, 1]] }]);
  await expect.poll(async () => (await call("GET", "/cluster")).counts.topics, PATIENTLY).toBe(2);
  await confirmation("Decommission").click();
  await shows(/the cluster has changed since the preview.*late-0/);
  await shows(/^4 moves/);
  await picture("outdated");
  expect((await admin.describeReassignment())?.kind).toBe("rebalance");

  await confirmation("Decommission").click();
  await shows("Drained");
  expect((await call("DELETE", "/reassignment?id=other")).error?.code).toBe("PREVIEW_OUTDATED");
  await button("Cancel job").click();
  await confirmation("Stop the job").click();
  await shows(/The voters stay 1, 2, 4, without node 3/);
  await picture("cancelled");
  expect((await call("DELETE", "/reassignment")).changed).toBe(false);
});

it("counts the partitions of dead leaders as offline when there is no controller", async () => {
  const voters = async () => (await admin.describeCluster()).quorum?.voters.map(({ id }) => id);
  await expect.poll(async () => (await voters())?.toSorted(), PATIENTLY).toEqual([1, 2, 4]);
  await openAs("admin", "");
  await Promise.all([cluster.killBroker(2), cluster.killBroker(4)]);
  await shows(/There is no active controller/);
  await shows(/no leader that answers/);
  await expect.poll(() => stat("Offline").textContent(), PATIENTLY).toMatch(/^[1-9]/);
  expect(await stat("Under-replicated").textContent()).toMatch(/^unknown/);
  await picture("outage");
  await page.getByLabel("List of brokers").scrollIntoViewIfNeeded();
  await picture("outage-brokers");

  const { brokers, counts } = await call("GET", "/cluster");
  expect(counts.underReplicatedPartitions).toBeNull();
  expect(brokers[1]).toMatchObject({ id: 2, leaders: 0, inSyncReplicas: null });
  const profile = `${cluster.security.directory}/ottla.json`;
  const printed = await bash(`ottla cluster describe --timeout-ms 5000 --profile ${profile}`);
  expect(printed).toMatch(/no leader that answers/);
  expect(printed).toMatch(/^[24] +no answer/m);

  await page.context().clearCookies();
  await openAs("reader", "");
  await expect.poll(() => stat("Offline").textContent(), PATIENTLY).toMatch(/^[1-9]/);
});
