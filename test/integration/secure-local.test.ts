/** `startCluster({ secure: true })` and `ottla dev --secure`. */
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, describe, expect, it, onTestFinished } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { isPortFree } from "../../src/main/local-cluster.ts";
import { readClusterSecurity } from "../../src/main/security/local-security.ts";
import type * as Testing from "../../src/testing/index.ts";
import { ottla, spawnCommand } from "../support/cli.ts";
import { freeOffset } from "../support/free-offset.ts";
import { httpsStatus } from "../support/https.ts";
import { WatchedProcess } from "../support/watched-process.ts";

const root = mkdtempSync(join(tmpdir(), "ottla-secure-"));
afterAll(() => rmSync(root, { recursive: true, force: true }));

describe("startCluster({ secure: true })", () => {
  const bundle = createRequire(import.meta.url)("../../dist/cjs/testing.cjs") as typeof Testing;

  it("serves only clients that log in, from the CommonJS bundle", async () => {
    const directory = join(root, "test");
    await using cluster = await bundle.startCluster({
      secure: true,
      topics: ["orders"],
      directory,
    });
    const { auth, caFile } = cluster.security;
    await using producer = new Producer(cluster.clientOptions);
    expect(await producer.send({ topic: "orders", value: "a" })).toMatchObject({ offset: 0 });
    const wrong = { username: "admin", password: "admin" };
    await using admin = new Admin({ ...cluster.clientOptions, auth: wrong });
    await expect(admin.listTopics()).rejects.toMatchObject({ code: "SASL_AUTHENTICATION_FAILED" });
    expect(await httpsStatus(`${cluster.httpUrl}/api/v1/topics`, caFile)).toBe(401);
    expect(await httpsStatus(`${cluster.httpUrl}/api/v1/topics`, caFile, auth)).toBe(200);
    expect(cluster.logOf(1)).not.toContain(auth.password);
    await cluster.stop({ graceful: false });
    await expect(bundle.startCluster({ directory })).rejects.toThrow("created with secure: true");
  });
});

describe("ottla dev --secure", () => {
  async function startDev(portOffset: number) {
    const words = ["dev", "--secure", "--brokers", "1", "--port-offset", String(portOffset)];
    const dev = new WatchedProcess(spawnCommand(words, { cwd: root }));
    onTestFinished(() => void dev.stop("SIGKILL"));
    await dev.untilPrinted("Ctrl-C");
    expect(dev.stdout).toContain("Ready");
    return { output: dev.stdout + dev.stderr, stop: () => dev.stop() };
  }

  it("prints commands that work, serves no open console, and starts again", async () => {
    const portOffset = await freeOffset();
    const shell = (line: string) => promisify(execFile)("sh", ["-c", line], { cwd: root });
    const first = await startDev(portOffset);
    const [produce, consume] = first.output.match(/^ {2}\S.* --profile .*$/gm) as string[];
    await shell(produce as string);
    const { caFile, password } = readClusterSecurity(join(root, ".ottla", "dev", "security"));
    expect(first.output).not.toContain(password);
    const consoleUrl = /The console is at (\S+)/.exec(first.output)?.[1] as string;
    expect(await httpsStatus(new URL("/api/v1/topics", consoleUrl).href, caFile)).toBe(401);
    expect(await isPortFree(9290 + portOffset)).toBe(true);
    await first.stop();

    const plain = await ottla(["dev", "--brokers", "1", "--port-offset", `${portOffset}`], {
      cwd: root,
    });
    expect([plain.code, plain.stderr]).toEqual([
      2,
      expect.stringContaining("created with --secure"),
    ]);

    const second = await startDev(portOffset);
    expect((await shell(`${consume} --exit-at-end`)).stdout).toContain("hello, world");
    await second.stop();
  });

  it("refuses the directory of a plaintext cluster", async () => {
    mkdirSync(join(root, "plain", "broker-1"), { recursive: true });
    const words = ["--data", join(root, "plain"), "--port-offset", `${await freeOffset()}`];
    const { code, stderr } = await ottla(["dev", "--secure", "--brokers", "1", ...words]);
    expect([code, stderr]).toEqual([2, expect.stringContaining("created without --secure")]);
  });
});
