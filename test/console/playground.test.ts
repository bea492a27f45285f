/** The built playground, opened from the disk. Firefox takes part if `firefox-esr` is on `PATH`. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { gzipSync } from "node:zlib";
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import type { Lesson } from "../../playground/lessons/lesson.ts";
import { LESSONS } from "../../playground/lessons/lessons.ts";
import { fromLink, toLink } from "../../playground/recording.ts";
import { Run } from "../../playground/run/run.ts";
import { checkLesson } from "../playground/check-lesson.ts";
import { HAS_FIREFOX, replayInFirefox } from "../playground/firefox.ts";
import { accessibilityViolations, launchBrowser, openTab, PHONE } from "./browser.ts";

const { version } = JSON.parse(readFileSync("package.json", "utf8"));
const directory = mkdtempSync(join(tmpdir(), "ottla-playground-"));
const address = pathToFileURL(join(directory, "index.html")).href;

const inNode = new Map<Lesson, Run>();
let page: Page;

const button = (name: string) => page.getByRole("button", { name, exact: true }).first();
const shows = (text: string | RegExp) => page.getByText(text).first().waitFor();
const trace = () => page.locator("#trace").textContent();
const go = (fragment: string) => page.evaluate(`location.hash = ${JSON.stringify(fragment)}`);

beforeAll(async () => {
  execFileSync(process.execPath, ["playground/build.mjs", directory]);
  for (const lesson of LESSONS.slice(1)) inNode.set(lesson, await checkLesson(lesson, 1));
});
afterAll(() => rmSync(directory, { recursive: true }));

it("is at most 600 KB with gzip", () => {
  const sizes = readdirSync(directory).map(
    (name) => gzipSync(readFileSync(join(directory, name))).length,
  );
  expect(sizes.reduce((sum, size) => sum + size)).toBeLessThanOrEqual(600_000);
});

describe("in Chromium", () => {
  let browser: Browser | undefined;
  let defects: string[];
  beforeAll(async () => {
    browser = await launchBrowser();
    ({ page, defects } = await openTab(browser));
    await page.goto(`${address}#lesson=topic`);
  });
  afterEach(() => expect(defects).toEqual([]));
  afterAll(() => browser?.close());

  it("goes through all lessons by keyboard, with the traces of Node", async () => {
    for (const [lesson, { outcomes, recording }] of inNode) {
      await page.getByRole("heading", { name: lesson.title }).waitFor();
      await button("10×").press("Enter");
      await page.locator(".prompt button").focus();
      for (const index of lesson.steps.keys()) {
        await page.keyboard.press("Enter");
        await page.locator("[data-done=true]").nth(index).waitFor();
      }
      expect(await page.locator(".guide li p").allTextContents()).toEqual(outcomes);
      expect(await trace(), lesson.path).toBe(recording.end.trace);
      if (lesson.path === "lost-record") expect(await accessibilityViolations(page)).toEqual([]);
      await page.keyboard.press("Enter");
    }
  });

  it("works on a phone, and its link replays in the page and in Node", async () => {
    await page.setViewportSize(PHONE);
    await page.getByRole("combobox", { name: "Lesson" }).selectOption("sandbox");
    await page.getByRole("textbox", { name: "Key" }).fill("");
    await shows("A key has 1 to 20 printable characters");
    await page.getByRole("textbox", { name: "Key" }).fill("<img src=x>é🙂");
    await button("Send a record").click();
    await shows("(<img src=x>é🙂) is acknowledged");
    await button("Add a consumer").click();
    await button("Kill").click();
    await shows("Broker 2 leads partition 0");
    await button("Pause").click();
    await button("Cut cable").click();
    await button("Reconnect").waitFor();
    const shared = await trace();
    await expect.poll(() => page.url()).toContain(shared);
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(PHONE.width);
    expect(await accessibilityViolations(page)).toEqual([]);

    const recording = fromLink(new URL(page.url()).hash, version);
    const run = await Run.start(recording);
    await run.advance({ ...recording.end });
    expect(run.recording).toEqual(recording);
    await page.reload();
    await expect.poll(trace).toBe(shared);

    await page.getByRole("slider").press("Home");
    await button("Start").waitFor({ state: "detached" });
    await page.getByRole("slider").press("End");
    await expect.poll(trace).toBe(shared);
    await button("Undo").click();
    await button("Reconnect").waitFor({ state: "detached" });
  });

  it.each([
    ["#lesson=<img src=x>", 'This link is damaged: lesson is "<img src=x>"'],
    ["#v=<b>9</b>", 'This link is from version "<b>9</b>"'],
    [`#v=${version}&lesson=topic&end=5.00000000`, "differs from the one that was shared"],
  ])("reports the link %s", async (fragment, message) => {
    await go(fragment);
    await expect.poll(() => page.getByRole("alert").textContent()).toContain(message);
  });
});

it.runIf(HAS_FIREFOX)("replays all lessons in Firefox, with the traces of Node", async () => {
  const recordings = [...inNode.values()].map(({ recording }) => recording);
  const traces = await replayInFirefox(
    directory,
    recordings.map((each) => toLink(each, version)),
  );
  await expect
    .poll(() => traces, { timeout: 170_000 })
    .toEqual(recordings.map(({ end }) => end.trace));
});
