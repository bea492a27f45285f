/** Drives every page of the console in Chromium, against one cluster of three brokers. */
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { promisify } from "node:util";
import type { Browser, Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { Admin, deserializers, Producer, QueueConsumer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { accessibilityViolations, launchBrowser, openTab, PHONE } from "./browser.ts";
import { ORDERS_COUNT, openShop } from "./shop.ts";

const MARKUP = `<img src=x onerror=alert(1)><script>alert(2)</script>`;
const BIG_NUMBERS = '{"id":9007199254740993123,"price":0.10000000000000000001}';

let cluster: Cluster;
let browser: Browser;
let admin: Admin;
let producer: Producer;
let closeShop: () => Promise<void>;
let page: Page;
let defects: string[];

beforeAll(async () => {
  [cluster, browser] = await Promise.all([
    startCluster({ properties: { "group.initial.rebalance.delay.ms": 0 } }),
    launchBrowser(),
  ]);
  const { bootstrapServers } = cluster;
  admin = new Admin({ bootstrapServers });
  producer = new Producer({ bootstrapServers });
  closeShop = await openShop(bootstrapServers);
});

afterAll(async () => {
  await browser?.close();
  await Promise.all([closeShop?.(), admin?.close(), producer?.close()]);
  await cluster?.stop();
});

beforeEach(async () => {
  ({ page, defects } = await openTab(browser));
});

afterEach(async () => {
  await page.close();
  expect(defects).toEqual([]);
});

const origin = (broker = 1): string => cluster.httpUrlOf(broker);
const open = (path: string): Promise<unknown> => page.goto(`${origin()}/console/${path}`);
const shows = (text: string | RegExp, within: Page | Locator = page): Promise<void> =>
  within.getByText(text).first().waitFor();
const dialog = (): Locator => page.getByRole("dialog");
const field = (label: string): Locator => dialog().getByLabel(label, { exact: true });
const button = (name: string): Locator => page.getByRole("button", { name, exact: true });
const link = (name: string): Locator => page.getByRole("link", { name, exact: true });
const column = (index: number): Promise<string[]> =>
  page.locator(`main tbody tr:not(.spacer) td:nth-child(${index})`).allTextContents();
const [OFFSET, KEY, VALUE] = [3, 4, 5];

/** The text of the elements that are too small for it. */
const clipped = (selector: string): Promise<string[]> =>
  page
    .locator(selector)
    .evaluateAll((all) =>
      all
        .filter(
          (each) => each.scrollWidth > each.clientWidth || each.scrollHeight > each.clientHeight,
        )
        .map((each) => each.textContent),
    );

async function expectAccessible(): Promise<void> {
  expect(await accessibilityViolations(page)).toEqual([]);
}

async function submit(action: string): Promise<void> {
  await dialog().getByRole("button", { name: action, exact: true }).click();
  await dialog().waitFor({ state: "detached" });
}

async function bash(line: string): Promise<string> {
  const script = `ottla() { "${process.execPath}" dist/cli/main.js "$@"; }\n${line}`;
  return (await promisify(execFile)("bash", ["-c", script])).stdout;
}

/** Runs the command line that the dialog or page shows. */
async function runShownCommand(within: Page | Locator = dialog()): Promise<string> {
  const command = within.locator(".command pre").filter({ hasText: " -b " }).first();
  return await bash((await command.textContent()) ?? "");
}

/** The keys, values and headers of a topic, as the command prints them. */
async function contentsOf(topic: string): Promise<unknown[]> {
  const lines = await bash(
    `ottla consume ${topic} --from beginning --until end --output json -b ${cluster.bootstrapServers[0]}`,
  );
  return lines
    .split("\n")
    .filter(Boolean)
    .map((line) => {
      const { key, value, headers } = JSON.parse(line);
      return { key, value, headers };
    });
}

describe("the shell", () => {
  it("leads from / to the cluster's health, within 100 KB", async () => {
    await page.goto(origin());
    await shows("The cluster is healthy.");
    await page.locator(".chart canvas").waitFor();
    await page.getByLabel("Replicas of orders").waitFor();
    expect(page.url()).toBe(`${origin()}/console/`);
    const sizes = await page.evaluate<number[]>(
      'performance.getEntries().filter(({ name }) => name.includes("/console/")).map((each) => each.encodedBodySize)',
    );
    expect(sizes.length).toBeGreaterThan(3);
    expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(100_000);
    await expect.poll(() => column(2)).toEqual(["Alive", "Alive", "Alive"]);
    await shows(/User topics\s*3\s*All partitions/);
    await expect
      .poll(async () => {
        await producer.send({ topic: "customers", key: "alice", value: "{}" });
        return await page.locator(".chart-figure").textContent();
      })
      .toMatch(/^[1-9]\d* records\/s/);
    await expectAccessible();
  });

  it("is usable by keyboard, and the back button closes a dialog", async () => {
    await open("topics");
    await link("orders").waitFor();
    for (const key of ["Tab", "Enter", "Tab", "Enter"]) await page.keyboard.press(key);
    await dialog().waitFor();
    await page.keyboard.type("typed");
    expect(await field("Name").inputValue()).toBe("typed");
    await page.keyboard.press("Escape");
    await dialog().waitFor({ state: "detached" });
    expect(await page.locator(":focus").textContent()).toBe("Create topic");
    await page.keyboard.press("Enter");
    await dialog().waitFor();
    await page.goBack();
    await dialog().waitFor({ state: "detached" });
  });

  it("remembers the chosen theme", async () => {
    await open("");
    await button("Use the dark theme").click();
    await page.reload();
    await button("Use the light theme").waitFor();
    expect(await page.locator("html").getAttribute("data-theme")).toBe("dark");
  });

  it("names what it cannot find", async () => {
    for (const [path, title] of [
      ["nowhere", "Page not found"],
      ["topics/no.such.topic", "Topic not found"],
      ["groups/no-such-group", "Group not found"],
      ["queues/billing", "Queue not found"],
      ["brokers/99", "Broker not found"],
    ] as const) {
      await open(path);
      await shows(title);
    }
    await expectAccessible();
  });

  it("fits every page on a phone", async () => {
    await page.setViewportSize(PHONE);
    for (const path of [
      "",
      "topics",
      "topics/orders",
      "topics/orders/partitions",
      "topics/orders/consumers",
      "topics/orders/settings",
      "groups",
      "groups/billing",
      "queues",
      "streams",
      "connectors",
      "schedules",
      "brokers",
      "brokers/1",
      "transactions",
      "connect",
    ]) {
      await open(path);
      await page.locator("main :is(table, .state, .token-word)").first().waitFor();
      expect([path, await page.evaluate("document.documentElement.scrollWidth")]).toEqual([
        path,
        PHONE.width,
      ]);
    }
    await button("More").click();
    expect(await clipped(".navigation, .navigation > *")).toEqual([]);
    await link("Topics").click();
    await link("Transactions").waitFor({ state: "hidden" });
    await link("orders").click();
    await page.locator("td:nth-child(2)").first().waitFor();
    await expectAccessible();
  });
});

describe("topics", () => {
  it("creates, configures, extends and deletes a topic", async () => {
    await open("topics");
    await link("orders").waitFor();
    await expectAccessible();
    await link("Create topic").click();
    await field("Name").fill("audit");
    await expect
      .poll(() => field("Replication factor").getAttribute("placeholder"))
      .toBe("3 (default)");
    await expect.poll(() => field("Retention").textContent()).toMatch(/^7 d \(default\)/);
    await field("Partitions").fill("2");
    await field("Replication factor").fill("7");
    await field("Retention").selectOption("1 h");
    await field("Settings").fill("max.message.bytes=4096");
    await button("Create topic").click();
    await shows(/7/, dialog().getByRole("alert"));
    await expectAccessible();
    await field("Replication factor").fill("3");
    await submit("Create topic");
    await shows("No records yet");

    await link("Settings").click();
    await link("Edit retention.ms").click();
    expect(await field("Value").inputValue()).toBe("1h");
    await field("Value").fill("2h");
    await submit("Save");
    await shows("7200000 (2 h)");
    await shows("4096 (4 KiB)");
    await expectAccessible();
    expect(await runShownCommand(page)).toMatch(/retention.ms +DYNAMIC_TOPIC_CONFIG.* 7200000/);
    await link("Edit retention.ms").click();
    await field("Restore the default").check();
    await submit("Save");
    await page.getByText("7200000").waitFor({ state: "detached" });

    await link("Partitions").click();
    await link("Add partitions").click();
    await submit("Add partitions");
    await expect.poll(() => column(3)).toEqual(["In sync", "In sync", "In sync"]);
    await expectAccessible();

    const fill = () =>
      Promise.all(
        [0, 1, 2].map((partition) => producer.send({ topic: "audit", partition, value: "old" })),
      );
    await fill();
    await link("Settings").click();
    await link("Edit retention.ms").click();
    await field("Value").fill("1800000");
    await button("Save").click();
    await shows(/deletes 3 of its 3 records/, dialog().getByRole("alert"));
    await field("Make this change anyway").check();
    await expectAccessible();
    await submit("Save");
    await shows("1800000");
    await link("Empty topic").click();
    await shows("3 records.");
    await runShownCommand();
    expect(await contentsOf("audit")).toEqual([]);
    await fill();
    await open("topics/audit?dialog=empty");
    await shows(/^3 records$/);
    await field("Type the topic's name to confirm").fill("audit");
    await submit("Empty topic");
    await shows("No records yet");

    await link("Delete topic").click();
    await field("Type the topic's name to confirm").fill("audi");
    expect(await button("Delete topic").isDisabled()).toBe(true);
    await page.keyboard.type("t");
    await submit("Delete topic");
    await expect
      .poll(async () => (await admin.listTopics()).map(({ name }) => name))
      .not.toContain("audit");
    expect(page.url()).toBe(`${origin()}/console/topics`);
  });

  it("sorts by a column, and cuts no text while there is space", async () => {
    const long = "warehouse.inventory.adjustments.europe-west.v2";
    await admin.createTopics([{ name: long, partitions: 1 }]);
    await page.setViewportSize({ width: 1280, height: 800 });
    await open("topics");
    await button("Partitions").click();
    await page.reload();
    await expect.poll(() => column(3)).toEqual(["6", "3", "3", "1"]);
    await button("Partitions").click();
    await expect.poll(() => column(3)).toEqual(["1", "3", "3", "6"]);
    expect(await clipped("th, td")).toEqual([]);
  });

  it("lists a topic's consumers, and explains what cannot be done", async () => {
    await open("topics/orders");
    await link("Consumers").click();
    await expect.poll(() => column(1)).toEqual(["billing", "warehouse"]);
    await link("ACLs").click();
    await link("Add ACL").click();
    await shows("An ACL cannot be added", dialog());
    await open("topics/customers/consumers?dialog=empty");
    await shows("No group reads this topic");
    await shows("only compacted", dialog());
  });

  it("keeps a search in the URL", async () => {
    await open("topics");
    await page.getByLabel("Search topics").fill("pay");
    await expect.poll(() => column(1)).toEqual(["payments"]);
    await page.reload();
    await expect.poll(() => column(1)).toEqual(["payments"]);
    await page.getByLabel("Search topics").fill("nothing");
    await shows("No topic matches");
  });
});

describe("records", () => {
  const ids = async (): Promise<number[]> =>
    (await column(VALUE)).map((text) => JSON.parse(text).id - 1000);

  beforeAll(async () => {
    await admin.createTopics([{ name: "odd", partitions: 1 }]);
    for (const record of [
      { key: MARKUP, value: MARKUP, headers: { [MARKUP]: `${MARKUP}\u202e` } },
      { key: "", value: BIG_NUMBERS },
      {
        key: new Uint8Array([0xfe]),
        value: new Uint8Array([0xff, 0, 0x41]),
        headers: { raw: new Uint8Array([0x80]) },
      },
      { value: null },
    ]) {
      await producer.send({ topic: "odd", ...record });
    }
  });

  it("shows the newest first, loads older ones, and seeks by offset and by time", async () => {
    await open("topics/orders");
    await shows(/^100 records$/);
    expect((await ids()).slice(0, 3)).toEqual([1, 2, 3].map((n) => ORDERS_COUNT - n));
    await expectAccessible();
    await button("Load older").click();
    await shows(/^200 records$/);
    await page
      .getByLabel("List of records")
      .evaluate((frame) => frame.scrollTo(0, frame.scrollHeight));
    await expect.poll(async () => (await ids()).at(-1)).toBe(ORDERS_COUNT - 200);
    expect((await ids()).length).toBeLessThan(50);

    await page.getByLabel("Start").selectOption("offset");
    await page.getByLabel("Offset", { exact: true }).fill("17");
    await page.keyboard.press("Enter");
    await expect.poll(async () => (await column(OFFSET))[0]).toBe("17");
    expect(await page.locator(":focus").getAttribute("aria-label")).toBe("Offset");
    const [time = ""] = (await column(1)).slice(10);
    const [id] = (await ids()).slice(10);
    await page.getByLabel("Start").selectOption("time");
    await page
      .getByLabel("Time", { exact: true })
      .fill(time.slice(0, 19).replace(" ", "T").replace(/:00$/, ""));
    await button("Apply and refresh").click();
    await expect.poll(async () => (await ids())[0]).toBe(id);
  });

  it("filters with CEL or a word, and reports a bad expression", async () => {
    await open("topics/orders");
    await page.getByLabel("Filter").fill('value.id < 1004 && headers.source == "app"');
    await page.keyboard.press("Enter");
    await shows(`2 records of ${ORDERS_COUNT} scanned`);
    expect(await ids()).toEqual([3, 0]);
    await page.getByLabel("Filter").fill("1007");
    await page.keyboard.press("Enter");
    await shows(`1 record of ${ORDERS_COUNT} scanned`);
    expect(await ids()).toEqual([7]);
    await page.getByLabel("Filter").fill("value.id <");
    await page.keyboard.press("Enter");
    await shows("filter is not valid", page.getByRole("alert"));
    await shows("By JSON field");
    await expectAccessible();
    await page.goto(`${page.url()}&live=true`);
    await shows("filter is not valid", page.getByRole("alert"));
  });

  it("shows markup as text, keeps every digit, and tells null, empty and binary apart", async () => {
    await open("topics/odd?from=oldest");
    await expect
      .poll(() => column(VALUE))
      .toEqual([MARKUP, BIG_NUMBERS, "Binary ff 00 41", "null"]);
    expect(await column(KEY)).toEqual([MARKUP, "empty", "Binary fe", "null"]);
    await link("Offset 0 of partition 0").click();
    await shows(`${MARKUP}\\u202e`, field("Headers"));
    expect(await page.locator("body img, body script").count()).toBe(0);

    await open("topics/odd?from=offset&at=3&record=0-1");
    expect(await field("Value").locator("pre").textContent()).toBe(
      '{\n  "id": 9007199254740993123,\n  "price": 0.10000000000000000001\n}',
    );
    await expectAccessible();
    await open("topics/odd?record=0-2");
    await shows(/000000\s+ff 00 41\s+\.\.A/);
    await field("Value").getByRole("button", { name: "Base64" }).click();
    await shows("/wBB");
  });

  it("produces a record and sends one again, as the shown commands do", async () => {
    await admin.createTopics([{ name: "-typed", partitions: 1 }]);
    await open("topics/-typed?dialog=produce");
    await field("Key").fill("it's $HOME");
    await field("Value").fill(BIG_NUMBERS);
    await button("Add a header").click();
    await field("Header 1 name").fill("source");
    await field("Header 1 value").fill("a b");
    await expectAccessible();
    await runShownCommand();
    await submit("Send");
    await expect.poll(() => column(VALUE)).toEqual([BIG_NUMBERS, BIG_NUMBERS]);
    expect(await column(KEY)).toEqual(["it's $HOME", "it's $HOME"]);

    await admin.createTopics([{ name: "again", partitions: 1 }]);
    await open("topics/odd?record=0-2");
    await link("Send again").click();
    await field("Topic").fill("again");
    await runShownCommand();
    await submit("Send");
    const original = (await contentsOf("odd"))[2];
    expect(await contentsOf("again")).toEqual([original, original]);
  });

  it("exports what the command prints, and imports it unchanged", async () => {
    await open("topics/odd?dialog=export");
    const downloading = page.waitForEvent("download");
    await submit("Download");
    const file = await (await downloading).path();
    const printed = await bash(
      `ottla consume odd --from beginning --until end --output json -b ${cluster.bootstrapServers[0]}`,
    );
    expect(await readFile(file, "utf8")).toBe(printed);

    await admin.createTopics([{ name: "copy", partitions: 1 }]);
    await open("topics/copy?dialog=import");
    await field("File").setInputFiles({
      name: "bad.ndjson",
      mimeType: "text/plain",
      buffer: Buffer.from(`${printed}{"valeu":1}\n`),
    });
    await button("Import").click();
    await shows("Nothing was imported. Line 5");
    await expectAccessible();
    await field("File").setInputFiles(file);
    await submit("Import");
    await shows("Imported 4 records.");
    expect(await contentsOf("copy")).toEqual(await contentsOf("odd"));
  });

  it("tails 30,000 records with a bounded list, and holds the list while paused", async () => {
    await admin.createTopics([{ name: "flood", partitions: 1 }]);
    await open("topics/flood");
    await button("Live tail").click();
    await shows(/^Live$/);
    for (let sent = 0; sent < 30_000; sent += 5000) {
      await Promise.all(
        Array.from({ length: 5000 }, (_, n) =>
          producer.send({ topic: "flood", value: `{"n":${sent + n}}` }),
        ),
      );
    }
    await shows(/30,000 received.*1,000 shown/);
    expect((await column(OFFSET))[0]).toBe("29999");
    expect((await column(OFFSET)).length).toBeLessThan(50);
    await button("Pause").click();
    await producer.send({ topic: "flood", value: "last" });
    await shows("30,001 received");
    expect((await column(OFFSET))[0]).toBe("29999");
    await button("Resume").click();
    await expect.poll(async () => (await column(VALUE))[0]).toBe("last");
  });
});

describe("groups", () => {
  it("shows members, and refuses to reset a group that has some", async () => {
    await open("groups");
    await link("billing").waitFor();
    await expectAccessible();
    await link("billing").click();
    await link("Members").click();
    await expect.poll(async () => (await column(1)).join()).toMatch(/billing-\d.*,billing-\d/);
    await expectAccessible();
    await link("Reset offsets").click();
    await shows("Stop its consumers first.");
    expect(await button("Reset offsets").isDisabled()).toBe(true);
  });

  it("explains lag, and changes offsets only after the preview", async () => {
    const committed = async (): Promise<number> =>
      (await admin.listGroupOffsets("warehouse")).reduce((sum, { offset }) => sum + offset, 0);
    await open("groups/warehouse");
    await shows("no consumer is running");
    await shows(`${ORDERS_COUNT} records`, page.locator(".stats"));
    await shows(/1\d min/, page.locator(".stats"));
    await expectAccessible();
    await link("Reset offsets").click();
    await field("Move to").selectOption("latest");
    await shows(`0 records read again · ${ORDERS_COUNT} skipped`);
    await expectAccessible();
    expect(await committed()).toBe(0);
    await submit("Reset offsets");
    expect(await committed()).toBe(ORDERS_COUNT);

    await link("Reset offsets").click();
    await field("Move to").selectOption("shift");
    await field("Records").fill("-5");
    const summary = await dialog()
      .getByText(/^[1-9]\d* records read again/)
      .textContent();
    await runShownCommand();
    expect(await committed()).toBe(ORDERS_COUNT - Number.parseInt(summary ?? "", 10));
  });

  it.each([`-a/b?c#d%2F '${MARKUP}`, ".."])("opens and deletes the group %s", async (id) => {
    await admin.alterGroupOffsets(id, [{ topic: "orders", partition: 0, offset: 0 }]);
    await open("groups");
    await link(id).click();
    await shows("no consumer is running");
    expect(await page.locator("h1").textContent()).toBe(id);
    expect(await runShownCommand(page)).toContain("orders");
    await link("Delete group").click();
    await field("Type the group's id to confirm").fill(id);
    await submit("Delete group");
    expect((await admin.listGroups()).map(({ groupId }) => groupId)).not.toContain(id);
  });

  it("shows a long id in full on a phone", async () => {
    const id = "eu-central.warehouse-replenishment-service.v2";
    await admin.alterGroupOffsets(id, [{ topic: "payments", partition: 0, offset: 0 }]);
    await page.setViewportSize(PHONE);
    await open("groups?search=replenishment");
    await link(id).waitFor();
    expect(await clipped("td, .wrapped")).toEqual([]);
    await admin.deleteGroups([id]);
  });

  it("pages through a long list", async () => {
    const offsets = [{ topic: "payments", partition: 0, offset: 0 }];
    await Promise.all(
      Array.from({ length: 120 }, (_, n) => admin.alterGroupOffsets(`many-${100 + n}`, offsets)),
    );
    await open("groups?search=many");
    await shows("1–50 of 120 groups");
    await link("Next page").click();
    await shows("51–100 of 120 groups");
    expect((await column(1))[0]).toBe("many-150");
    await open("groups?search=many&sort=-group");
    await expect.poll(async () => (await column(1))[0]).toBe("many-219");
  });
});

describe("jobs", () => {
  it("counts a queue's jobs, pauses it, and sends dead letters back or discards them", async () => {
    await admin.createTopics(["mails", "mails.dead"].map((name) => ({ name, partitions: 1 })));
    const values = ["later", "a", "b", "c"];
    await Promise.all(values.map((value) => producer.send({ topic: "mails", value })));
    const groupId = `mail/${MARKUP}`;
    await using queue = new QueueConsumer({
      bootstrapServers: cluster.bootstrapServers,
      groupId,
      topics: ["mails"],
      autoOffsetReset: "earliest",
      deadLetterTopic: "mails.dead",
      valueDeserializer: deserializers.string,
    });
    const again: unknown[] = [];
    const run = queue.run({
      concurrency: 1,
      eachMessage: async ({ key, offset, reject, release, value }) => {
        if (offset === 0) await release({ delayMs: 3_600_000 });
        else if (offset < values.length || key !== null) await reject(`${value}: ${MARKUP}`);
        else again.push(value);
      },
    });
    const counts = (): Promise<string[]> => page.locator(".stats dd").allTextContents();
    const errors = page.getByLabel("List of dead letters");

    await open("queues");
    const listed = page.getByRole("row").filter({ hasText: groupId }).locator("td").last();
    await expect.poll(() => listed.textContent()).toBe("3");
    await link(groupId).click();
    await expect.poll(counts).toEqual(["0", "0", "1", "3"]);
    await expect.poll(() => errors.locator("bdi.mono").allTextContents()).toEqual(["c", "b", "a"]);
    await link("Pause").click();
    await submit("Pause");
    await shows(/^Paused$/);
    await shows("The queue is paused.");
    await errors
      .getByRole("row")
      .filter({ hasText: `b: ${MARKUP}` })
      .getByRole("checkbox")
      .check();
    await expectAccessible();
    await page.getByRole("button", { name: "Send selected back" }).click();
    await submit("Send back");
    await expect.poll(counts).toEqual(["1", "0", "1", "2"]);
    await page.getByRole("button", { name: "Send all back" }).click();
    await submit("Send back");
    await shows("Sent 2 dead letters back.");
    expect(again).toEqual([]);
    await link("Resume").click();
    await runShownCommand();
    await expect.poll(() => again).toEqual(["b", "a", "c"]);

    await producer.sendBatch(
      "mails",
      Array.from({ length: 21 }, (_, at) => ({ key: MARKUP, value: `job ${at}` })),
    );
    await expect.poll(counts).toEqual(["0", "0", "1", "21"]);
    await page.keyboard.press("Escape");
    await page.getByLabel("Older letters").click();
    await expect
      .poll(() => errors.locator("bdi.mono").allTextContents())
      .toEqual([MARKUP, "job 0"]);
    await errors.getByRole("row").filter({ hasText: "job 0" }).getByRole("checkbox").check();
    await page.getByRole("button", { name: "Discard selected" }).click();
    await submit("Discard");
    await shows("Discarded 1 dead letter.");
    await expect.poll(counts).toEqual(["0", "0", "1", "20"]);
    await Promise.all([queue.close(), run]);
  });

  it("schedules a record as the shown command does, and cancels it", async () => {
    const pending = async () => (await admin.listSchedules({ topic: "reminders" })).schedules;
    await admin.createTopics([{ name: "reminders", partitions: 1 }]);
    await open("topics/reminders?dialog=produce");
    await field("Value").fill("cart");
    await field("Deliver").selectOption("After a delay");
    await field("Delay").fill("3");
    await field("Unit").selectOption("days");
    await runShownCommand();
    await submit("Schedule");
    await page.getByRole("main").getByRole("link", { name: "Schedules" }).click();
    await expect.poll(() => column(3)).toEqual(["2 d 23 h", "2 d 23 h"]);

    const id = `a/b&c ${MARKUP}`;
    await link("Schedule a record").click();
    await field("Value").fill("run");
    await field("Deliver").selectOption("Repeatedly");
    await field("Cron").fill("99 9 * * *");
    await field("Time zone").fill("Europe/Berlin");
    await field("Schedule id").fill(id);
    await button("Schedule").click();
    await shows("99 9 * * *", dialog().getByRole("alert"));
    await expectAccessible();
    await field("Cron").fill("0 9 29 2 *");
    await runShownCommand();
    const byCommand = await pending();
    expect(byCommand[2]).toMatchObject({ scheduleId: id, timeZone: "Europe/Berlin" });
    await submit("Schedule");
    const replaced = {
      ...byCommand[2],
      revision: expect.not.stringMatching(byCommand[2].revision),
    };
    expect(await pending()).toEqual(byCommand.with(2, replaced));
    await page.reload();
    await link(`Cancel ${id}`).waitFor();
    await expectAccessible();
    await link(`Cancel ${id}`).click();
    await submit("Cancel the record");
    expect(await pending()).toEqual(byCommand.slice(0, 2));
    expect(await contentsOf("reminders")).toEqual([]);
  });
});

describe("the other pages", () => {
  it("shows the quorum, and a broker's listeners and settings", async () => {
    await open("brokers");
    await shows(/^Leader$/, page.getByLabel("Members of the quorum"));
    await expectAccessible();
    await link("Broker 2").first().click();
    await shows(`127.0.0.1:${cluster.portsOf(2).kafkaPort}`);
    await shows(cluster.logDirsOf(2)[0] as string);
    await page.getByLabel("Search settings").fill("node.id");
    await expect.poll(() => column(2)).toEqual([expect.stringMatching(/^2 *$/)]);
    await expectAccessible();
    await page.setViewportSize(PHONE);
    await page.getByLabel("Search settings").fill("controller.quorum.voters");
    await expect.poll(() => column(2)).toEqual([expect.stringContaining(",3@")]);
    expect(await clipped("td, .wrapped")).toEqual([]);
  });

  it("lists an open transaction and aborts it", async () => {
    await open("transactions");
    await shows("No transactions yet");
    const ledger = new Producer({
      bootstrapServers: cluster.bootstrapServers,
      transactionalId: "ledger-1",
    });
    const outcome = ledger.transaction(async (transaction) => {
      await transaction.send({ topic: "payments", partition: 1, value: "pending" });
      await expect.poll(() => column(2)).toEqual(["Open"]);
      await expectAccessible();
      await link("ledger-1").click();
      await shows("payments", dialog());
      await link("Abort transaction").click();
      await button("Abort transaction").click();
      await shows("Aborted the transaction of ledger-1.");
    });
    await expect(outcome).rejects.toMatchObject({ code: "TRANSACTION_ABORTED" });
    await ledger.close();
    await expect.poll(() => column(2)).toEqual(["Aborted"]);
  });

  it("gives snippets that reach this cluster", async () => {
    await open("client-setup");
    await link("Create it").click();
    await submit("Create topic");
    await open("client-setup");
    await shows(`"${cluster.bootstrapServers.join(",")}"`);
    await expectAccessible();
    await link("Python").click();
    await shows(`"${cluster.kafkaBootstrapServers.join(",")}"`);
    await link("Command").click();
    const snippet = page.locator("pre").filter({ hasText: "ottla produce" });
    expect(await bash((await snippet.textContent()) ?? "")).toMatch(/^hello$/m);
  });
});

describe("a broker that dies", () => {
  it("is reported by its own page and by the others, and the tail resumes without a gap", async () => {
    await admin.createTopics([{ name: "steady", partitions: 1 }]);
    await open("topics/steady?live=true");
    await shows(/^Live$/);
    await producer.send({ topic: "steady", value: "before" });
    await shows("before");
    const idle = await openTab(browser);
    await idle.page.goto(`${origin()}/console/`);
    await shows("The cluster is healthy.", idle.page);

    await cluster.killBroker(1);
    await shows("Broker 1, which serves this page, does not answer.");
    await expectAccessible();
    expect(await link("broker 2").getAttribute("href")).toBe(
      `${origin(2)}/console/topics/steady?live=true`,
    );
    await producer.send({ topic: "steady", value: "during" });
    const other = await openTab(browser);
    await other.page.goto(`${origin(2)}/console/`);
    await shows("The cluster is degraded.", other.page);
    await shows(/^Fenced$/, other.page);
    await other.page.getByRole("link", { name: "customers" }).waitFor();
    expect([...(await accessibilityViolations(other.page)), ...other.defects]).toEqual([]);
    await other.page.setViewportSize(PHONE);
    await other.page.goto(`${origin(2)}/console/topics`);
    await shows("6 under-replicated", other.page);
    await other.page.goto(`${origin(2)}/console/brokers/1`);
    await shows("appear when it is back", other.page);
    await other.page.close();
    await shows("The cluster's state is unknown.", idle.page);
    await shows(/^As of /, idle.page);
    expect(await idle.page.getByRole("main").innerText()).not.toMatch(/healthy|Alive|Live/);
    // This section's code is still on the broker.
    await idle.page.getByRole("link", { name: "Groups" }).click();
    await shows("The broker did not send this page.", idle.page);
    await shows("does not answer", idle.page);

    await cluster.startBroker(1);
    await page.getByText("does not answer").waitFor({ state: "detached" });
    await producer.send({ topic: "steady", value: "after" });
    await expect.poll(() => column(VALUE)).toEqual(["after", "during", "before"]);
    await shows("billing", idle.page);
    await idle.page.close();
  });
});
