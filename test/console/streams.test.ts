/** Drives the pages of streams applications in Chromium. `SCREENSHOTS` names a directory for pictures. */
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import {
  describeApplication,
  keptRecords,
  resetApplication,
  Streams,
} from "../../src/streams/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { summing } from "../../tools/sim/scenarios/streams/stage.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { keep } from "../../tools/support/kept-records.ts";
import { aclOf } from "../unit/server/access/guard/guard-fixture.ts";
import { accessibilityViolations, launchBrowser, openTab, PHONE } from "./browser.ts";

const PASSWORD = "a long enough password";
const KEPT = "app-streams.kept";
/** The rights that docs/streams-operations.md lists, except Write on the input and Delete on the kept topic. */
const OPERATOR_RIGHTS = [
  "describe group app",
  "describe topic in",
  "describe-configs topic in",
  "read topic app-streams.ledger",
  `read topic ${KEPT}`,
  `describe-configs topic ${KEPT}`,
  "read group app.redrive",
  "write transactional-id app-streams.redrive",
];

let cluster: Cluster;
let admin: Admin;
let app: Streams;
let browser: Browser;
let page: Page;
let defects: string[];

beforeAll(async () => {
  const topics = ["in", "out"].map((name) => ({ name, partitions: 2 }));
  [cluster, browser] = await Promise.all([
    startCluster({ brokers: 1, secure: true, topics }),
    launchBrowser(),
  ]);
  const { clientOptions } = cluster;
  admin = new Admin(clientOptions);
  for (const user of ["viewer", "operator"]) await admin.createUser(user, PASSWORD);
  await admin.createAcls([
    aclOf("viewer", "describe group app"),
    ...OPERATOR_RIGHTS.map((right) => aclOf("operator", right)),
  ]);
  await using producer = new Producer(clientOptions);
  await producer.send({ topic: "in", key: "a", value: "1" });
  const stateDir = join(cluster.directory, "state");
  app = new Streams(summing(), {
    ...clientOptions,
    applicationId: "app",
    stateDir,
    advertisedUrl: "http://127.0.0.1:1/q",
  });
  void app.run();
  await eventually("the record is processed", () => app.status().records.processed === 1);
  await keep(clientOptions, "app", [
    { value: "2", reason: "unmatched" },
    { value: "3", reason: "unmatched", isPartlyProcessed: true },
    { value: "<img src=x onerror=alert(1)>", topic: "" },
    ...Array.from({ length: 22 }, (_, at) => ({ value: String(at) })),
  ]);
});
afterAll(async () => {
  await Promise.all([browser?.close(), app?.close(), admin?.close()]);
  await cluster?.stop();
});
beforeEach(async () => {
  ({ page, defects } = await openTab(browser, { ignoreHTTPSErrors: true }));
});
afterEach(async () => {
  await page.close();
  expect(defects).toEqual([]);
});

const shows = (words: string | RegExp) => page.getByText(words).first().waitFor();
const alertText = () => page.getByRole("alert").textContent();
const click = (role: "link" | "button", name: string) =>
  page.getByRole(role, { name, exact: true }).click();

async function logIn(user: string, path: string): Promise<void> {
  await page.goto(`${cluster.httpUrl}/console/${path}`);
  await page.getByLabel("User name", { exact: true }).fill(user);
  await page.getByLabel("Password", { exact: true }).fill(PASSWORD);
  await click("button", "Log in");
}

async function look(name: string): Promise<void> {
  const directory = process.env["SCREENSHOTS"];
  if (directory !== undefined) await page.screenshot({ path: `${directory}/streams-${name}.png` });
  expect(await accessibilityViolations(page)).toEqual([]);
}

it("tells a user with few rights what is unknown, and why", async () => {
  await logIn("viewer", "streams");
  await page.getByRole("row", { name: /^app 1 unknown/ }).waitFor();
  await look("list");
  await click("link", "app");
  await shows("The lag and event time of in are unknown");
  await shows("you need Read on topic app-streams.ledger");
  await shows(`you need Read on topic ${KEPT}`);
  expect(await page.locator('main [data-tone="good"]').count()).toBe(0);
  await look("viewer");
  const auth = { username: "viewer", password: PASSWORD };
  const described = await describeApplication({
    ...cluster.clientOptions,
    auth,
    applicationId: "app",
  });
  expect(described).toMatchObject({ state: "unknown", kept: null, problems: { length: 3 } });
});

it("leads from the group to the application's tasks and instances", async () => {
  await logIn("operator", "groups/app");
  await click("link", "Streams application");
  await page.getByRole("row", { name: /in-0 Running 0/ }).waitFor();
  await look("tasks");
  await click("link", "Instances");
  await shows("http://127.0.0.1:1/q");
  await page.setViewportSize(PHONE);
  await click("link", "Kept records");
  await page.getByLabel("Select 0").waitFor();
  await look("phone");
  expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(PHONE.width);
});

it("keeps a refusal and a partial result on screen, and acts only on what it showed", async () => {
  await logIn("operator", "streams/app?tab=kept");
  await shows("<img src=x");
  await look("kept");
  await page.getByLabel("Select 3", { exact: true }).check();
  await click("button", "Newer records");
  await page.getByLabel("Select 24").check();
  await shows("25 kept records, 2 selected");
  await click("button", "Clear");
  await click("button", "unmatched: 2");
  await click("button", "Send all back");
  await click("button", "Send back");
  expect(await alertText()).toMatch(/No kept record was sent back.*lacks the right to write/);
  await admin.createAcls([aclOf("operator", "write topic in")]);
  await click("button", "Send back");
  await shows("Sent 1 kept record back.");
  expect(await alertText()).toMatch(/Sent 1 kept record back.*other steps.*still holds them/);
  await look("partly");
  await admin.createAcls([aclOf("operator", `delete topic ${KEPT}`)]);
  await page.getByLabel(/Include partly processed/).check();
  await click("button", "Send back");
  await page.getByRole("status").getByText("Sent 1 kept record back.").waitFor();
  await expect.poll(() => app.status().records.processed).toBe(3);

  await page.getByRole("button", { name: "unmatched" }).waitFor({ state: "detached" });
  await click("button", "Discard all");
  await shows("Discard 23 kept records");
  await keep(cluster.clientOptions, "app", [{ value: "99", reason: "null" }]);
  await click("button", "Discard");
  await shows("Discarded 23 kept records.");
  await page.getByRole("button", { name: "null: 1" }).waitFor();
});

it("gives no total lag of a stopped application with an input that the user may not describe", async () => {
  await app.close();
  await admin.alterGroupOffsets("app", [{ topic: "out", partition: 0, offset: 0 }]);
  await logIn("operator", "streams/app");
  await shows("also reads topics that you may not describe");
  expect(await page.locator(".stats dd").nth(2).textContent()).toMatch(/^unknown/);
});

it("discards no record that was kept after a reset at an offset that it showed", async () => {
  const { clientOptions } = cluster;
  await keep(clientOptions, "app", [{ value: "test" }]);
  await logIn("operator", "streams/app?tab=kept");
  await click("button", "Discard all");
  await app.close();
  await resetApplication({ ...clientOptions, applicationId: "app" });
  await keep(clientOptions, "app", [{ value: "real" }]);
  await click("button", "Discard");
  await shows("app was reset since its kept records were shown");
  const { records } = await keptRecords({ ...clientOptions, applicationId: "app" });
  expect(records.map(({ value }) => String(value))).toEqual(["real"]);
});
