/** Drives the Records tab in Chromium while its topic changes. */
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { callApi } from "../support/http-api.ts";
import { accessibilityViolations, launchBrowser, openTab } from "./browser.ts";

let cluster: Cluster;
let browser: Browser;
let page: Page;

beforeAll(async () => {
  [cluster, browser] = await Promise.all([startCluster({ brokers: 1 }), launchBrowser()]);
});
afterAll(async () => {
  await browser?.close();
  await cluster?.stop();
});
beforeEach(async () => {
  ({ page } = await openTab(browser));
});
afterEach(() => page.close());

const open = (path: string) => page.goto(`${cluster.httpUrl}/console/${path}`);
const shows = (text: string | RegExp) => page.getByText(text).first().waitFor();
const api = (request: string, body?: unknown) => callApi(cluster.httpUrl, request, body);
const write = (topic: string, length: number) =>
  api(
    `POST /topics/${topic}/records`,
    Array.from({ length }, () => ({ value: "v" })),
  );

async function newTopic(name: string, count: number): Promise<void> {
  await api("POST /topics", { name, partitions: 1 });
  await write(name, count);
}

/** A hidden tab closes its tail, and resumes it from its cursor. */
async function whileHidden(work: () => Promise<unknown>): Promise<void> {
  const set = (state: string) =>
    page.evaluate(`
      Object.defineProperty(document, "visibilityState", { value: "${state}", configurable: true });
      Object.defineProperty(document, "hidden", { value: ${state === "hidden"}, configurable: true });
      document.dispatchEvent(new Event("visibilitychange"));`);
  await set("hidden");
  const metrics = async () => (await fetch(`${cluster.httpUrl}/metrics`)).text();
  await expect.poll(metrics).toMatch(/^ottla_http_event_streams\S* 0$/m);
  await work();
  await set("visible");
}

it("names the records that were deleted between two pages", async () => {
  await newTopic("paged", 150);
  await open("topics/paged?from=oldest");
  await shows("100 records");
  await api("DELETE /topics/paged/records?partition=0&before=140");
  await page.getByRole("button", { name: "Load newer" }).click();
  await shows("offsets 100 to 139 of partition 0");
  await shows("110 records");
  expect(await accessibilityViolations(page)).toEqual([]);
});

it("names the records that a tail missed, and starts anew when its topic is created again", async () => {
  await newTopic("tailed", 2);
  await open("topics/tailed?live=true");
  await shows("2 received");
  await whileHidden(async () => {
    await write("tailed", 5);
    await api("DELETE /topics/tailed/records?partition=0&before=6");
  });
  await shows("offsets 2 to 5 of partition 0");
  await shows("3 received");
  await whileHidden(async () => {
    await api("DELETE /topics/tailed");
    await newTopic("tailed", 1);
  });
  await shows("1 received");
});
