/** Chromium for the console's tests. */
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import axe from "axe-core";
import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";

/** The headless shell has the same engine, but builds no browser window around each page. */
const PROGRAMS = ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"];
/** This only stops a test that hangs. */
const TIMEOUT_MS = 45_000;

export const LAPTOP = { width: 1366, height: 860 };
export const PHONE = { width: 390, height: 844 };

/** `CHROMIUM` names the program. Without it, the program is looked up on `PATH`. */
export async function launchBrowser(): Promise<Browser> {
  const directories = (process.env["PATH"] ?? "").split(delimiter);
  const executablePath =
    process.env["CHROMIUM"] ??
    PROGRAMS.flatMap((name) => directories.map((each) => join(each, name))).find(existsSync);
  if (executablePath === undefined) {
    throw new Error(`none of ${PROGRAMS.join(", ")} is on PATH; install one or set CHROMIUM`);
  }
  // Without a GPU, Chromium would emulate one, which costs more than drawing in software.
  const args = ["--disable-background-networking", "--disable-gpu"];
  return await chromium.launch({ executablePath, args });
}

export interface Tab {
  readonly page: Page;
  /** Uncaught errors, script dialogs, violations of the content policy, and requests to other hosts. */
  readonly defects: string[];
}

export async function openTab(browser: Browser, options: BrowserContextOptions = {}): Promise<Tab> {
  const page = await browser.newPage({
    viewport: LAPTOP,
    reducedMotion: "reduce",
    timezoneId: "UTC",
    ...options,
  });
  page.setDefaultTimeout(TIMEOUT_MS);
  const defects: string[] = [];
  page.on("pageerror", (error) => defects.push(error.stack ?? error.message));
  page.on("dialog", (dialog) => {
    defects.push(`script dialog: ${dialog.message()}`);
    void dialog.dismiss();
  });
  page.on("console", (message) => {
    if (message.text().includes("Content Security Policy")) defects.push(message.text());
  });
  page.on("request", (request) => {
    const { origin } = new URL(request.url());
    if (!request.isNavigationRequest() && origin !== new URL(page.url()).origin) {
      defects.push(`request to ${request.url()}`);
    }
  });
  return { page, defects };
}

/** The page's violations of axe's rules in the light theme and in the dark theme. */
export async function accessibilityViolations(page: Page): Promise<string[]> {
  if (await page.evaluate('typeof axe === "undefined"')) await page.evaluate(axe.source);
  const found: string[] = [];
  for (const colorScheme of ["dark", "light"] as const) {
    await page.emulateMedia({ colorScheme });
    await page.locator(`html[data-theme="${colorScheme}"]`).waitFor();
    // Only contrast depends on the theme.
    const rules = colorScheme === "dark" ? { runOnly: ["color-contrast"] } : {};
    const options = JSON.stringify({ ...rules, resultTypes: ["violations"], preload: false });
    const { violations } = await page.evaluate<axe.AxeResults>(`axe.run(${options})`);
    for (const { id, nodes } of violations) {
      found.push(`${colorScheme}: ${id}: ${nodes[0]?.html}: ${nodes[0]?.failureSummary}`);
    }
  }
  return found;
}
