/** Drives the page of connectors in Chromium. `SCREENSHOTS` names a directory for pictures. */
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { newProgress } from "../../src/connect/runner.ts";
import type { Report } from "../../src/connect/status/core/status.ts";
import { encodeReport } from "../../src/connect/status/report.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { aclOf } from "../unit/server/access/guard/guard-fixture.ts";
import { accessibilityViolations, launchBrowser, openTab, PHONE } from "./browser.ts";

const PASSWORD = "a long enough password";
const MARKUP = "<img src=x onerror=alert(1)>";
const REPORTS: Readonly<Record<string, Partial<Report>>> = {
  shop: {
    type: "fromPostgres",
    state: "snapshot",
    lagMs: 61_000,
    slotBytes: 2 ** 30,
    snapshot: { table: "public.orders", rows: 1_200, estimatedRows: 50_000 },
  },
  lake: { type: "toFiles", state: "running", lagRecords: 12, recordsCount: 3_400 },
  copy: {
    state: "stopped",
    error: `${MARKUP}. Run:\n    GRANT INSERT ON t TO u;`,
    refusedCount: 2,
  },
};

let cluster: Cluster;
let browser: Browser;
let page: Page;
let defects: string[];

beforeAll(async () => {
  const topics = Object.keys(REPORTS).map((name) => ({
    name: `connect.${name}.status`,
    partitions: 1,
  }));
  [cluster, browser] = await Promise.all([
    startCluster({ brokers: 1, secure: true, topics }),
    launchBrowser(),
  ]);
  await using admin = new Admin(cluster.clientOptions);
  for (const user of ["viewer", "operator"]) await admin.createUser(user, PASSWORD);
  await admin.createAcls([
    aclOf("viewer", "describe topic connect.shop.status"),
    ...topics.map(({ name }) => aclOf("operator", `read topic ${name}`)),
  ]);
  await using producer = new Producer(cluster.clientOptions);
  for (const [name, changes] of Object.entries(REPORTS)) {
    const report: Report = {
      ...newProgress(),
      type: "toPostgres",
      instanceId: name,
      host: "node-1",
      ...changes,
    };
    // The reports must stay fresh, however slow the machine is.
    const timestamp = Date.now() + 600_000;
    await producer.send({
      topic: `connect.${name}.status`,
      value: encodeReport(report),
      timestamp,
    });
  }
});
afterAll(async () => {
  await browser?.close();
  await cluster?.stop();
});
beforeEach(async () => {
  ({ page, defects } = await openTab(browser, { ignoreHTTPSErrors: true }));
});
afterEach(async () => {
  await page.close();
  expect(defects).toEqual([]);
});

const row = (name: RegExp) => page.getByRole("row", { name }).waitFor();

async function logIn(user: string): Promise<void> {
  await page.goto(`${cluster.httpUrl}/console/connectors`);
  await page.getByLabel("User name", { exact: true }).fill(user);
  await page.getByLabel("Password", { exact: true }).fill(PASSWORD);
  await page.getByRole("button", { name: "Log in", exact: true }).click();
}

async function look(name: string): Promise<void> {
  const directory = process.env["SCREENSHOTS"];
  if (directory !== undefined)
    await page.screenshot({ path: `${directory}/connectors-${name}.png` });
  expect(await accessibilityViolations(page)).toEqual([]);
}

it("shows lag, a slot, a snapshot, and an error as text", async () => {
  await logIn("operator");
  await row(/^shop From PostgreSQL Snapshot 1 min 1 s 1 GiB/);
  await row(/^lake To files Running 12 records – 3,400 0/);
  await row(/^copy To PostgreSQL Not running unknown – 0 2/);
  await page.getByText("the snapshot of public.orders is at row 1,200 of about 50,000").waitFor();
  await page.getByText(MARKUP).waitFor();
  await look("list");
  await page.setViewportSize(PHONE);
  await expect.poll(() => page.evaluate("document.documentElement.scrollWidth")).toBe(PHONE.width);
  await look("phone");
});

it("hides the connectors that a user may not describe, and names a missing right", async () => {
  await logIn("viewer");
  await row(/^shop unknown Unknown unknown unknown unknown/);
  await page.getByText("you need Read on topic connect.shop.status").waitFor();
  expect(await page.getByRole("row").count()).toBe(2);
});
