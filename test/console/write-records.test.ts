/** Drives producing, importing, scheduling and changing schemas in Chromium. `SCREENSHOTS` names a directory for pictures. */
import type { Browser, Locator, Page, Route } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import { Admin, Producer, QueueConsumer } from "../../src/client/index.ts";
import { SchemaRegistry } from "../../src/client/schema/index.ts";
import { partitionOfKey } from "../../src/core/base/murmur2.ts";
import { frame } from "../../src/schema/framing.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { accessibilityViolations, launchBrowser, openTab, PHONE } from "./browser.ts";

const SCREEN = { width: 1280, height: 800 };
const PASSWORD = "sésame";

let cluster: Cluster;
let admin: Admin;
let producer: Producer;
let registry: SchemaRegistry;
let browser: Browser;
let page: Page;
let defects: string[];

beforeAll(async () => {
  [cluster, browser] = await Promise.all([
    startCluster({ brokers: 1, secure: true, autoCreateTopics: true }),
    launchBrowser(),
  ]);
  admin = new Admin(cluster.clientOptions);
  producer = new Producer(cluster.clientOptions);
  const { caFile, password } = cluster.security;
  const auth = { username: "admin", password };
  registry = new SchemaRegistry({ url: cluster.httpUrl, tls: { caFile }, auth });
  const names = ["bulk", "edited", "avro", "later", "jobs"];
  await admin.createTopics(names.map((name) => ({ name, partitions: 1 })));
  await registry.register("avro-value", { schemaType: "AVRO", schema: '"int"' });
});
afterAll(async () => {
  await Promise.all([browser?.close(), admin?.close(), producer?.close()]);
  await cluster?.stop();
});
beforeEach(async () => {
  // The browser does not know the cluster's own authority.
  ({ page, defects } = await openTab(browser, { ignoreHTTPSErrors: true, viewport: SCREEN }));
});
afterEach(async () => {
  await page.close();
  expect(defects).toEqual([]);
});

const open = (path: string) => page.goto(`${cluster.httpUrl}/console/${path}`);
const dialog = (): Locator => page.getByRole("dialog");
const field = (label: string): Locator => dialog().getByLabel(label, { exact: true });
const press = (name: string) => page.getByRole("button", { name, exact: true }).click();
const follow = (name: string) => page.getByRole("link", { name, exact: true }).click();
const shows = (text: string | RegExp) => page.getByText(text).first().waitFor();

/** Waits for a message that is not green. */
async function warns(text: string | RegExp): Promise<void> {
  await page.locator('[data-tone]:not([data-tone="good"])', { hasText: text }).first().waitFor();
}

async function openAs(path: string, user = "admin"): Promise<void> {
  await open(path);
  await page.getByLabel("User name").fill(user);
  await page.getByLabel("Password").fill(user === "admin" ? cluster.security.password : PASSWORD);
  await press("Log in");
}

async function stored(topic: string) {
  const target = `/api/v1/topics/${topic}/records?limit=10000&encoding=text`;
  return (await page.evaluate<{ records }>(`fetch("${target}").then((r) => r.json())`)).records;
}

async function picture(name: string): Promise<void> {
  const directory = process.env["SCREENSHOTS"];
  if (directory !== undefined) await page.screenshot({ path: `${directory}/write-${name}.png` });
}

const choose = (lines: readonly string[], name = "dump.jsonl") =>
  field("File").setInputFiles({
    name,
    mimeType: "text/plain",
    buffer: Buffer.from(lines.join("\r\n")),
  });
const numberedLines = (length: number) =>
  Array.from({ length }, (_, n) => JSON.stringify({ value: `v${n}`, timestamp: n }));
const storedLines = async (topic: string) =>
  (await stored(topic)).map(({ timestamp, value }) => JSON.stringify({ value, timestamp }));

it("checks a whole file, repeats a lost request, and names the line for the rest after Escape", async () => {
  const lines = numberedLines(5000);
  await openAs("topics/bulk?dialog=import");
  await choose(lines.with(1500, '{"value":{"base64":"!"}}'));
  await press("Import");
  await warns(/Nothing was imported. Line 1501.*base64/);
  expect(await stored("bulk")).toEqual([]);

  let writesCount = 0;
  await page.route(/\/import\?/, async (route) => {
    const response = await route.fetch();
    if (++writesCount === 2) return await route.abort();
    if (writesCount === 4) {
      await page.keyboard.press("Escape");
      await dialog().waitFor({ state: "detached" });
    }
    await route.fulfill({ response });
  });
  await choose(lines);
  await press("Import");
  await warns(
    "It has written lines 1 to 3,000. For the rest, import the file with 3001 as its first line.",
  );
  await picture("import-escape");

  await open("topics/bulk?dialog=import");
  await field("First line").fill("3001");
  await choose(lines);
  await press("Import from line 3,001");
  await shows("Imported 2,000 records from line 3,001 on.");
  expect(await storedLines("bulk")).toEqual(lines);
});

it("names the lines in doubt when its broker is gone, and skips none after the topic is emptied", async () => {
  await admin.createTopics([{ name: "emptied", partitions: 1 }]);
  const lines = numberedLines(3000);
  await page.route(/\/import\?.*firstLine=1001/, async (route) => {
    await route.fetch();
    await route.abort();
  });
  await openAs("topics/emptied?dialog=import");
  await choose(lines);
  await press("Import");
  const progress = "It has written lines 1 to 1,000. It may have written lines 1,001 to 2,000.";
  await warns(progress);
  await picture("import-waiting");
  await page.clock.setFixedTime(Date.now() + 180_000);
  await warns(
    `${progress} For the rest, import the file with 1001 as its first line, which can write lines 1,001 to 2,000 twice.`,
  );
  await picture("import-lost");
  expect(await accessibilityViolations(page)).toEqual([]);
  expect(await field("First line").inputValue()).toBe("1001");
  await choose(lines, "other.jsonl");
  await expect.poll(() => field("First line").inputValue()).toBe("1");

  await page.unrouteAll();
  await admin.deleteRecords([{ topic: "emptied", partition: 0, beforeOffset: 2000 }]);
  await open("topics/emptied?dialog=import");
  await choose(lines);
  await press("Import");
  await shows("Imported 3,000 records.");
  expect(await storedLines("emptied")).toEqual(lines);
});

it("changes only the edited bytes of a record", async () => {
  const headers = [
    { key: "trace", value: "at a\r\nb=c\nd" },
    { key: "source", value: "app" },
    { key: "none", value: null },
  ];
  await producer.send({ topic: "edited", key: "k\r\n1", value: "one\r\ntwo\nthree", headers });
  await openAs("topics/edited?record=0-0");
  expect(await dialog().locator(".headers dd").first().innerText()).toMatch(/\nb=c\nd$/);
  await picture("record");
  await follow("Send again");
  await field("Key").fill("k\n2");
  await field("Value").fill("one\n2\nthree");
  await field("Header 2 value").fill("web");
  await press("Add a header");
  await field("Header 4 name").fill("source: web");
  await press("Send");
  await warns("Put its value into the value field");
  await picture("edit");
  expect(await accessibilityViolations(page)).toEqual([]);
  await page.setViewportSize(PHONE);
  await field("Header 2 name").scrollIntoViewIfNeeded();
  await picture("edit-phone");
  await press("Remove header 4");
  await press("Send");
  await shows("Wrote offset 1");
  expect((await stored("edited"))[1]).toMatchObject({
    key: "k\r\n2",
    value: "one\r\n2\nthree",
    headers: headers.with(1, { key: "source", value: "web" }),
  });
});

it.each(["fails", "hangs"])("writes no plain value while the list of subjects %s", async (how) => {
  await page.route("**/api/v1/subjects?*", async (route) => {
    if (how === "fails") await route.fulfill({ status: 503 });
  });
  await openAs("topics/avro?dialog=produce");
  await field("Value").fill("1");
  await press("Send");
  await warns("not encoded with the subject avro-value");
  await picture(`subjects-${how}`);
  expect(await stored("avro")).toEqual([]);
  if (how === "hangs") return;
  await open("schemas");
  await shows("503");
  expect(await page.getByText("Register the first schema").count()).toBe(0);
});

it("asks about a mistyped topic and a past time, and reports what was delivered before", async () => {
  async function schedule(topic: string): Promise<void> {
    await field("Topic").fill(topic);
    await field("Deliver").selectOption("At a time");
    await field("Local time").fill("2025-01-01T09:00:01");
    await field("Schedule id").fill("once");
    await press("Schedule");
    await warns(topic === "later" ? /^the time .* has passed/ : "latr does not exist");
  }
  await openAs("schedules?dialog=schedule");
  await schedule("latr");
  await picture("schedule");
  expect(JSON.stringify(await admin.listTopics())).not.toContain("latr");
  await schedule("later");
  await field("Make this change anyway").check();
  await press("Schedule");
  await shows("Scheduled a record for later.");
  await expect.poll(() => stored("later")).toHaveLength(1);
  await follow("Schedule a record");
  await schedule("later");
  await field("Make this change anyway").check();
  await press("Schedule");
  await warns("once has already been delivered");
  await open("schedules?dialog=cancel&item=later/once");
  await press("Cancel the record");
  await warns("once is not pending");
});

it("does not cancel a replacement of the record that it showed", async () => {
  const reminder = { topic: "bulk", scheduleId: "swapped", value: "a", delayMs: 3_600_000 };
  await admin.createSchedule(reminder);
  await openAs("schedules");
  await follow("Cancel swapped");
  await admin.createSchedule(reminder);
  await press("Cancel the record");
  await warns("has been replaced since it was listed");
  await open("schedules");
  await follow("Cancel swapped");
  await press("Cancel the record");
  await shows("Cancelled swapped.");
});

it("says that a compatibility level is unchanged, unless it was inherited", async () => {
  await registry.register("pinned", { schemaType: "AVRO", schema: '"int"' });
  await openAs("schemas/pinned?dialog=compatibility");
  await press("Save");
  await shows("Set the compatibility level to BACKWARD.");
  await open("schemas/pinned?dialog=compatibility");
  await press("Save");
  await warns("The compatibility level was already BACKWARD.");
});

it("sends a dead letter's job back to its queue", async () => {
  await producer.send({ topic: "jobs", value: "mail" });
  await using queue = new QueueConsumer({
    ...cluster.clientOptions,
    groupId: "mailer",
    topics: ["jobs"],
    autoOffsetReset: "earliest",
  });
  const offsets: number[] = [];
  const run = queue.run({
    eachMessage: async ({ offset, reject }) => {
      if (offset === 0) await reject("no server");
      offsets.push(offset);
    },
  });
  await openAs("queues/mailer");
  await follow("0:0");
  await follow("Send the job back");
  await dialog().locator(".command").waitFor();
  await picture("letter");
  await press("Send back");
  await shows("Sent 1 dead letter back.");
  await expect.poll(() => offsets).toEqual([0, 1]);
  expect(await stored("__dead-letters.mailer")).toHaveLength(1);
  await queue.close();
  await run;
});

it("says that a schema exists, and deletes only the versions that it named", async () => {
  await registry.register("gone", { schemaType: "AVRO", schema: '"int"' });
  await registry.setCompatibility("NONE", "gone");
  await openAs("schemas/gone?dialog=register");
  await press("Register");
  await warns("already registered as version 1");
  await follow("Delete subject");
  await shows(/It deletes 1 version: 1 \(id \d+\).*compatibilityLevel/);
  await registry.register("gone", { schemaType: "AVRO", schema: '"long"' });
  await press("Delete");
  await warns("has changed since it was shown");
  await picture("delete");
  expect(await registry.versions("gone")).toEqual([1, 2]);
});

it("tells a user of few rights what is missing, and asks about a subject that she may not see", async () => {
  await admin.createUser("ann", PASSWORD);
  const principal = "User:ann";
  await admin.createAcls([
    { principal, operation: "read", resourceType: "topic", resourceName: "edited" },
    { principal, operation: "all", resourceType: "topic", resourceName: "avro" },
    { principal, operation: "read", resourceType: "subject", resourceName: "gone" },
    {
      principal,
      permission: "deny",
      operation: "all",
      resourceType: "subject",
      resourceName: "avro-value",
    },
  ]);
  await openAs("topics/avro?dialog=produce", "ann");
  await field("Value").fill("1");
  await press("Send");
  await warns("you may not see whether the subject avro-value exists");
  expect(await stored("avro")).toEqual([]);
  await open("topics/edited?record=0-0&dialog=resend");
  await press("Send");
  await warns(/write.*topic.*edited/i);
  await open("schemas/gone");
  const button = page.getByRole("button", { name: "New version" });
  expect(await button.getAttribute("title")).toContain("It needs Write on subject gone");
});

it("sends a copy to the original's partition, wherever its producer put the key", async () => {
  await admin.createTopics([{ name: "spread", partitions: 2 }]);
  for (const partition of [0, 1]) {
    await producer.send({ topic: "spread", partition, key: "sku-1", value: "100" });
  }
  await openAs("topics/spread");
  await shows("sku-1");
  for (const partition of [0, 1]) {
    await open(`topics/spread?record=${partition}-0`);
    await follow("Send again");
    await press("Send");
    await shows(`Wrote offset 1 of partition ${partition} of spread.`);
  }
});

it("asks once about the schemas of a whole file, also if the topic's subject has their id", async () => {
  await admin.createTopics([{ name: "typed", partitions: 1 }]);
  const id = await registry.register("typed-value", { schemaType: "AVRO", schema: '"int"' });
  await openAs("topics/typed?dialog=import");
  const framed = JSON.stringify({ value: { base64: frame(id, Buffer.of(2)).toString("base64") } });
  await choose([...Array(1000).fill(framed), '{"value":"plain"}']);
  await press("Import");
  await warns(/the same id can mean another schema.*is not encoded with the subject typed-value/);
  await picture("import-schemas");
  expect(await stored("typed")).toEqual([]);
  await field("Make this change anyway").check();
  await press("Import");
  await shows("Imported 1,001 records.");
});

it.each([
  ["Keep the file's partitions", "kept", 2],
  ["Place by key", "hashed", 1],
])("imports a key from two partitions only after the choice %s", async (choice, topic, count) => {
  await admin.createTopics([{ name: topic, partitions: 2 }]);
  await openAs(`topics/${topic}?dialog=import`);
  await choose(
    [0, 1].map((partition) => JSON.stringify({ topic, partition, key: "k", value: "v" })),
  );
  await press("Import");
  await warns(/Nothing was imported.*its key belongs in partition/);
  await picture("import-partitions");
  await field("Partitions").selectOption(choice);
  await press("Import");
  await shows("Imported 2 records.");
  expect(new Set((await stored(topic)).map(({ partition }) => partition)).size).toBe(count);
});

it("keeps the schema version and the message type of an edited key and value", async () => {
  await admin.createTopics([{ name: "events", partitions: 1 }]);
  const register = (part: string, more: string) =>
    registry.register(`events-${part}`, {
      schemaType: "PROTOBUF",
      schema: `syntax = "proto3"; message Charge { int32 cents = 1; } message Refund { int32 cents = 1; ${more} }`,
    });
  const id = await register("key", "");
  await register("value", "");
  for (const part of ["key", "value"]) await register(part, "string reason = 2;");
  const refund = (cents: number) => frame(id, Buffer.of(2, 2, 8, cents));
  await producer.send({ topic: "events", key: refund(1), value: refund(100) });
  await openAs("topics/events?record=0-0&dialog=resend");
  await field("Value subject").selectOption("events-value");
  await field("Value").fill('{"cents":101}');
  await shows("--value-version 1 --message-name 1");
  await field("Key subject").selectOption("events-key");
  await field("Key").fill('{"cents":2}');
  await picture("edit-schema");
  await press("Send");
  await shows("Wrote offset 1");
  expect((await stored("events"))[1]).toMatchObject({
    key: refund(2).toString(),
    value: refund(101).toString(),
  });
});

const LOST_ANSWERS = {
  lost: (route: Route) => route.abort(),
  throttled: (route: Route) =>
    route.fulfill({ status: 429, json: { error: { message: "retry in 1 s", retriable: true } } }),
};

it.each(Object.entries(LOST_ANSWERS))(
  "a second click writes no copy: %s",
  async (topic, answer) => {
    await admin.createTopics([{ name: topic, partitions: 1 }]);
    await openAs(`topics/${topic}?dialog=produce`);
    await field("Value").fill("pay");
    await page.route(/records\?careful/, (route) => route.fetch().then(() => answer(route)), {
      times: 1,
    });
    await press("Send");
    await warns(/Sending it again unchanged does not write it twice/);
    await picture(`send-${topic}`);
    await press("Send");
    await shows("Wrote offset 0 ");
    expect(await stored(topic)).toHaveLength(1);
  },
);

it("says that a record may be written if the browser's repeat finds no session", async () => {
  await admin.createTopics([{ name: "moved", partitions: 1 }]);
  await openAs("topics/moved?dialog=produce");
  await field("Value").fill("pay");
  await page.route(/import\/check/, (route) => route.abort(), { times: 1 });
  await press("Send");
  await warns(/^The broker did not answer\.$/);
  await page.route(/records\?careful/, async (route) => {
    await route.fetch();
    await page.evaluate('fetch("/api/v1/session", { method: "DELETE" }).then(() => null)');
    await route.fulfill({ response: await route.fetch() });
  });
  await press("Send");
  await warns(/first attempt may have made the change.*Your session has ended/);
});

it.each(["Now", "After a delay"])("writes once if the browser repeats Send: %s", async (when) => {
  const topic = when.replaceAll(" ", "-");
  await admin.createTopics([{ name: topic, partitions: 3 }]);
  await page.route(/records\?careful/, async (route) => {
    await route.fetch();
    await expect.poll(() => stored(topic), { timeout: 30_000 }).toHaveLength(1);
    await route.fulfill({ response: await route.fetch() });
  });
  await openAs(`topics/${topic}?dialog=produce`);
  await field("Value").fill("pay");
  await field("Deliver").selectOption(when);
  if (when !== "Now") await field("Delay").fill("0");
  await press(when === "Now" ? "Send" : "Schedule");
  await shows(when === "Now" ? "Wrote offset 0" : "Scheduled a record");
  // A record is pending until it has been delivered.
  await expect.poll(async () => (await admin.listSchedules({ topic })).schedules).toEqual([]);
  expect(await stored(topic)).toHaveLength(1);
});

it("keeps the spelling of an edited JSON Schema value, and asks if an edit changes more", async () => {
  await admin.createTopics([{ name: "spelled", partitions: 1 }]);
  const json = await registry.register("spelled-value", { schemaType: "JSON", schema: "{}" });
  const schema = 'syntax = "proto3"; message Pair { int32 a = 1; int32 b = 2; }';
  const pair = await registry.register("pair", { schemaType: "PROTOBUF", schema });
  const spelled = (note: string) =>
    frame(json, Buffer.from(`{"2": "${note}",\r\n "1": 1.10, "u": "\\u00fc"}`));
  for (const value of [spelled("old"), frame(pair, Buffer.of(0, 16, 2, 8, 1))]) {
    await producer.send({ topic: "spelled", value });
  }
  await openAs("topics/spelled?record=0-0&dialog=resend");
  await field("Value subject").selectOption("spelled-value");
  await field("Value").fill((await field("Value").inputValue()).replace("old", "new"));
  await press("Send");
  await shows("Wrote offset 2");
  expect((await stored("spelled"))[2].value).toBe(spelled("new").toString());

  await open("topics/spelled?record=0-1&dialog=resend");
  await field("Value subject").selectOption("pair");
  await press("Send");
  await warns("Encoding the value also changes bytes that you did not edit");
  await picture("edit-inexact");
  await field("Make this change anyway").check();
  await press("Send");
  await warns("not encoded with the subject spelled-value");
  expect(await stored("spelled")).toHaveLength(3);
  await field("Make this change anyway").check();
  await press("Send");
  await shows("Wrote offset 3");
});

it("still names the written lines after a login that ended during the import", async () => {
  await admin.createTopics([{ name: "expired", partitions: 1 }]);
  await page.route(/\/import\?.*firstLine=1&/, async (route) => {
    const response = await route.fetch();
    await page.evaluate('fetch("/api/v1/session", { method: "DELETE" }).then(() => null)');
    await route.fulfill({ response });
  });
  await openAs("topics/expired?dialog=import");
  await choose(numberedLines(3000));
  await press("Import");
  const report = /It has written lines 1 to 1,000\..* import the file with 1001/;
  await shows("Your session has ended.");
  await warns(report);
  await picture("import-login");
  await page.getByLabel("User name").fill("admin");
  await page.getByLabel("Password").fill(cluster.security.password);
  await press("Log in");
  await page.getByRole("button", { name: "Log out" }).waitFor();
  await warns(report);
  await dialog().waitFor({ state: "detached" });
  await picture("import-logged-in");
  expect(await stored("expired")).toHaveLength(1000);
});

it("does not say that nothing was deleted if the browser has repeated the deletion", async () => {
  await registry.register("repeated", { schemaType: "AVRO", schema: '"int"' });
  await page.route(/subjects\/repeated\?permanent/, async (route) => {
    await route.fetch();
    await route.fulfill({ response: await route.fetch() });
  });
  await openAs("schemas/repeated");
  await follow("Delete subject");
  await shows(/It deletes 1 version/);
  await press("Delete");
  await warns(/^The connection broke.*first attempt may have made the change.*The repeat's answer/);
  await picture("repeated");
});

it("doubts a result that is no success once two brokers have answered at its address", async () => {
  await registry.register("shared", { schemaType: "AVRO", schema: '"int"' });
  await page.route(/versions\?verbose=true/, async (route) => {
    const response = await route.fetch();
    await route.fulfill({
      response,
      headers: { ...response.headers(), "ottla-listener": "other" },
    });
  });
  await openAs("schemas/shared?dialog=register");
  await press("Register");
  await warns(/already registered as version 1.*Another broker has answered/);
});

it("asks where a new key belongs if the original's key was not placed by murmur2", async () => {
  await admin.createTopics([{ name: "foreign", partitions: 3 }]);
  const partition = (partitionOfKey("alice", 3) + 1) % 3;
  await producer.send({ topic: "foreign", partition, key: "alice", value: "v" });
  await openAs(`topics/foreign?record=${partition}-0&dialog=resend`);
  await field("Key").fill("bob");
  await press("Send");
  await warns("is not in the partition that murmur2 gives its key");
  await field("Partition").fill("2");
  await press("Send");
  await shows("of partition 2 of foreign");
  expect(await stored("foreign")).toHaveLength(2);
});
