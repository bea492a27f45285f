/** Drives the Schemas page and records with schemas in Chromium. `SCREENSHOTS` names a directory for pictures. */
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { promisify } from "node:util";
import type { Browser, Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import { frame } from "../../src/schema/framing.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { callApi } from "../support/http-api.ts";
import { accessibilityViolations, launchBrowser, openTab, PHONE } from "./browser.ts";

const order = (...more: object[]): string =>
  JSON.stringify({
    type: "record",
    name: "Order",
    fields: [{ name: "id", type: "long" }, { name: "customer", type: "string" }, ...more],
  });
const MARKUP = "<img src=x onerror=alert(1)>";

let cluster: Cluster;
let browser: Browser;
let page: Page;
let defects: string[];

beforeAll(async () => {
  [cluster, browser] = await Promise.all([
    startCluster({ brokers: 1, autoCreateTopics: true, properties: { "num.partitions": 1 } }),
    launchBrowser(),
  ]);
});
afterAll(async () => {
  await browser?.close();
  await cluster?.stop();
});
beforeEach(async () => {
  ({ page, defects } = await openTab(browser));
});
afterEach(async () => {
  await page.close();
  expect(defects).toEqual([]);
});

const open = (path: string) => page.goto(`${cluster.httpUrl}/console/${path}`);
const shows = (text: string | RegExp) => page.getByText(text).first().waitFor();
const dialog = (): Locator => page.getByRole("dialog");
const field = (label: string): Locator => dialog().getByLabel(label, { exact: true });
const link = (name: string): Locator => page.getByRole("link", { name, exact: true });
const api = (request: string, body?: unknown) => callApi(cluster.httpUrl, request, body);

async function expectAccessible(name: string): Promise<void> {
  const directory = process.env["SCREENSHOTS"];
  if (directory !== undefined) await page.screenshot({ path: `${directory}/${name}.png` });
  expect(await accessibilityViolations(page)).toEqual([]);
}

async function submit(action: string): Promise<void> {
  await dialog().getByRole("button", { name: action, exact: true }).click();
  await dialog().waitFor({ state: "detached" });
}

async function runShownCommand(within: Page | Locator): Promise<string> {
  const line = await within.locator(".command pre").last().textContent();
  const script = `ottla() { "${process.execPath}" dist/cli/main.js "$@"; }\n${line}`;
  return (await promisify(execFile)("bash", ["-c", script])).stdout;
}

async function register(subject: string, schema: string, schemaType = "AVRO"): Promise<number> {
  const response = await fetch(
    `${cluster.httpUrl}/subjects/${encodeURIComponent(subject)}/versions`,
    {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ schema, schemaType }),
    },
  );
  expect(response.status).toBe(200);
  return ((await response.json()) as { id: number }).id;
}

it("registers versions, explains a broken rule, and shows the difference", async () => {
  await open("schemas");
  await link("Register the first schema").click();
  await field("Subject").fill("orders-value");
  await field("Schema").fill("{");
  await shows("Invalid schema");
  await field("Schema").fill(order());
  await shows("valid and compatible");
  await submit("Register");
  await link("New version").click();
  await field("Schema").fill(order({ name: "currency", type: "string" }));
  await dialog().locator("code", { hasText: "READER_FIELD_MISSING_DEFAULT_VALUE" }).waitFor();
  expect(await dialog().getByRole("button", { name: "Register" }).isDisabled()).toBe(true);
  await expectAccessible("register");
  await field("Schema").fill(order({ name: "currency", type: "string", default: "EUR" }));
  await submit("Register");
  await link("Version 2").waitFor();
  await shows('"currency"');
  expect(await runShownCommand(page)).toContain("currency");
  await page.getByLabel("Compare with").selectOption("1");
  await page.reload();
  await shows("5 lines added, 0 removed");
  expect(await page.locator("ins").textContent()).toContain('"default": "EUR"');
  await expectAccessible("difference");
  await page.setViewportSize(PHONE);
  await expectAccessible("phone");
  expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(PHONE.width);
});

it("opens a long difference at its first change, and lists _schemas as internal", async () => {
  const fields = Array.from({ length: 50 }, (_, n) => ({ name: `f${n}`, type: "int", default: 0 }));
  await register("long", order(...fields.slice(0, -1)));
  await register("long", order(...fields));
  await open("schemas/long?compare=1");
  const change = await page.locator("ins").boundingBox();
  const text = await page.locator(".diff pre").boundingBox();
  expect((change?.y ?? Infinity) - (text?.y ?? 0)).toBeLessThan(text?.height ?? 0);
  expect((await api("GET /topics?search=_schemas")).json.topics).toEqual([]);
  expect((await api("GET /topics/_schemas")).json.internal).toBe(true);
});

it("searches and pages subjects, sets a level, and deletes in two steps", async () => {
  await register(MARKUP, '{"type":"object"}', "JSON");
  for (let n = 10; n < 61; n++) await register(`sensor-${n}`, '"double"');
  await open("schemas");
  await link(MARKUP).waitFor();
  await expectAccessible("list");
  await page.getByLabel("Search subjects").fill("SENSOR");
  await shows("of 51 subjects");
  await link("Next page").click();
  await link("sensor-60").click();
  await link("Change").click();
  await field("Level").selectOption("FULL");
  await submit("Save");
  await shows("Upgrade in any order");
  await link("Delete subject").click();
  await submit("Delete");
  await open("schemas?deleted=true&search=sensor-60");
  await link("sensor-60").click();
  await link("Delete subject").click();
  await submit("Delete permanently");
  expect((await api("GET /subjects/sensor-60")).status).toBe(404);
});

it("produces by a subject, decodes, and keeps the bytes in a copy and an export", async () => {
  const id = await register("sales-value", order());
  const broken = frame(id, Buffer.of(0xff)).toString("base64");
  await api("POST /topics/sales/records", { value: broken, valueEncoding: "base64" });
  await open("topics/sales?dialog=produce");
  await expect.poll(() => field("Value subject").inputValue()).toBe("sales-value");
  await dialog().getByRole("button", { name: "Insert value template" }).click();
  await expect.poll(() => field("Value").inputValue()).toBe('{\n  "id": 0,\n  "customer": ""\n}');
  await field("Value").fill('{"id":"x"}');
  await dialog().getByRole("button", { name: "Send" }).click();
  await shows("does not fit version 1");
  const error = await dialog().getByRole("alert").boundingBox();
  const footer = await dialog().locator(".dialog-footer").boundingBox();
  expect((error?.y ?? 0) + (error?.height ?? 0)).toBeLessThan(footer?.y ?? 0);
  await field("Value").fill('{"id":7,\n "customer":"alice"}');
  await expectAccessible("produce");
  await runShownCommand(dialog());
  await submit("Send");
  await shows('"alice"');
  await expectAccessible("records");
  await link("Offset 2 of partition 0").click();
  await dialog().getByRole("link", { name: "sales-value, version 1" }).waitFor();
  await expectAccessible("record");
  expect(JSON.parse(await runShownCommand(dialog())).value).toEqual({ id: 7, customer: "alice" });
  await link("Send again").click();
  await submit("Send");
  await open("topics/sales?record=0-2&dialog=resend");
  await field("Value subject").selectOption("sales-value");
  await expect.poll(() => field("Value").inputValue()).toBe('{"id":7,"customer":"alice"}');
  await submit("Send");

  await open("topics/sales?dialog=export");
  const [download] = await Promise.all([page.waitForEvent("download"), submit("Download")]);
  const lines = (await readFile(await download.path(), "utf8")).trimEnd().split("\n");
  const stored = frame(id, Buffer.from("\x0e\x0aalice")).toString();
  expect(lines.map((line) => JSON.parse(line).value)).toEqual([
    { base64: broken },
    ...Array(4).fill(stored),
  ]);
  await open("topics/sales?record=0-0");
  await shows("Not decoded: ");
  await open("topics/sales");
  await link("Value schema").click();
  await link("Version 1").waitFor();
});

it("explains how to turn the registry on", async () => {
  const json = { version: "1", brokerId: 1, apis: ["console", "admin", "records"] };
  await page.route("**/api/v1", (route) => route.fulfill({ json }));
  await open("schemas");
  await shows("http.apis=console,admin,records,registry");
  await expectAccessible("off");
});
