/** Takes the whole tour in Chromium against `ottla dev`. The tests run in the tour's order. */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { get } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import type { Browser, Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import type { DevEvent } from "../../src/cli/dev/dev-supervisor.ts";
import type { TourState } from "../../src/cli/dev/tour/contract.ts";
import { freeOffset } from "../support/free-offset.ts";
import { accessibilityViolations, LAPTOP, launchBrowser, openTab, PHONE } from "./browser.ts";

const COMMAND = "dist/cli/main.js";

let data: string;
let dev: ChildProcess;
let browser: Browser;
let page: Page;
let defects: string[];
let consoleUrl: string;
let brokerUrls: readonly string[];

beforeAll(async () => {
  data = await mkdtemp(join(tmpdir(), "ottla-tour-"));
  const portOffset = String(await freeOffset());
  const options = ["--data", data, "--port-offset", portOffset, "--output", "json"];
  const child = spawn(process.execPath, [COMMAND, "dev", ...options], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  dev = child;
  const ready = new Promise<Extract<DevEvent, { event: "ready" }>>((resolve, reject) => {
    child.once("exit", (code) => reject(new Error(`ottla dev exited with ${code}`)));
    createInterface(child.stdout).on("line", (line) => {
      const event = JSON.parse(line) as DevEvent;
      if (event.event === "ready") resolve(event);
    });
  });
  const opened = launchBrowser().then(async (launched) => {
    browser = launched;
    ({ page, defects } = await openTab(browser));
  });
  const [event] = await Promise.all([ready, opened]);
  consoleUrl = event.consoleUrl ?? "";
  brokerUrls = event.httpAddresses;
});

afterAll(async () => {
  await browser?.close();
  if (dev.exitCode === null && dev.kill("SIGINT")) await once(dev, "exit");
  await rm(data, { recursive: true, force: true });
});

afterEach(() => expect(defects).toEqual([]));

const click = (name: string | RegExp): Promise<void> => page.getByRole("button", { name }).click();
const next = (): Promise<void> => page.getByRole("link", { name: /^Next:/ }).click();
const result = (): Locator => page.locator(".tour-result");
const shows = (text: string | RegExp, within = result()): Promise<void> =>
  within.getByText(text).first().waitFor();
const lines = (): Promise<string[]> => result().locator("li").allTextContents();
const picture = (): Locator => page.getByRole("region", { name: "Replicas of ottla-tour" });
const row = (partition: number): Locator => picture().locator("tbody tr").nth(partition);
const tourUrl = (path = "", base = consoleUrl): URL => new URL(`/api/v1/tour${path}`, base);
const state = async (): Promise<TourState> => (await (await fetch(tourUrl())).json()) as TourState;

async function expectAccessible(): Promise<void> {
  expect(await accessibilityViolations(page)).toEqual([]);
}

async function runShownCommand(): Promise<void> {
  const line = await page.locator(".command pre").filter({ hasText: " -b " }).textContent();
  const script = `ottla() { "${process.execPath}" ${COMMAND} "$@"; }\n${line}`;
  await promisify(execFile)("bash", ["-c", script]);
}

describe("the tour", () => {
  it("is offered on the empty cluster, and creates its topic", async () => {
    await page.goto(consoleUrl);
    await page.getByRole("link", { name: "Take the tour" }).first().click();
    await page.getByRole("button", { name: "Create the topic" }).waitFor();
    await runShownCommand();
    await shows(/has 3 replicas, and broker \d leads it/);
    await fetch(new URL("/api/v1/topics/ottla-tour", consoleUrl), { method: "DELETE" });
    await click("Create the topic");
    await expect.poll(() => picture().getByText("Leader").count()).toBe(3);
    await expectAccessible();
  });

  it("sends a key to the partition that the command also chooses", async () => {
    await next();
    await click("Send the record");
    await shows("Offset 0");
    const partition = Number(/^Partition (\d)/.exec((await lines())[0] ?? "")?.[1]);
    await runShownCommand();
    await expect.poll(() => row(partition).getByText("HW 2 · end 2").count()).toBe(3);
    await expectAccessible();
  });

  it("replays a record from its append to its acknowledgement", async () => {
    await next();
    await click("Send and follow");
    await shows("appends offset 2");
    const steps = await lines();
    expect(steps.filter((line) => line.includes("on disk"))).toHaveLength(3);
    expect(steps.slice(4).join()).toMatch(/high watermark passes offset 2.*acknowledges/);
    const times = steps.map(Number.parseFloat);
    expect(times).toEqual(times.toSorted((left, right) => left - right));
    await shows("HW 2 · end 3", picture());
    await shows("Waiting", picture());
    await expectAccessible();
    for (const _ of steps.slice(1)) await click("Later");
    await shows("HW 3 · end 3", picture());
    await shows("Acknowledged", picture());
  });

  it("measures each acks setting", async () => {
    await next();
    await click(/with each setting/);
    await shows("acks=all");
    expect((await lines()).join()).toMatch(/^acks=0[\d.]+ ms.*acks=1[\d.]+ ms.*acks=all[\d.]+ ms/);
    await shows("HW 18 · end 18", picture());
    await expectAccessible();
  });

  it("rebalances when a consumer joins or leaves", async () => {
    await next();
    await click("Add a consumer");
    await shows("consumer-1 reads 0, 1, 2");
    await click("Add a consumer");
    await shows("consumer-1 reads 0, 1; consumer-2 reads 2");
    await shows("consumer-2", row(2));
    await expectAccessible();
    await click("Remove one");
    await shows("consumer-1", row(2));
  });

  it("refuses a foreign host and a cross-site kill, and no broker has the routes", async () => {
    const headers = { origin: "http://other.example" };
    const kill = { method: "POST", headers };
    expect((await fetch(tourUrl("/kill-leader"), kill)).status).toBe(403);
    const [foreign] = await once(
      get(tourUrl(), { headers: { host: "other.example" } }),
      "response",
    );
    expect(foreign.resume().statusCode).toBe(403);
    expect((await fetch(tourUrl("/kill-leader"))).status).toBe(404);
    expect((await fetch(tourUrl("/kill-leader", brokerUrls[0]), { method: "POST" })).status).toBe(
      404,
    );
    expect((await state()).brokers.filter(({ pid }) => pid === null)).toEqual([]);
  });

  it("passes on a broker's refusal of a body that is too large", async () => {
    const response = await fetch(new URL("/api/v1/topics/ottla-tour/records", consoleUrl), {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ value: "x".repeat(9 * 1024 * 1024) }),
    });
    expect(response.status).toBe(413);
  });

  it("kills the leader, and finds every acknowledged record", async () => {
    await next();
    await click("Kill the leader of partition 0");
    await shows("0 acknowledged records lost. Read back: 81 of 81. Duplicates: 0.");
    const { failover } = await state();
    expect(failover?.elected.broker).not.toBe(failover?.killed.broker);
    await shows(`epoch ${failover?.elected.leaderEpoch}`, row(0));
    await shows("Down · fenced", picture());
    expect(await picture().getByText("Offline").count()).toBe(3);
    expect((await fetch(tourUrl("/kill-leader"), { method: "POST" })).status).toBe(409);
    await expectAccessible();
  });

  it("restarts the broker from the step's own URL, on a phone", async () => {
    await page.setViewportSize(PHONE);
    await page.goto(`${consoleUrl}tour/recovery`);
    await click(/^Restart broker/);
    await shows("is back in sync");
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(PHONE.width);
    await expectAccessible();
  });
});

describe("the picture on the Cluster page", () => {
  it("stays live when the broker that serves it dies", async () => {
    await page.setViewportSize(LAPTOP);
    await page.goto(consoleUrl);
    await shows("consumer-1", picture());
    const info = await (await fetch(new URL("/api/v1", consoleUrl))).json();
    const serving = (await state()).brokers.find(({ id }) => id === info.brokerId);
    process.kill(serving?.pid as number, "SIGKILL");
    await shows("Offline", picture());
    expect((await fetch(new URL("/api/v1", consoleUrl))).status).toBe(200);
  });

  it("closes its stream while it is paused", async () => {
    const streams = async (): Promise<number> => {
      const metrics = brokerUrls.map(async (url) => await (await fetch(`${url}/metrics`)).text());
      const texts = await Promise.all(metrics.map((text) => text.catch(() => "")));
      return texts.filter((text) => /^ottla_http_event_streams\S* [1-9]/m.test(text)).length;
    };
    await expect.poll(streams).toBe(1);
    await click("Pause the picture");
    await expect.poll(streams).toBe(0);
  });
});
