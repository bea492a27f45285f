/** Drives the search, the export and the live tail in Chromium. `SCREENSHOTS` names a directory for pictures. */
import { execFile } from "node:child_process";
import { readFile, stat } from "node:fs/promises";
import { promisify } from "node:util";
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { frame } from "../../src/schema/framing.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { accessibilityViolations, launchBrowser, openTab, PHONE } from "./browser.ts";

/** 02:00 in Berlin, for the second time on that day. */
const T0 = Date.parse("2026-10-25T01:00:00Z");
const MINUTE_MS = 60_000;
const MAX_FILE_BYTES = 128 * 1024 * 1024;

let cluster: Cluster;
let admin: Admin;
let producer: Producer;
let browser: Browser;
let page: Page;
let defects: string[];

beforeAll(async () => {
  [cluster, browser] = await Promise.all([startCluster({ secure: true }), launchBrowser()]);
  admin = new Admin(cluster.clientOptions);
  producer = new Producer(cluster.clientOptions);
  await admin.createTopics([
    { name: "orders", assignment: [[1], [3]], configs: { "retention.ms": "-1" } },
    ...["held", "large", "live"].map((name) => ({ name, assignment: [[1]] })),
  ]);
  await admin.createUser("bob", "sésame");
  await admin.createAcls(
    ["orders", "held"].map((resourceName) => {
      return { principal: "User:bob", operation: "read", resourceType: "topic", resourceName };
    }),
  );
  for (const [n, minutes] of [-40, 10, 50, 20, 5, 30].entries()) {
    for (const key of ["alice", "bob"]) {
      const timestamp = T0 + minutes * MINUTE_MS;
      const value = `{"n":${n}}`;
      await producer.send({ topic: "orders", partition: n % 2, key, value, timestamp });
    }
  }
});
afterAll(async () => {
  await browser?.close();
  await producer?.close();
  await admin?.close();
  await cluster?.stop();
});
beforeEach(async () => {
  const viewport = { width: 1280, height: 800 };
  const options = { ignoreHTTPSErrors: true, timezoneId: "Europe/Berlin", viewport };
  ({ page, defects } = await openTab(browser, options));
});
afterEach(async () => {
  await page.close();
  expect(defects).toEqual([]);
});

const open = (path: string) => page.goto(`${cluster.httpUrlOf(1)}/console/${path}`);
const shows = (text: string | RegExp) => page.getByText(text).first().waitFor();
const button = (name: string) => page.getByRole("button", { name, exact: true });
const paramOf = (name: string) => new URL(page.url()).searchParams.get(name);
const lines = (text: string) => text.trim().split("\n").sort();

async function openAs(user: "admin" | "bob", path: string): Promise<void> {
  await open(path);
  await page.getByLabel("User name").fill(user);
  const password = user === "bob" ? "sésame" : cluster.security.password;
  await page.getByLabel("Password", { exact: true }).fill(password);
  await button("Log in").click();
}

async function download(): Promise<string> {
  await page.getByRole("link", { name: "Export" }).click();
  const downloading = page.waitForEvent("download");
  await button("Download").click();
  return await (await downloading).path();
}

async function picture(name: string): Promise<void> {
  const directory = process.env["SCREENSHOTS"];
  if (directory !== undefined) await page.screenshot({ path: `${directory}/search-${name}.png` });
}

it("finds one key between two times, as the export and the shown command do", async () => {
  const start = new Date(T0 + 10 * MINUTE_MS).toISOString();
  await openAs("admin", `topics/orders?from=time&at=${start}`);
  await page.getByLabel("Find by key").fill("alice");
  await page.getByLabel("Until").fill("2026-10-25T02:30");
  await page.keyboard.press("Enter");
  await shows(/^2 records of \d+ scanned$/);
  // Both times occur twice. The start stays, and the end takes the later one.
  expect([paramOf("at"), paramOf("until")]).toEqual([start, "2026-10-25T01:30:00.000Z"]);
  await picture("key");
  expect(await accessibilityViolations(page)).toEqual([]);

  const line = await page.locator(".command pre").first().textContent();
  const file = await readFile(await download(), "utf8");
  await shows("Exported 2 records.");
  const { caFile, password } = cluster.security;
  const script = `ottla() { "${process.execPath}" dist/cli/main.js "$@" --ca-file "${caFile}" --output json; }\n${line}`;
  const env = { ...process.env, OTTLA_PASSWORD: password };
  const { stdout } = await promisify(execFile)("bash", ["-c", script], { env });
  expect(lines(stdout)).toEqual(lines(file));
  await page.setViewportSize(PHONE);
  await picture("phone");
});

it("tells a filter that fails from one that matches nothing", async () => {
  await openAs("bob", "topics/orders?filter=value.total > 1");
  await shows(/could not check 12 records.*No such key: total/);
  await shows("No match so far");
  await picture("unchecked");
  await open("topics/orders?filter=value.n > 9");
  await shows("No record matches");
});

it("tells a reader why she cannot produce or import", async () => {
  await openAs("bob", "topics/orders");
  await shows("You cannot produce or import. It needs Write on topic orders.");
  for (const name of ["Produce", "Import"]) expect(await button(name).isDisabled()).toBe(true);
});

it("says what an open transaction holds back in the list, the export and the tail", async () => {
  const topic = "held";
  const plain = (length: number) => Array.from({ length }, () => ({ value: "plain" }));
  await producer.sendBatch(topic, plain(5));
  await using holder = new Producer({ ...cluster.clientOptions, transactionalId: "billing" });
  await holder.transaction(async (transaction) => {
    await transaction.send({ topic, value: "open" });
    await producer.sendBatch(topic, plain(21));
    await openAs("admin", `topics/${topic}`);
    await shows('held-0 from offset 5 to at least 26, by transactional id "billing"');
    await download();
    await shows(/^Exported 5 records\. Records are held back.*"billing"/);
    await picture("held-export");
    await button("Cancel").click();
    await button("Log out").click();
    await shows("Log in to Ottla");
    await openAs("bob", `topics/${topic}?live=true`);
    await shows(/held-0 from offset 5 to at least 26, by producer \d+/);
    await picture("held-tail");
  });
  await shows("27 received");
  await page.getByText("Records are held back").waitFor({ state: "detached" });
});

it("keeps Pause in its place, on screen, as records arrive", async () => {
  await openAs("admin", "topics/live?live=true");
  await shows(/^Live$/);
  const before = await button("Pause").boundingBox();
  await producer.sendBatch(
    "live",
    Array.from({ length: 200 }, () => ({ value: "v" })),
  );
  await shows("200 received");
  expect(await button("Pause").boundingBox()).toEqual(before);
  expect(before?.y).toBeLessThan(600);
  await picture("tail");
});

it("ends an export at the size that an import takes, and keeps saying so", async () => {
  // JSON needs six bytes for each of these.
  const value = "\u0001".repeat(900_000);
  for (let n = 0; n < 26; n++) await producer.send({ topic: "large", value });
  await openAs("admin", "topics/large?live=true&filter=offset >= 0");
  expect((await stat(await download())).size).toBeLessThanOrEqual(MAX_FILE_BYTES);
  await page
    .getByRole("alert")
    .getByText("Exported 24 records. The rest does not fit into a file of 128 MiB.")
    .waitFor();
});

it("does not say that nothing matches while a broker is dead, or the registry silent", async () => {
  await openAs("admin", "topics/orders");
  await shows("12 records");
  const data = { schema: '"string"' };
  const authorization = `Basic ${btoa(`admin:${cluster.security.password}`)}`;
  const versions = `${cluster.httpUrlOf(1)}/subjects/name/versions`;
  expect((await page.request.post(versions, { data, headers: { authorization } })).ok()).toBe(true);
  await admin.alterPartitionReassignments([{ topic: "_schemas", partition: 0, replicas: [3] }]);
  await expect.poll(() => admin.listPartitionReassignments(), { timeout: 30_000 }).toEqual([]);
  await cluster.killBroker(3);
  await open("topics/orders?key=carol&from=oldest");
  await shows("there is no leader for partition 1");
  await shows("No match so far");
  await picture("dead");

  const encoded = { topic: "orders", partition: 0, key: frame(99, Buffer.of(0)), value: "v" };
  await producer.send(encoded);
  await button("Search further").click();
  await shows(/the search cannot continue.*the schema registry is unavailable/);
  await button("Live tail").click();
  await shows("Waiting for a leader of partition 1.");
  await shows(/^Incomplete$/);
  await picture("incomplete");
  const tops = [page.getByRole("link", { name: "Import" }), button("Live tail")].map(
    async (each) => (await each.boundingBox())?.y,
  );
  expect(await tops[0]).toBe(await tops[1]);
  await producer.send(encoded);
  await shows(/The tail is waiting.*the schema registry is unavailable/);
  await picture("registry");
});
