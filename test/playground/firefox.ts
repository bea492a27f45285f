/** Replays links in Debian's Firefox. Playwright cannot open a tab in it, so a page does the driving. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFile, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { basename, delimiter, extname, join } from "node:path";
import { onTestFinished } from "vitest";
import { freePorts } from "../../src/main/local-cluster.ts";

const PROGRAM = "firefox-esr";
const TYPES: Record<string, string> = {
  ".css": "text/css",
  ".js": "text/javascript",
  ".svg": "image/svg+xml",
};
/** Keeps Firefox from contacting its vendor's services. */
const PREFERENCES = 'user_pref("network.dns.disabled", true); user_pref("network.proxy.type", 0);';

export const HAS_FIREFOX: boolean = (process.env["PATH"] ?? "")
  .split(delimiter)
  .some((each) => existsSync(join(each, PROGRAM)));

const driverPage = (links: readonly string[]): string => `<!doctype html>
<iframe width="1366" height="900"></iframe>
<script type="module">
  const frame = document.querySelector("iframe");
  const find = (selector) => frame.contentDocument.querySelector(selector);
  const trace = () => find(".cluster[aria-busy=false]") && find("#trace").textContent;
  for (const link of ${JSON.stringify(links)}) {
    const before = trace();
    frame.src = "index.html" + link;
    while (!trace() || trace() === before) await new Promise((wake) => setTimeout(wake, 50));
    await fetch("trace?" + trace());
  }
</script>`;

/** Returns a list that gets the trace of each link. Firefox runs until the test ends. */
export async function replayInFirefox(
  directory: string,
  links: readonly string[],
): Promise<readonly string[]> {
  const traces: string[] = [];
  const server = createServer(({ url = "" }, response) => {
    const [path = "", trace] = url.split("?");
    if (trace) traces.push(trace);
    response.setHeader("content-type", TYPES[extname(path)] ?? "text/html");
    if (path === "/") response.end(driverPage(links));
    else readFile(join(directory, basename(path)), (_, bytes) => response.end(bytes));
  });
  const [port] = await freePorts(1);
  await once(server.listen(port, "127.0.0.1"), "listening");
  const address = `http://127.0.0.1:${port}/`;
  const profile = mkdtempSync(join(tmpdir(), "ottla-firefox-"));
  writeFileSync(join(profile, "user.js"), PREFERENCES);
  const options = ["--headless", "--no-remote", "--profile", profile, address];
  const firefox = spawn(PROGRAM, options, {
    stdio: "ignore",
    env: { ...process.env, HOME: profile },
  });
  const exited = once(firefox, "exit");
  onTestFinished(async () => {
    firefox.kill();
    await exited;
    server.close().closeAllConnections();
    rmSync(profile, { recursive: true, force: true, maxRetries: 10 });
  });
  return traces;
}
