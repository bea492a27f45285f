/** What `ottla dev` does about a frozen broker and a decommissioned one. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import type { DevEvent } from "../../src/cli/dev/dev-supervisor.ts";
import { freeOffset } from "../support/free-offset.ts";
import { callApi } from "../support/http-api.ts";

const PATIENTLY = { timeout: 60_000 };

const events: DevEvent[] = [];
let data: string;
let dev: ChildProcess;
let origin: string;

function eventsOf<Name extends DevEvent["event"]>(name: Name) {
  return events.filter((each): each is Extract<DevEvent, { event: Name }> => each.event === name);
}

const pidsOf = (id: number): number[] =>
  eventsOf("broker-started").flatMap(({ broker, pid }) => (broker === id ? [pid] : []));

beforeAll(async () => {
  data = await mkdtemp(join(tmpdir(), "ottla-dev-"));
  const options = ["--data", data, "--port-offset", String(await freeOffset()), "--output", "json"];
  const child = spawn(process.execPath, ["dist/cli/main.js", "dev", "--brokers", "4", ...options], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  dev = child;
  origin = await new Promise((resolve, reject) => {
    child.once("exit", (code) => reject(new Error(`ottla dev exited with ${code}`)));
    createInterface(child.stdout).on("line", (line) => {
      const event = JSON.parse(line) as DevEvent;
      events.push(event);
      if (event.event === "ready") resolve(new URL(event.consoleUrl ?? "").origin);
    });
  });
});

afterAll(async () => {
  if (dev.exitCode === null && dev.kill("SIGINT")) await once(dev, "exit");
  await rm(data, { recursive: true, force: true });
});

it("leaves a drained broker down, and restarts any other", async () => {
  await callApi(origin, "POST /brokers/4/decommission", { execute: true });
  const state = async () => (await callApi(origin, "GET /reassignment")).json.job?.state;
  await expect.poll(state, PATIENTLY).toBe("drained");
  process.kill(pidsOf(4)[0]!, "SIGKILL");
  await expect.poll(() => eventsOf("broker-decommissioned"), PATIENTLY).toHaveLength(1);

  // Broker 4 exited first, so its restart would come first.
  process.kill(pidsOf(3)[0]!, "SIGKILL");
  const readyOf3 = () => eventsOf("broker-ready").filter(({ broker }) => broker === 3);
  await expect.poll(readyOf3, PATIENTLY).toHaveLength(2);
  await callApi(origin, "POST /tour/restart");
  expect(pidsOf(4)).toHaveLength(1);
  await expect.poll(state, PATIENTLY).toBe("completed");
});

it.skipIf(process.platform === "win32")("serves the console while broker 1 is frozen", async () => {
  const servedBy = async () => (await callApi(origin, "GET ")).json.brokerId;
  expect(await servedBy()).toBe(1);
  const [pid] = pidsOf(1);
  process.kill(pid!, "SIGSTOP");
  onTestFinished(() => void process.kill(pid!, "SIGCONT"));
  expect(await servedBy()).not.toBe(1);
  const created = await callApi(origin, "POST /topics", { name: "t", replicationFactor: 1 });
  expect(created.status, created.text).toBe(201);

  process.kill(pid!, "SIGCONT");
  await expect.poll(servedBy, PATIENTLY).toBe(1);
});
