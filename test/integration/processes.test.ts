/** The life of a machine under `ottla broker --processes`. Each test continues from the one before. */
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type LocalBroker, localBrokers } from "../../src/main/local-cluster.ts";
import { readStoredBrokers } from "../../src/main/machine/stored-brokers.ts";
import { jsonLines, ottla, spawnCommand } from "../support/cli.ts";
import { freeOffset } from "../support/free-offset.ts";
import { IS_POSIX } from "../support/platform.ts";

const directory = mkdtempSync(join(tmpdir(), "ottla-processes-"));
const PATIENT = { timeout: 60_000 };
let first: LocalBroker;
let environment: Record<string, string>;
let supervisor: ChildProcess;
/** The brokers share the supervisor's output, so it closes only when all of them have exited. */
let closed: Promise<unknown[]>;
let log = "";

function logged(message: string): readonly Record<string, unknown>[] {
  return jsonLines(log.slice(0, log.lastIndexOf("\n") + 1)).filter(
    (line) => line["message"] === message,
  );
}

async function get(path: string, index = 0): Promise<string> {
  return await (await fetch(`http://127.0.0.1:${first.httpPort + index}${path}`)).text();
}

async function start(processes: string, health = /^ok\n$/): Promise<void> {
  log = "";
  supervisor = spawnCommand(["broker"], {
    environment: { ...environment, OTTLA_PROCESSES: processes },
  });
  closed = once(supervisor, "close");
  supervisor.stdout?.on("data", (chunk: Buffer) => {
    log += chunk.toString();
  });
  // If nothing listens, the failure shows why the command refused to start.
  let stderr = "";
  supervisor.stderr?.on("data", (chunk: Buffer) => {
    stderr += chunk.toString();
  });
  await expect.poll(() => get("/health/caught-up").catch(() => stderr), PATIENT).toMatch(health);
}

const stored = async () => (await readStoredBrokers([directory])).brokerIds;

beforeAll(async () => {
  first = localBrokers(1, await freeOffset())[0] as LocalBroker;
  environment = {
    OTTLA_LOG_DIRS: directory,
    OTTLA_LISTENERS: `GRPC://127.0.0.1:${first.grpcPort},HTTP://127.0.0.1:${first.httpPort},INTERNAL://127.0.0.1:${first.internalPort}`,
    OTTLA_BOOTSTRAP_SERVERS: `127.0.0.1:${first.grpcPort}`,
  };
});

afterAll(async () => {
  supervisor?.kill("SIGKILL");
  await closed;
  rmSync(directory, { recursive: true });
});

describe("ottla broker --processes", () => {
  it("refuses a port in use before it stores anything", async () => {
    const server = createServer().listen(first.httpPort + 1, "127.0.0.1");
    await once(server, "listening");
    const { code, stderr } = await ottla(["broker", "--processes", "2"], { environment });
    await once(server.close(), "close");
    expect(stderr).toContain(`${first.httpPort + 1}, the port of broker 1001, is in use`);
    expect([code, existsSync(join(directory, "processes"))]).toEqual([3, false]);
  });

  it("reports all brokers' metrics on the first one's port only", async () => {
    await start("2");
    const builds = async (path: string) => (await get(path)).match(/^ottla_build_info/gm)?.length;
    expect([await builds("/metrics"), await builds("/metrics?scope=machine")]).toEqual([1, 2]);
    expect(await get("/metrics?scope=machine", 1)).toContain("only the machine's first broker");
  });

  it("names a broker that hangs, and restarts it when it dies", async () => {
    const pid = logged("a broker process has started")[1]?.["pid"] as number;
    try {
      if (IS_POSIX) {
        process.kill(pid, "SIGSTOP");
        const [health, caughtUp] = await Promise.all([
          ottla(["health", "--timeout-ms", "60000"], { environment }),
          get("/health/caught-up"),
        ]);
        for (const text of [health.stderr, caughtUp])
          expect(text).toContain("broker 1001: its process does not respond");
      }
    } finally {
      process.kill(pid, "SIGKILL");
    }
    await expect.poll(() => logged("a broker process has started").length, PATIENT).toBe(3);
    await expect.poll(() => get("/health/caught-up"), PATIENT).toBe("ok\n");
  });

  it("leaves no broker behind when it is killed, and refuses to start with fewer", async () => {
    await expect.poll(stored, PATIENT).toEqual([1, 1001]);
    const topic = ["topic", "create", "orders", "--partitions", "2", "--replication-factor", "1"];
    await ottla(topic, { environment });
    supervisor.kill("SIGKILL");
    await closed;
    const { code, stderr } = await ottla(["broker"], { environment });
    expect([code, stderr]).toEqual([2, expect.stringContaining("decommission --id 1001")]);
  });

  it("has not caught up without a broker that only the cluster remembers", async () => {
    rmSync(join(directory, "processes/brokers.json"));
    await start("1", /broker 1001 of this machine has replicas.*--processes 2/);
    supervisor.kill("SIGKILL");
    await closed;
  });

  it("stops a decommissioned broker, and then starts without it", async () => {
    await start("2");
    await ottla(["cluster", "decommission", "--id", "1001", "--execute"], { environment });
    await expect.poll(stored, PATIENT).toEqual([1]);
    await expect.poll(() => get("/health/caught-up"), PATIENT).toBe("ok\n");
    supervisor.kill("SIGTERM");
    const [code] = await closed;
    if (IS_POSIX) expect(code).toBe(0);
    expect(logged("the broker has stopped")).toMatchObject([{ nodeId: 1001 }, { nodeId: 1 }]);
    await start("1");
  });
});
