/** Drives the queues' pages in Chromium, through failures and outages. `SCREENSHOTS` names a directory for pictures. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import { Admin, Producer, QueueAdmin, QueueConsumer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { aclOf } from "../unit/server/access/guard/guard-fixture.ts";
import { accessibilityViolations, launchBrowser, openTab, PHONE } from "./browser.ts";

const PASSWORD = "a long enough password";
const CAUSE = "connect ECONNREFUSED smtp.example.com:25";
const PATIENCE = { timeout: 45_000 };
const viewport = { width: 1280, height: 800 };

let cluster: Cluster;
let admin: Admin;
let queues: QueueAdmin;
let producer: Producer;
let browser: Browser;
let page: Page;
let defects: string[];
const workers: QueueConsumer[] = [];
let isMailBroken = true;

function work(name: string, options: object, eachMessage: () => void): void {
  const worker = new QueueConsumer({
    ...cluster.clientOptions,
    groupId: name,
    topics: [name],
    ...options,
  });
  worker.on("error", () => undefined);
  workers.push(worker);
  void worker.run({ eachMessage });
}

function fail(): void {
  throw new Error(CAUSE);
}

const addJobs = (topic: string, length: number) =>
  producer.sendBatch(
    topic,
    Array.from({ length }, (_, at) => ({ value: `job ${at}` })),
  );
const untilDead = (name: string, count: number) =>
  eventually(
    `${name} has ${count} letters`,
    async () => (await queues.describe(name).catch(() => null))?.dead === count,
  );

beforeAll(async () => {
  // With one replica, a dead broker takes its groups along.
  const properties = { "offsets.topic.replication.factor": 1 };
  const topics = ["mail", "bills", "photos"].map((name) => ({ name, partitions: 1 }));
  [cluster, browser] = await Promise.all([
    startCluster({ secure: true, topics, properties }),
    launchBrowser(),
  ]);
  admin = new Admin(cluster.clientOptions);
  queues = new QueueAdmin(cluster.clientOptions);
  producer = new Producer(cluster.clientOptions);
  await admin.createUser("viewer", PASSWORD);
  const rights = [
    "describe-configs group mail",
    "describe group mail",
    "describe topic mail",
    "describe-configs group bills",
    "describe group bills",
  ];
  await admin.createAcls(rights.map((right) => aclOf("viewer", right)));
  await Promise.all([addJobs("mail", 3), addJobs("bills", 25), addJobs("photos", 7)]);
  work("mail", { deliveryCountLimit: 15 }, () => {
    if (isMailBroken) fail();
  });
  for (const name of ["bills", "photos"])
    work(name, { deliveryCountLimit: 1, deadLetterTopic: "dead" }, fail);
  await Promise.all([untilDead("bills", 25), untilDead("photos", 7)]);
});
afterAll(async () => {
  await Promise.all([browser?.close(), admin?.close(), queues?.close(), producer?.close()]);
  await Promise.allSettled(workers.map((worker) => worker.close({ timeoutMs: 0 })));
  await cluster?.stop({ graceful: false });
});
beforeEach(async () => {
  ({ page, defects } = await openTab(browser, { ignoreHTTPSErrors: true, viewport }));
});
afterEach(async () => {
  await page.close();
  expect(defects).toEqual([]);
});

const shows = (words: string | RegExp) => page.getByText(words).first().waitFor();
const button = (name: string) => page.getByRole("button", { name, exact: true });
const figures = () =>
  page
    .locator(".stats dd")
    .allInnerTexts()
    .then((all) => all.map((one) => one.split(/\s*:/)[0]));
const greenCount = () => page.locator('main [data-tone="good"]').count();

async function logIn(user: string, path: string, url = cluster.httpUrl): Promise<void> {
  await page.goto(`${url}/console/${path}`);
  await page.getByLabel("User name", { exact: true }).fill(user);
  const password = user === "admin" ? cluster.security.password : PASSWORD;
  await page.getByLabel("Password", { exact: true }).fill(password);
  await button("Log in").click();
}

async function look(name: string): Promise<void> {
  const directory = process.env["SCREENSHOTS"];
  if (directory !== undefined) await page.screenshot({ path: `${directory}/queues-${name}.png` });
  expect(await accessibilityViolations(page)).toEqual([]);
}

it("tells a user of few rights what is hidden, and why an action is unavailable", async () => {
  await logIn("viewer", "queues/mail");
  await shows(/^Failing$/);
  expect(await page.locator("main").innerText()).not.toContain(CAUSE);
  expect(await button("Pause").getAttribute("title")).toContain("AlterConfigs on group mail");
  await page.goto(`${cluster.httpUrl}/console/queues/bills`);
  await shows("topics that you may not describe");
  await shows("It needs Read on topic dead");
  expect(await figures()).toEqual(Array(4).fill("unknown"));
  expect(await greenCount()).toBe(0);
  await look("viewer");
});

it("shows the last error of a queue that finishes no job, and is green once it does", async () => {
  await logIn("admin", "queues/mail");
  await shows(/^Failing$/);
  await shows(CAUSE);
  expect(await greenCount()).toBe(0);
  await look("failing");
  for (const id of cluster.brokerIds) expect(cluster.logOf(id)).not.toContain(CAUSE);
  isMailBroken = false;
  await addJobs("mail", 1);
  await shows(/^Running$/);
  await page.getByRole("link", { name: "Pause", exact: true }).click();
  await queues.pause("mail");
  await shows("The queue is paused.");
  await button("Pause").click();
  await shows("Queue mail was already paused.");
  await queues.resume("mail");
});

it("keeps a selection across pages, and changes only the letters that it counted", async () => {
  await logIn("admin", "queues/bills");
  await shows("25 dead letters in");
  const boxes = page.getByLabel("List of dead letters").getByRole("checkbox");
  await page
    .getByRole("cell", { name: new RegExp(`^(Error: )?${CAUSE}`) })
    .first()
    .waitFor();
  await boxes.first().check();
  await button("Older letters").click();
  await expect.poll(() => boxes.count(), PATIENCE).toBe(5);
  await boxes.first().check();
  await shows("2 selected");
  await look("letters");
  await page.setViewportSize(PHONE);
  await boxes.first().scrollIntoViewIfNeeded();
  await look("phone");
  expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(PHONE.width);
  await page.setViewportSize(viewport);
  await button("Discard selected").click();
  await queues.discard("bills", {
    letters: (await queues.deadLetters("bills", { limit: 1 })).letters,
  });
  await button("Discard").click();
  await shows(/Discarded 1 dead letter\. 1 selected letter had been/);
  await look("partly");
  await button("Cancel").click();
  await button("Clear").click();

  await shows("23 dead letters in");
  await button("Discard all").click();
  await addJobs("bills", 2);
  await shows("25 dead letters in");
  await shows("Discard 23 dead letters");
  await button("Discard").click();
  await shows("Discarded 23 dead letters.");
  await shows("2 dead letters in");

  await button("Send all back").click();
  await queues.redrive("bills");
  await button("Send back").click();
  await shows("No dead letter is left to be sent back.");
  await untilDead("photos", 7);
});

it("counts the workers again after all brokers were frozen", async () => {
  for (const id of cluster.brokerIds) cluster.freezeBroker(id);
  await sleep(15_000);
  for (const id of cluster.brokerIds) cluster.thawBroker(id);
  await logIn("admin", "queues/mail");
  await shows(/^Running$/);
  await shows("1 worker");
});

it("shows the jobs as unknown while a leader or the coordinator is down", async () => {
  const [{ coordinator }] = await admin.describeGroups(["mail"]);
  const [leader, other] = cluster.brokerIds.filter((id) => id !== coordinator);
  await admin.createTopics([{ name: "single", assignment: [[leader]] }]);
  await addJobs("single", 1);
  work("mail", { topics: ["single"] }, () => undefined);
  await expect
    .poll(async () => (await queues.describe("mail")).partitions.length, PATIENCE)
    .toBe(2);
  await logIn("admin", "queues/mail", cluster.httpUrlOf(other));
  await cluster.killBroker(leader);
  await shows(/single-0/);
  await expect
    .poll(async () => (await figures()).slice(0, 2), PATIENCE)
    .toEqual(["unknown", "unknown"]);
  await cluster.startBroker(leader);
  await cluster.killBroker(coordinator);
  await shows("The workers are unknown");
  expect((await figures()).slice(0, 3)).toEqual(Array(3).fill("unknown"));
  expect(await greenCount()).toBe(0);
  await look("outage");
  expect(await queues.describe("mail")).toMatchObject({ workers: null, jobs: { waiting: null } });
});
