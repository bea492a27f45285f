/** A topic's settings, confirmations and figures, in Chromium and through the other entrances. */
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { ottla as run } from "../support/cli.ts";
import { accessibilityViolations, launchBrowser, openTab, PHONE } from "./browser.ts";

const WAIT = { timeout: 30_000 };
const SCREEN = { width: 1280, height: 800 };

let cluster: Cluster;
let admin: Admin;
let producer: Producer;
let browser: Browser;
let page: Page;
let defects: string[];

beforeAll(async () => {
  [cluster, browser] = await Promise.all([
    startCluster({ brokers: 3, secure: true }),
    launchBrowser(),
  ]);
  admin = new Admin(cluster.clientOptions);
  producer = new Producer(cluster.clientOptions);
  ({ page, defects } = await openTab(browser, { ignoreHTTPSErrors: true, viewport: SCREEN }));
  await logIn("admin", cluster.security.password);
}, 120_000);
afterAll(async () => {
  await browser?.close();
  await Promise.all([producer?.close(), admin?.close()]);
  await cluster?.stop();
});
beforeEach(() => page.setViewportSize(SCREEN));
afterEach(() => expect(defects).toEqual([]));

const open = (path: string) => page.goto(`${cluster.httpUrl}/console/${path}`);
const shows = (text: string | RegExp) => page.getByText(text).first().waitFor();
const button = (name: string) => page.getByRole("button", { name, exact: true });
const field = (label: string) => page.getByLabel(label, { exact: true });
const confirmName = (name: string) => field("Type the topic's name to confirm").fill(name);

async function logIn(user: string, password: string): Promise<void> {
  await open("topics");
  await field("User name").fill(user);
  await field("Password").fill(password);
  await button("Log in").click();
  await page.getByRole("heading", { name: "Topics", exact: true }).waitFor();
}

async function picture(name: string): Promise<void> {
  const directory = process.env["SCREENSHOTS"];
  if (directory !== undefined) await page.screenshot({ path: `${directory}/topics-${name}.png` });
}

async function losses(): Promise<string[]> {
  const list = page.getByRole("list", { name: "What will be lost" });
  await list.waitFor();
  return await list.getByRole("listitem").allTextContents();
}

async function fill(topic: string, count: number, partition = 0): Promise<void> {
  const record = { topic, partition, key: "key", value: "x".repeat(1_000) };
  await Promise.all(Array.from({ length: count }, () => producer.send(record)));
}

async function settingOf(name: string, key: string): Promise<string | undefined> {
  const [described] = await admin.describeConfigs([{ type: "topic", name }]);
  return described?.entries.find((entry) => entry.key === key)?.value;
}

async function startOf(topic: string, partition = 0): Promise<number | undefined> {
  return (await admin.listOffsets([{ topic, partition, offset: "beginning" }]))[0]?.offset;
}

function ottla(line: string): ReturnType<typeof run> {
  const { caFile, password } = cluster.security;
  const login = ["-b", cluster.bootstrapServers.join(), "--ca-file", caFile, "--username", "admin"];
  return run([...line.split(" "), ...login], { environment: { OTTLA_PASSWORD: password } });
}

async function edit(topic: string, key: string, value?: string): Promise<void> {
  await open(`topics/${topic}/settings?dialog=setting&item=${key}`);
  await (value === undefined ? field("Restore the default").check() : field("Value").fill(value));
}

it("takes units, stores plain numbers, and says when nothing has changed", async () => {
  await open("topics?dialog=create");
  await field("Name").fill("units");
  await field("Settings").fill("retention.ms=3d\nretention.bytes=1GiB");
  await shows("retention.ms is 3 d. retention.bytes is 1 GiB.");
  await button("Create topic").click();
  await shows("Created topic units.");
  await expect.poll(() => settingOf("units", "retention.ms"), WAIT).toBe("259200000");
  expect(await settingOf("units", "retention.bytes")).toBe("1073741824");

  await edit("units", "retention.ms", "6M");
  await button("Save").click();
  await shows('retention.ms is "6M"; expected milliseconds, or a duration such as 7d');
  await field("Value").fill("72h");
  await button("Save").click();
  await shows("retention.ms is already 3 d.");

  await open("topics/units/settings?dialog=setting&item=segment.ms");
  expect(await field("Value").inputValue()).toBe("7d");
  await button("Save").click();
  await shows("segment.ms is already 7 d.");

  await edit("units", "max.message.bytes", "50MB");
  await button("Save").click();
  await shows("is beyond what Ottla supports");
  expect((await ottla("topic alter units -c retention.ms=3d")).stderr).toContain("nothing to do");
  expect((await ottla("config describe -t units retention.ms")).stdout).toContain("259200000 (3d)");
});

it("asks before a setting deletes records, also if it restores a default", async () => {
  await admin.createTopics([
    { name: "kept", partitions: 1 },
    { name: "forever", partitions: 1, configs: { "retention.ms": -1 } },
    { name: "table", partitions: 1, configs: { "cleanup.policy": "compact" } },
  ]);
  await Promise.all(["kept", "forever", "table"].map((topic) => fill(topic, 5)));
  for (const [topic, key, value, loss] of [
    ["kept", "retention.bytes", "1KiB", /deletes \d+ of its \d+ bytes/],
    ["kept", "cleanup.policy", "compact", /turns compaction on for its 5 records/],
    ["forever", "retention.ms", undefined, /turns retention on for its 5 records/],
    ["table", "cleanup.policy", undefined, /turns retention on for its 5 records/],
    ["kept", "retention.ms", "7", /deletes 5 of its 5 records within an hour/],
  ] as const) {
    const before = await settingOf(topic, key);
    await edit(topic, key, value);
    await button("Save").click();
    await shows(loss);
    expect(await settingOf(topic, key)).toBe(before);
  }
  await shows("This is 7 ms.");
  await picture("retention");
  await field("Make this change anyway").check();
  await button("Save").click();
  await shows("Changed retention.ms to 7 ms.");
  await shows("for days, write 7d");
});

it("empties only what it showed, and names all that a deletion loses", async () => {
  const topic = "orders";
  await admin.createTopics([{ name: topic, partitions: 2 }]);
  await fill(topic, 5);
  await admin.alterGroupOffsets("billing", [{ topic, partition: 0, offset: 1 }]);
  await admin.alterShareGroupOffsets("mail", [{ topic, partition: 0, startOffset: 2 }]);

  await open(`topics/${topic}/consumers?dialog=end-hold&item=mail`);
  expect((await losses())[0]).toContain("The protection of 3 records");
  await picture("hold");

  await open(`topics/${topic}?dialog=empty`);
  expect(await losses()).toEqual([
    "5 records.",
    "4 records that group billing has not read.",
    "3 unfinished jobs of queue mail.",
  ]);
  await fill(topic, 2);
  await confirmName(topic);
  await button("Empty topic").click();
  await shows("It keeps 2 later records.");
  expect(await startOf(topic)).toBe(5);

  await open(`topics/${topic}?dialog=delete`);
  await losses();
  await admin.createSchedule({ topic, scheduleId: "later", value: "x", delayMs: 3_600_000 });
  await confirmName(topic);
  await button("Delete topic").click();
  await shows("what would be lost has changed since it was shown");
  await expect.poll(losses, WAIT).toContain("1 pending schedule.");
  expect(await losses()).toContain("The offsets of group billing, which has not read 2 records.");
  expect(await accessibilityViolations(page)).toEqual([]);
  await picture("delete");
  await page.setViewportSize(PHONE);
  await picture("delete-phone");
  const { stdout } = await ottla(`topic delete ${topic} --dry-run`);
  for (const sentence of await losses()) expect(stdout).toContain(sentence);
  // Further records are of a kind that was shown, but nobody has agreed to lose them.
  await fill(topic, 1);
  await button("Delete topic").click();
  await expect.poll(losses, WAIT).toContain("3 records.");
  await page.getByLabel("The topic is in use").check();
  await fill(topic, 1);
  await button("Delete topic").click();
  await shows("Deleted topic orders.");
});

it("leaves a topic alone that was created again under the name", async () => {
  const name = "again";
  const [first] = await admin.createTopics([{ name, partitions: 1 }]);
  await fill(name, 1);
  await open(`topics/${name}?dialog=delete`);
  await losses();
  await confirmName(name);
  // The page must not notice the gap, which would close the dialog.
  await page.route(`**/api/v1/topics/${name}`, () => {});
  await admin.deleteTopics([{ id: first!.id }]);
  await admin.createTopics([{ name, partitions: 1 }]);
  await using writer = new Producer(cluster.clientOptions);
  await writer.send({ topic: name, value: "new" });
  await button("Delete topic").click();
  await shows("the topic that was shown has been deleted");
  await page.unrouteAll();
  expect((await ottla(`topic delete ${name} --id=${first!.id}`)).stderr).toContain(
    "PREVIEW_OUTDATED",
  );
  const deletion = { topic: name, topicId: first!.id, partition: 0, beforeOffset: 1 };
  await expect(admin.deleteRecords([deletion])).rejects.toMatchObject({ code: "PREVIEW_OUTDATED" });
  expect(await startOf(name)).toBe(0);
});

it("names dead letters and a streams application's state", async () => {
  await admin.createTopics([
    { name: "jobs", partitions: 1 },
    { name: "dlq.jobs", partitions: 1, configs: { "errors.deadletterqueue.group.enable": true } },
    { name: "shop-sums-changelog", partitions: 1 },
  ]);
  await admin.alterGroupConfigs("workers", { "errors.deadletterqueue.topic.name": "dlq.jobs" });
  await admin.alterShareGroupOffsets("workers", [{ topic: "jobs", partition: 0, startOffset: 0 }]);
  await fill("dlq.jobs", 2);
  const { stdout } = await ottla("topic delete jobs dlq.jobs shop-sums-changelog --dry-run");
  expect(stdout).toContain(
    "The topic to which up to 2 dead letters of queue workers would be sent back.",
  );
  expect(stdout).toContain("The jobs in up to 2 dead letters of queue workers.");
  expect(stdout).toContain("The state of a streams application");
});

it("lists the largest topic first, with a total", async () => {
  await admin.createTopics([{ name: "weighty", partitions: 1 }]);
  await fill("weighty", 500);
  const { stderr, stdout } = await ottla("topic list");
  const names = stdout.split("\n").map((line) => line.split(" ")[0]);
  expect(names.indexOf("weighty")).toBeLessThan(names.indexOf("table"));
  expect(stderr).toMatch(/^total: \d+ topics with /);
  await open("topics?internal");
  await shows("__scheduled");
  await expect.poll(() => page.getByText("not answering").count(), WAIT).toBe(0);
});

it("tells a user of few rights what is hidden, and why a button is off", async () => {
  await admin.createUser("carol", "secret");
  const rule = { principal: "User:carol", resourceType: "topic" } as const;
  await admin.createAcls([
    { ...rule, resourceName: "table", operation: "read" },
    { ...rule, resourceName: "table", operation: "describe-configs" },
    { ...rule, resourceName: "forever", operation: "delete" },
  ]);
  const own = page;
  const tab = await openTab(browser, { ignoreHTTPSErrors: true, viewport: SCREEN });
  page = tab.page;
  try {
    await logIn("carol", "secret");
    await open("topics/table/settings");
    await shows("You cannot change these settings. It needs AlterConfigs on topic table.");
    expect(await button("Produce").getAttribute("title")).toContain(
      "It needs Write on topic table",
    );
    await picture("reader");
    await open("topics/forever?dialog=delete");
    expect(await losses()).toEqual(["5 records.", expect.stringContaining("you may not describe")]);
    expect(tab.defects).toEqual([]);
  } finally {
    await page.close();
    page = own;
  }
});

it("reports a dead leader's partition as not emptied, and nothing as in sync without an answer", async () => {
  await admin.createTopics([
    { name: "split", assignment: [[1], [3]] },
    {
      name: "spread",
      assignment: [
        [1, 2, 3],
        [2, 1, 3],
      ],
    },
  ]);
  await Promise.all([fill("split", 3, 0), fill("split", 4, 1), fill("spread", 1, 1)]);
  await open("topics/split?dialog=empty");
  expect(await losses()).toEqual(["7 records."]);
  await confirmName("split");
  // Without a majority, the metadata keeps these two as leaders and in the ISR.
  await Promise.all([cluster.killBroker(2), cluster.killBroker(3)]);
  await button("Empty topic").click();
  await shows(
    "records were deleted in 1 of 2 partitions, and may remain in partition 1: the partition's leader did not answer",
  );
  await picture("partly");

  await open("topics/spread/partitions");
  await shows("2 not answering");
  await shows("Leader not answering");
  await shows("records unknown");
  expect(await page.locator('main .badge[data-tone="good"]').count()).toBe(0);
  await picture("outage");
});
