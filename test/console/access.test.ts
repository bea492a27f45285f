/** Drives the login and the Access page in Chromium. `SCREENSHOTS` names a directory for pictures. */
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { accessibilityViolations, launchBrowser, openTab, PHONE } from "./browser.ts";

let cluster: Cluster;
let admin: Admin;
let browser: Browser;
let page: Page;
let defects: string[];

beforeAll(async () => {
  [cluster, browser] = await Promise.all([
    startCluster({ brokers: 1, secure: true }),
    launchBrowser(),
  ]);
  admin = new Admin(cluster.clientOptions);
  await admin.createTopics(["orders", "salaries"].map((name) => ({ name, partitions: 1 })));
});
afterAll(async () => {
  await browser?.close();
  await admin?.close();
  await cluster?.stop();
});
beforeEach(async () => {
  // The browser does not know the cluster's own authority.
  ({ page, defects } = await openTab(browser, { ignoreHTTPSErrors: true }));
});
afterEach(async () => {
  await page.close();
  expect(defects).toEqual([]);
});

const open = (path: string) => page.goto(`${cluster.httpUrl}/console/${path}`);
const shows = (text: string | RegExp) => page.getByText(text).first().waitFor();
const follow = (name: string | RegExp) => page.getByRole("link", { name, exact: true }).click();
const press = (name: string) => page.getByRole("button", { name, exact: true }).click();

async function fill(fields: Readonly<Record<string, string>>): Promise<void> {
  for (const [label, text] of Object.entries(fields))
    await page.getByLabel(label, { exact: true }).fill(text);
}

async function logIn(user: string, password: string): Promise<void> {
  await fill({ "User name": user, Password: password });
  await press("Log in");
}

async function picture(name: string): Promise<void> {
  const directory = process.env["SCREENSHOTS"];
  if (directory !== undefined) await page.screenshot({ path: `${directory}/access-${name}.png` });
}

it("logs in, manages users, ACLs and quotas, and logs out", async () => {
  await open("access/users");
  await logIn("admin", "wrong");
  await shows("The user name or the password is wrong.");
  await picture("login");
  expect(await accessibilityViolations(page)).toEqual([]);
  await logIn("admin", cluster.security.password);
  await follow("Create user");
  await fill({ Name: "alice", Password: "sésame" });
  await press("Create user");
  await shows("SCRAM-SHA-512");

  await follow("ACLs");
  await follow("Add ACL");
  await fill({ "User or group": "alice", "Resource name": "ord" });
  await page.getByLabel("The resource name is a prefix").check();
  await picture("add");
  await press("Add ACL");
  await page.getByRole("cell", { name: "topics that start with ord", exact: true }).waitFor();
  await picture("acls");
  expect(await accessibilityViolations(page)).toEqual([]);

  await open("topics/orders");
  await follow("ACLs");
  await shows("topics that start with ord");
  await open("access/acls?topic=salaries");
  await shows("No ACLs yet");

  await follow("Explain");
  await fill({ "User or group": "alice", "Resource name": "orders" });
  await press("Explain");
  await shows("allow User:alice from * to read topic prefix ord");
  await picture("explain");

  await follow("Quotas");
  await follow("Set quota");
  await fill({ User: "*", "Produce bytes per second": "1MiB" });
  await press("Set quota");
  await page.getByRole("link", { name: "Remove the quotas of default user" }).waitFor();
  expect(await admin.describeClientQuotas()).toMatchObject([
    { values: { producer_byte_rate: 1_048_576 } },
  ]);
  await follow("Remove the quotas of default user");
  await press("Remove quotas");
  await shows("No quotas yet");

  await follow("Limits");
  await follow("Set limit");
  await fill({
    "Topic prefix": "ord",
    "Max. partitions in total": "9",
    "Max. retention": "24h",
  });
  await picture("set-limit");
  await press("Set limit");
  await shows("1 of 9");
  await picture("limits");
  await follow("Show 1");
  // The warning on the page has the same words.
  await page.getByRole("dialog").getByText("allows a retention of at most 1d").waitFor();
  await picture("violations");
  await page.keyboard.press("Escape");
  await follow('Edit the limit for "ord"');
  expect(await page.getByLabel("Max. retention").inputValue()).toBe("1d");
  await fill({ "Max. retention": "24" });
  await shows("Give a duration with its unit");
  await fill({ "Max. retention": "" });
  await press("Set limit");
  await page.getByRole("cell", { name: "None" }).waitFor();
  await follow('Remove the limit for "ord"');
  await press("Remove limit");
  await shows("No limits yet");
  await follow("ACLs");
  await page.setViewportSize(PHONE);
  await shows("User:alice");
  await page.getByRole("cell", { name: "allow read topics that start with ord" }).waitFor();
  await picture("phone");
  await follow(/^Remove: allow User:alice/);
  await press("Remove ACL");
  await shows("No ACLs yet");
  await follow("Users");
  await follow("Delete alice");
  await press("Delete user");
  await shows("No users yet");

  await press("Log out");
  await shows("Log in to Ottla");
  expect((await page.request.get(`${cluster.httpUrl}/api/v1/users`)).status()).toBe(401);
});

it("stays usable for a user who may read one topic, until the user is deleted", async () => {
  await admin.createUser("bob", "sésame");
  await admin.createAcls([
    { principal: "User:bob", operation: "read", resourceType: "topic", resourceName: "orders" },
  ]);
  await using producer = new Producer(cluster.clientOptions);
  await producer.send({ topic: "orders", value: "two apples" });
  await open("");
  await logIn("bob", "sésame");
  await shows("Brokers up");
  await picture("limited-cluster");
  await follow("Topics");
  await follow("orders");
  await shows("two apples");
  await picture("limited-records");
  for (const path of [
    "topics",
    "topics/orders/partitions",
    "topics/orders/consumers",
    "topics/orders/settings",
    "groups",
    "schemas",
    "brokers",
    "transactions",
    "connect",
    "access",
  ]) {
    await open(path);
    await page.getByRole("heading", { level: 1 }).waitFor();
    await page.locator(".skeleton").first().waitFor({ state: "detached" });
    expect(await page.getByRole("main").innerText(), path).not.toMatch(
      /could not be loaded|salaries/,
    );
  }
  await shows("You have no access to this");
  await picture("limited-access");
  await admin.deleteUsers(["bob"]);
  await shows("Your session has ended.");
});

it("says how to turn security on", async () => {
  await using plain = await startCluster({ brokers: 1 });
  await page.goto(`${plain.httpUrl}/console/access`);
  await shows("ACLs are off");
  // A secure cluster refuses the data of the one that serves this page.
  await shows("ottla dev --secure --data .ottla/secure");
  await shows("This listener has no login.");
  await picture("off");
});
