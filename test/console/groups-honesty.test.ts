/** What the pages of groups and transactions claim, in Chromium. `SCREENSHOTS` names a directory for pictures. */
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import { Admin, Consumer, Producer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { accessibilityViolations, launchBrowser, openTab, PHONE } from "./browser.ts";

const VIEWPORT = { width: 1280, height: 800 };

let cluster: Cluster;
let admin: Admin;
let producer: Producer;
let stuck: Consumer;
let browser: Browser;
let page: Page;
let defects: string[];

const write = (topic: string, partition: number, length: number) =>
  Promise.all(Array.from({ length }, () => producer.send({ topic, partition, value: "v" })));

beforeAll(async () => {
  // With one replica, the groups of a dead broker have no coordinator.
  const properties = { "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 6 };
  [cluster, browser] = await Promise.all([
    startCluster({ brokers: 3, secure: true, properties }),
    launchBrowser(),
  ]);
  admin = new Admin(cluster.clientOptions);
  producer = new Producer(cluster.clientOptions);
  await admin.createTopics([
    { name: "orders", partitions: 2 },
    ...["salaries", "ledger", "visits"].map((name) => ({ name, partitions: 1 })),
  ]);
  await admin.createUser("bob", "sésame");
  const bob = { principal: "User:bob", operation: "describe" } as const;
  await admin.createAcls([
    { ...bob, resourceType: "topic", resourceName: "orders" },
    { ...bob, resourceType: "group", resourceName: "*" },
    { ...bob, resourceType: "transactional-id", resourceName: "*" },
  ]);
  await Promise.all([write("orders", 0, 5), write("orders", 1, 7), write("salaries", 0, 9)]);
  await admin.alterGroupOffsets("billing", [{ topic: "orders", partition: 0, offset: 5 }]);
  stuck = new Consumer({ ...cluster.clientOptions, groupId: "billing", enableAutoCommit: false });
  await stuck.subscribe({ topics: ["orders"] });
});
afterAll(async () => {
  await browser?.close();
  await Promise.all([stuck?.close(), producer?.close(), admin?.close()]);
  await cluster?.stop();
});
beforeEach(async () => {
  ({ page, defects } = await openTab(browser, { ignoreHTTPSErrors: true, viewport: VIEWPORT }));
});
afterEach(async () => {
  await page.close();
  expect(defects).toEqual([]);
});

const shows = (text: string | RegExp) => page.getByText(text).first().waitFor();
const follow = (name: string) => page.getByRole("link", { name, exact: true }).click();
const button = (name: string) => page.getByRole("button", { name, exact: true }).last();
const go = (path: string) => page.goto(`${cluster.httpUrl}/console/${path}`);
const greens = () => page.locator('main [data-tone="good"]').count();

async function open(path: string, user = "admin"): Promise<void> {
  await go(path);
  await page.getByLabel("User name", { exact: true }).fill(user);
  const password = user === "admin" ? cluster.security.password : "sésame";
  await page.getByLabel("Password", { exact: true }).fill(password);
  await button("Log in").click();
  await page.getByLabel("Password", { exact: true }).waitFor({ state: "detached" });
}

async function picture(name: string): Promise<void> {
  const directory = process.env["SCREENSHOTS"];
  if (directory === undefined) return;
  await page.screenshot({ path: `${directory}/groups-${name}.png` });
  await page.setViewportSize(PHONE);
  await page.screenshot({ path: `${directory}/groups-${name}-phone.png` });
  await page.setViewportSize(VIEWPORT);
}

it("aborts only the transaction that it showed", async () => {
  await using payer = new Producer({ ...cluster.clientOptions, transactionalId: "payer" });
  await payer.transaction(async (transaction) => {
    await transaction.send({ topic: "ledger", value: "first" });
    await open("transactions?id=payer");
    await follow("Abort transaction");
    await shows(/--started-at-ms \d+/);
  });
  await button("Abort transaction").click();
  await shows("Already committed");
  await picture("abort");
  await payer.transaction(async (transaction) => {
    await transaction.send({ topic: "ledger", value: "second" });
    await button("Abort transaction").click();
    await shows("Nothing was aborted");
  });
});

it("applies the offsets of the preview, or refuses it as outdated", async () => {
  const visits = { topic: "visits", partition: 0 };
  const committed = async () => (await admin.listGroupOffsets("reports"))[0]?.offset;
  await write("visits", 0, 40);
  await admin.alterGroupOffsets("reports", [{ ...visits, offset: 0 }]);
  await open("groups/reports?dialog=reset");
  await page.getByLabel("Move to").selectOption("timestamp");
  await page.getByLabel("Local time").fill("1960-01-01T00:00");
  await shows("Choose a time from 1970 on.");
  await page.getByLabel("Move to").selectOption("latest");
  await shows("40 skipped");
  await admin.alterGroupOffsets("reports", [{ ...visits, offset: 10 }]);
  await button("Reset offsets").click();
  await shows("Nothing was reset");
  await shows("30 skipped");
  await picture("reset");
  await write("visits", 0, 20);
  await button("Reset offsets").click();
  await shows("Reset the offsets of 1 partition.");
  expect(await committed()).toBe(40);

  await follow("Delete group");
  await shows(/1 committed offset in visits.* 20 unread records/);
  await picture("delete");
  await page.getByLabel("Type the group's id to confirm").fill("reports");
  await admin.alterGroupOffsets("reports", [{ ...visits, offset: 5 }]);
  await button("Delete group").click();
  await shows("The group has changed, so it was not deleted.");
  await shows(/1 committed offset in visits.* 55 unread records/);
  expect(await committed()).toBe(5);
  await button("Delete group").click();
  await shows("Deleted group reports.");
});

it("shows no green and no lag of 0 for a consumer that has never committed in a partition", async () => {
  await open("groups/billing");
  await shows("Not moving");
  await shows("no offset was ever committed");
  expect(await page.locator(".stats dd").first().textContent()).toMatch(/^unknown/);
  expect(await greens()).toBe(0);
  expect(await accessibilityViolations(page)).toEqual([]);
  await picture("stuck");
  for (const path of ["topics/orders/consumers", "groups"]) {
    await go(path);
    await page.getByRole("row", { name: /billing.*Not moving.*unknown/ }).waitFor();
  }
});

it("tells a user of few rights what is hidden, and why an action is unavailable", async () => {
  await admin.alterGroupOffsets("payroll", [
    { topic: "orders", partition: 0, offset: 2 },
    { topic: "salaries", partition: 0, offset: 0 },
  ]);
  await open("groups", "bob");
  await page.getByRole("row", { name: /payroll.*hidden topics.*at least 3/ }).waitFor();
  await picture("list");
  await follow("payroll");
  await shows("topics that you may not describe");
  await expect.poll(() => button("Reset offsets").getAttribute("title")).toContain("Read on group");
  expect(await button("Delete group").getAttribute("title")).toContain("Delete on group");
  await picture("hidden");

  await using payer = new Producer({ ...cluster.clientOptions, transactionalId: "payer" });
  await payer.transaction(async (transaction) => {
    await transaction.send({ topic: "ledger", value: "third" });
    await go("transactions?id=payer");
    await page.getByRole("dialog").getByText("topics that you may not describe").waitFor();
    await expect.poll(() => button("Abort transaction").getAttribute("title")).toContain("Write");
  });
});

it("does not show a list as complete while a coordinator is dead", async () => {
  await stuck.close();
  await cluster.killBroker(3);
  await expect
    .poll(async () => (await admin.describeTopics(["__consumer_offsets"]))[0]?.partitions, {
      timeout: 30_000,
    })
    .toContainEqual(expect.objectContaining({ leader: -1 }));
  // Bob may not describe that topic, so only the brokers can tell him.
  await open("groups?search=absent", "bob");
  await shows("some groups are missing");
  await shows("The list is incomplete");
  await picture("dead");
});
