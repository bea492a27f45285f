/** The Access page reports what the broker answered. `SCREENSHOTS` names a directory for pictures. */
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import { Admin } from "../../src/client/index.ts";
import { MIRROR_CLIENT_ID } from "../../src/core/model/internal-topics.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { accessibilityViolations, launchBrowser, openTab, PHONE } from "./browser.ts";

const READ = { operation: "read", resourceType: "topic", resourceName: "orders" } as const;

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
});
afterAll(async () => {
  await browser?.close();
  await admin?.close();
  await cluster?.stop();
});
beforeEach(async () => {
  const viewport = { width: 1280, height: 800 };
  ({ page, defects } = await openTab(browser, { ignoreHTTPSErrors: true, viewport }));
});
afterEach(async () => {
  await page.close();
  expect(defects).toEqual([]);
});

const shows = (text: string | RegExp) =>
  page.getByText(text).filter({ visible: true }).first().waitFor();
const follow = (name: string | RegExp) => page.getByRole("link", { name, exact: true }).click();
const button = (name: string | RegExp) => page.getByRole("button", { name, exact: true });

async function submit(action: string, fields: Readonly<Record<string, string>>): Promise<void> {
  for (const [label, text] of Object.entries(fields))
    await page.getByLabel(label, { exact: true }).fill(text);
  await button(action).click();
}

async function open(path: string, user = "admin", password = cluster.security.password) {
  await page.goto(`${cluster.httpUrl}/console/${path}`);
  await submit("Log in", { "User name": user, Password: password });
}

async function picture(name: string): Promise<void> {
  const directory = process.env["SCREENSHOTS"];
  if (directory !== undefined) await page.screenshot({ path: `${directory}/access-${name}.png` });
}

it("refuses rules that have no effect, and names what was meant", async () => {
  await open("access/acls?dialog=create");
  await page.getByLabel("Deny, which wins").check();
  const add = (user: string, name: string) =>
    submit("Add ACL", { "User or group": user, "Resource name": name });
  await add("alice", "shop.*");
  await shows('did you mean the prefix "shop."?');
  await picture("refused");
  await add("alice ", "orders");
  await shows('a space at the edge of the name; did you mean "User:alice"?');
  await add("user:alice", "orders");
  await shows('matches no client; did you mean "User:alice"?');
  await add("admin", "orders");
  await shows("User:admin is a super user");
  await follow("Add ACL");
  await page.getByLabel("Deny, which wins").check();
  await add("admin", "orders");
  await shows("This ACL exists already");
  await picture("warned");

  await follow("Quotas");
  await follow("Set quota");
  await submit("Set quota", { User: "User:ANONYMOUS", "Produce bytes per second": "5" });
  await shows('did you mean "ANONYMOUS"?');
  await button("Cancel").click();
  await follow("Users");
  await follow("Create user");
  await submit("Create user", { Name: "admin", Password: "other" });
  await shows("admin.password.file");
  expect([await admin.listUsers(), await admin.describeClientQuotas()]).toEqual([[], []]);
});

it("removes only what it showed, and says when that is gone", async () => {
  const acl = { ...READ, principal: "User:dora" };
  await admin.createAcls([acl, { ...acl, host: "10.0.0.7" }]);
  await admin.alterTopicLimits([{ prefix: "old.", maxPartitions: 3 }]);
  await open("access/acls");
  await follow("Remove: allow User:dora to read topic orders");
  await button("Remove ACL").click();
  await shows("Removed: allow User:dora");
  expect(await admin.describeAcls({ principal: acl.principal })).toMatchObject([
    { host: "10.0.0.7" },
  ]);
  await follow(/^Remove: allow User:dora.*10.0.0.7/);
  await admin.deleteAcls([acl]);
  await button("Remove ACL").click();
  await shows("This ACL was already gone");

  await follow("Limits");
  await follow('Remove the limit for "old."');
  await admin.alterTopicLimits([{ prefix: "old.", deletionProtection: true }]);
  await button("Remove limit").click();
  await shows("Removed these rules");
  expect(await admin.describeTopicLimits()).toMatchObject([{ deletionProtection: true }]);
});

it("adds no Back step for a closed dialog", async () => {
  await open("access/users");
  await follow("Quotas");
  for (const _ of [1, 2, 3]) {
    await follow("Set quota");
    await button("Cancel").click();
  }
  await page.evaluate("history.back()");
  await page.waitForURL(/access\/users$/);
  await follow("Create user");
  await button("Cancel").click();
  await follow("Limits");
  await page.goBack();
  await page.waitForURL(/access\/users$/);
  expect(await page.getByRole("dialog").count()).toBe(0);
});

it("shows every field on a phone, and marks a stored rule that cannot match", async () => {
  const acl = { ...READ, principal: "User:erin" };
  await admin.createAcls([acl, { ...acl, host: "10.1.0.0/16" }]);
  await using mirror = new Admin({ ...cluster.clientOptions, clientId: MIRROR_CLIENT_ID });
  await mirror.createAcls([{ ...acl, principal: "User:erin ", permission: "deny" }]);
  const values = {
    producer_byte_rate: 2 ** 20,
    controller_mutation_rate: 7,
    request_percentage: 5,
  };
  await admin.alterClientQuotas([{ entity: { user: "erin", clientId: "importer" }, values }]);
  await admin.alterTopicLimits([
    { prefix: "shop.", maxPartitions: 9, minReplicationFactor: 2, maxRetentionMs: 86_400_000 },
  ]);
  await open("access/acls");
  await shows("Check this rule");
  await picture("stored");
  await page.setViewportSize(PHONE);
  await shows("from 10.1.0.0/16");
  await shows('"User:erin "');
  await picture("phone-acls");
  expect(await accessibilityViolations(page)).toEqual([]);
  await follow("Quotas");
  await shows("Partition changes 7/s");
  await shows("request_percentage 5, not enforced");
  await picture("phone-quotas");
  await follow("Limits");
  await shows("Min. replicas 2");
  await shows("Protected from deletion");
  await picture("phone-limits");
});

it("tells a user of few rights what is missing, and asks a refused question once", async () => {
  await admin.createUser("bob", "sésame");
  await admin.createAcls([{ ...READ, principal: "User:bob" }]);
  await open("access/limits", "bob", "wrong");
  await shows("The user name or the password is wrong.");
  expect(await page.locator(":focus").getAttribute("type")).toBe("password");
  await submit("Log in", { Password: "sésame" });
  await shows("No limits that you may see");
  expect(await button("Set limit").getAttribute("title")).toContain("AlterConfigs on the cluster");
  await picture("few-rights");
  await follow("Explain");
  let askedCount = 0;
  page.on("request", (request) => {
    if (request.url().includes("/acls/explain")) askedCount++;
  });
  await submit("Explain", { "User or group": "alice", "Resource name": "orders" });
  await shows("User:bob lacks the right to describe on the cluster");
  await picture("explain-refused");
  // The page's rights are refreshed less often than anything else.
  await page.waitForRequest(/\/rights/);
  expect(askedCount).toBe(1);
});

it("reports no success when the broker is dead", async () => {
  await open("access/acls?dialog=create");
  await button("Add ACL").waitFor();
  await cluster.stop();
  await submit("Add ACL", { "User or group": "alice", "Resource name": "orders" });
  await shows("The broker did not answer. The change may have been applied.");
});
