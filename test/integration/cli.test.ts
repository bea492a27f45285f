/** The command as a user types it, against a cluster that `ottla dev` runs. */

import { spawn } from "node:child_process";
import { mkdir, mkdtemp, readFile, rm, rmdir } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { PACKAGE_ROOT } from "../../src/adapters/system/package-root.ts";
import { type DevEvent, DevSupervisor } from "../../src/cli/dev/dev-supervisor.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { type CommandResult, jsonLines, ottla, spawnCommand } from "../support/cli.ts";
import { freeOffset } from "../support/free-offset.ts";
import { WatchedProcess } from "../support/watched-process.ts";

interface Event {
  readonly event: string;
  readonly broker?: number;
  readonly pid?: number;
  readonly topic?: string;
  readonly bootstrapServers?: readonly string[];
}

let directory: string;
let dev: WatchedProcess;
const events: Event[] = [];
let environment: Readonly<Record<string, string>>;

async function start(...words: readonly string[]): Promise<void> {
  const offset = await freeOffset();
  const all = ["dev", "--output", "json", "--data", directory, "--port-offset", String(offset)];
  dev = new WatchedProcess(spawnCommand([...all, ...words]));
  events.length = 0;
  createInterface({ input: dev.child.stdout as NodeJS.ReadableStream }).on("line", (line) =>
    events.push(JSON.parse(line) as Event),
  );
  await dev.until("the cluster is ready", () => events.some(({ event }) => event === "ready"));
  const ready = events.find(({ event }) => event === "ready");
  environment = { OTTLA_BOOTSTRAP_SERVERS: ready?.bootstrapServers?.join(",") ?? "" };
}

const stop = () => dev.stop("SIGINT");

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "ottla-cli-"));
  await start();
  // For the failover below: the supervisor has looked at it many times by then.
  await run("topic create moving --partitions 6".split(" "));
});

afterAll(async () => {
  await stop();
  await rm(directory, { recursive: true, force: true });
});

async function run(words: readonly string[], input?: string): Promise<CommandResult> {
  const result = await ottla(words, { environment, ...(input === undefined ? {} : { input }) });
  expect(result.code, result.stderr).toBe(0);
  return result;
}

describe("topics", () => {
  it("are created, listed, described, altered, widened and deleted", async () => {
    const created = await run(
      "topic create orders --partitions 2 --config retention.ms=60000 --output json".split(" "),
    );
    expect(jsonLines(created.stdout)).toMatchObject([
      { name: "orders", partitions: 2, replicationFactor: 3 },
    ]);
    await run(["topic", "create", "orders", "--if-not-exists"]);
    const listed = await run(["topic", "list", "--output", "json"]);
    expect(jsonLines(listed.stdout)).toMatchObject([
      { name: "moving", partitionCount: 6 },
      { name: "orders", partitionCount: 2 },
    ]);

    await run("topic alter orders --config retention.ms=90000".split(" "));
    await run("topic add-partitions orders --partitions 3".split(" "));
    await eventually("every partition is led", async () => {
      const described = await run("topic describe orders --output json".split(" "));
      const [topic] = jsonLines(described.stdout);
      const partitions = topic?.["partitions"] as readonly { readonly leader: number }[];
      return partitions.length === 3 && partitions.every(({ leader }) => leader > 0);
    });
    const table = await run("topic describe orders".split(" "));
    expect(table.stdout).toMatch(
      /Topic: orders {2}TopicId: \S{22} {2}PartitionCount: 3 {2}ReplicationFactor: 3 {2}Configs: retention.ms=90000\n/,
    );
    expect(table.stdout).toMatch(
      /Topic +Partition +Leader +Replicas +Isr +Elr +LastKnownElr +Start +End +Records +Size\n/,
    );
    const rows = table.stdout.split("\n").filter((line) => line.startsWith("orders "));
    expect(rows.map((row) => row.split(/ +/).length)).toEqual([11, 11, 11]);
    const configs = await run("topic describe orders --configs".split(" "));
    expect(configs.stdout).toMatch(/flush\.messages +1 +DEFAULT_CONFIG/);
    expect(configs.stdout).toMatch(/no effect yet/);

    await run("topic alter orders --delete-config retention.ms".split(" "));
    await eventually("its default holds again", async () => {
      const { stdout } = await run("topic describe orders --output json".split(" "));
      return JSON.stringify(jsonLines(stdout)[0]?.["configs"]) === "{}";
    });
    const elected = await run("partition elect-leader --all --output json".split(" "));
    expect(elected.stderr).toBe("");
    await run(["topic", "delete", "orders"]);
    await run(["topic", "delete", "orders", "--if-exists"]);
    await eventually("the other one is left", async () => {
      const { stdout } = await run(["topic", "list", "--output", "json"]);
      return (
        jsonLines(stdout)
          .map(({ name }) => name)
          .join() === "moving"
      );
    });
  });
});

describe("records", () => {
  it("go in by line and come out by format, from any position", async () => {
    await run("topic create log --partitions 1".split(" "));
    const input = "a:1\nb:2\na:NONE\nc:grün\n";
    const produced = await run(
      "produce log --key-separator : --null-value NONE --compression zstd".split(" "),
      input,
    );
    expect(jsonLines(produced.stdout)).toMatchObject([{ acknowledged: 4, failed: 0 }]);
    const read = async (...words: readonly string[]): Promise<string> =>
      (await run(["consume", "log", "--exit-at-end", ...words])).stdout;
    const format = ["--format", "%t/%p/%o %k=%v\\n"];
    expect(await read("--from", "beginning", ...format)).toBe(
      "log/0/0 a=1\nlog/0/1 b=2\nlog/0/2 a=null\nlog/0/3 c=grün\n",
    );
    expect(await read("--from", "3", ...format)).toBe("log/0/3 c=grün\n");
    expect(await read("--from", "beginning", "--max-messages", "2", ...format)).toBe(
      "log/0/0 a=1\nlog/0/1 b=2\n",
    );
    expect(await read()).toBe("");
    expect(await read("--from", "@0", "--max-messages", "1")).toBe("1\n");
    const objects = jsonLines(await read("--from", "1", "--output", "json"));
    expect(objects).toMatchObject([
      { topic: "log", partition: 0, offset: 1, key: "b", value: "2" },
      { offset: 2, key: "a", value: null },
      { offset: 3, key: "c", value: "grün" },
    ]);
    const later = new Date(Number(objects[2]?.["timestamp"]) + 1).toISOString();
    expect(await read("--from", later)).toBe("");

    const deleted = await run("topic delete-records log --before 0:2 --output json".split(" "));
    expect(jsonLines(deleted.stdout)).toMatchObject([{ partition: 0, lowWatermark: 2 }]);
    expect(await read("--from", "beginning", "--format", "%o ")).toBe("2 3 ");
  });

  it("are written at the rate that was asked for, and topics come by themselves", async () => {
    const input = Array.from({ length: 31 }, (_, number) => `${number}\n`).join("");
    const words = "produce paced --rate 15 --partition 0".split(" ");
    const [summary] = jsonLines((await run(words, input)).stdout);
    // Thirty of them wait, a fifteenth of a second each; without a rate all are done long before.
    expect(summary?.["seconds"]).toBeGreaterThan(1.9);
    const read = await run("consume paced --from beginning --exit-at-end".split(" "));
    expect(read.stdout).toBe(input);
  });

  it("reach a slow reader to the last byte, whatever ends the command", async () => {
    const output = pathToFileURL(join(PACKAGE_ROOT, "dist", "cli", "output.js")).href;
    const script = `
      import { write } from ${JSON.stringify(output)};
      for (let line = 0; line < 1_000; line++) await write("x".repeat(1_000));
      process.exit(0);`;
    const command = spawn(process.execPath, ["--input-type=module", "--eval", script], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    let bytes = 0;
    for await (const chunk of command.stdout as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
    expect(bytes).toBe(1_000_000);
  });

  it("are counted to the end of an input that cannot be read on", async () => {
    const input = Buffer.concat([Buffer.from("one\ntwo\n"), Buffer.alloc(17 * 1024 * 1024, "x")]);
    const result = await ottla(["produce", "cut"], { environment, input });
    expect(result.code).toBe(5);
    expect(JSON.parse(result.stdout)).toMatchObject({ acknowledged: 2, failed: 1 });
    expect(result.stderr).toContain("LIMIT_EXCEEDED");
  });

  it("are sent though nobody listens to what is said beside", async () => {
    const command = spawnCommand(["produce", "mute", "--key-separator", ":"], { environment });
    command.stderr?.destroy();
    let summary = "";
    command.stdout?.on("data", (chunk: Buffer) => {
      summary += chunk.toString();
    });
    const ended = new Promise((resolve) => command.once("close", resolve));
    command.stdin?.end("no key\nkey:value\n");
    expect(await ended).toBe(5);
    expect(JSON.parse(summary)).toMatchObject({ acknowledged: 1, failed: 1 });
  });

  it("are waited for, until the reader has enough, goes away or is interrupted", async () => {
    await run("topic create live --partitions 1".split(" "));
    const words = "consume live --from beginning --format %v\\n".split(" ");
    const reader = new WatchedProcess(spawnCommand(words, { environment }));
    await run(["produce", "live"], "one\n");
    await reader.until("the record is printed", () => reader.stdout === "one\n");
    await run(["produce", "live"], "two\n");
    await reader.until("the next record is printed", () => reader.stdout === "one\ntwo\n");
    expect(await reader.stop("SIGINT")).toBe(0);

    const gone = spawnCommand(words, { environment });
    const goneEnded = new Promise((resolve) => gone.once("close", resolve));
    gone.stdout?.once("data", () => gone.stdout?.destroy());
    let sending = true;
    const feed = (async () => {
      while (sending) await run(["produce", "live"], "more\n");
    })();
    expect(await goneEnded).toBe(0);
    sending = false;
    await feed;
  });
});

describe("the cluster", () => {
  it("is described", async () => {
    const described = await run("cluster describe --output json".split(" "));
    const [cluster] = jsonLines(described.stdout);
    expect(cluster).toMatchObject({
      brokers: expect.arrayContaining([expect.objectContaining({ id: 1, fenced: false })]),
      quorum: { voters: expect.arrayContaining([expect.objectContaining({ id: 1, lag: 0 })]) },
      problems: expect.any(Array),
    });
    const table = await run("cluster describe".split(" "));
    expect(table.stdout).toMatch(/NodeId +DirectoryId +LogEndOffset +Lag +LastContactMs +Status/);
    expect(table.stdout).toMatch(/Leader\n/);
  });

  it("forgets no broker that is alive", async () => {
    const alive = await ottla("cluster unregister --id 1".split(" "), { environment });
    expect(alive).toMatchObject({ code: 3, stdout: "" });
    expect(alive.stderr).toMatch(/broker 1 is alive/);
  });

  it("tells of a broker that died, of the leaders that moved, and starts it again", async () => {
    const words = "cluster describe --watch --output json".split(" ");
    const watch = new WatchedProcess(spawnCommand(words, { environment }));
    const watched = () => jsonLines(watch.stdout);
    const news = () => watched().flatMap(({ events: told }) => (told ?? []) as string[]);
    await watch.until("the watch has begun", () => watched().length > 0);
    const seen = events.length;
    const victim = events.find(({ event, broker }) => event === "broker-started" && broker === 2);
    process.kill(victim?.pid as number, "SIGKILL");
    await dev.until("it is told and mended", () => {
      const told = events.slice(seen);
      return (
        told.some(({ event, broker }) => event === "broker-exited" && broker === 2) &&
        told.some(({ event, topic }) => event === "leader-changed" && topic === "moving") &&
        told.some(({ event, broker }) => event === "broker-ready" && broker === 2)
      );
    });
    expect(events.find(({ event }) => event === "broker-exited")).toMatchObject({
      pid: victim?.pid,
      code: null,
      signal: "SIGKILL",
      restartInMs: 3_000,
    });
    await run(["produce", "moving"], "still written\n");
    await watch.until("the watch has told it too", () =>
      ["broker 2 is fenced", "broker 2 is alive"].every((one) => news().includes(one)),
    );
    expect(news().join("\n")).toMatch(/^moving-\d is led by broker [13] \(before: broker 2;/m);
    expect(await watch.stop("SIGINT")).toBe(0);
  });

  it("is refused where its data cannot lie, or is that of more brokers", async () => {
    const offset = await freeOffset();
    const words = ["dev", "--brokers", "2", "--port-offset", String(offset), "--data"];
    const file = await ottla([...words, join(directory, "broker-1", "broker.properties")]);
    expect(file.code).toBe(2);
    expect(file.stderr).toContain("--data cannot be used");
    const fewer = await ottla([...words, directory]);
    expect(fewer.code).toBe(2);
    expect(fewer.stderr).toContain("give --brokers 3");
  });

  it("is not started any more once it was stopped", async () => {
    const started: DevEvent[] = [];
    const supervisor = new DevSupervisor(
      {
        brokersCount: 1,
        dataDirectory: join(directory, "never"),
        portOffset: await freeOffset(),
        restart: true,
      },
      (event) => started.push(event),
    );
    const starting = supervisor.start();
    await supervisor.stop();
    try {
      await starting;
      expect(started).toEqual([]);
    } finally {
      await supervisor.stop();
    }
  });

  it("goes on while a broker cannot be started again", async () => {
    const config = join(directory, "broker-3", "broker.properties");
    let said = "";
    dev.child.stderr?.on("data", (chunk: Buffer) => {
      said += chunk.toString();
    });
    await rm(config);
    await mkdir(config);
    const seen = events.length;
    const victim = events.find(({ event, broker }) => event === "broker-started" && broker === 3);
    process.kill(victim?.pid as number, "SIGKILL");
    await eventually("it is told", () => said.includes("broker 3 cannot be started"));
    await rmdir(config);
    await eventually("it is back", () =>
      events.slice(seen).some(({ broker, event }) => broker === 3 && event === "broker-ready"),
    );
  });

  it("stops at Ctrl-C, keeps its data, and its directories can be verified", async () => {
    await run("topic create kept --partitions 1".split(" "));
    await run(["produce", "kept"], "kept\n");
    const stopped = stop();
    // npm hands on what the terminal has told its child already; two of a kind could arrive as one.
    dev.child.kill("SIGTERM");
    expect(await stopped).toBe(0);
    expect(events.at(-1)).toEqual({ event: "stopped" });
    for (const id of [1, 2, 3]) {
      const log = await readFile(join(directory, `broker-${id}`, "broker.log"), "utf8");
      expect(log.trimEnd().split("\n").at(-1)).toContain("the broker has stopped");
    }

    const data = (id: number): string => join(directory, `broker-${id}`, "data");
    const verified = await run(["log", "verify", data(1), "--output", "json"]);
    const kept = jsonLines(verified.stdout).find(({ topic }) => topic === "kept");
    expect(kept).toMatchObject({ partition: 0, recordsCount: 1, logEndOffset: 1, defects: [] });
    const compared = await run(["log", "verify", data(1), "--compare", data(2)]);
    expect(compared.stdout).toMatch(/kept +0 +1 +0 +1 +equal/);
    const nothing = await ottla(["log", "verify", directory]);
    expect(nothing.code).toBe(2);

    // One alone: it knows the topic, and nobody leads it.
    const config = join(directory, "broker-1", "broker.properties");
    const lone = new WatchedProcess(spawnCommand(["broker", "--config", config]));
    await lone.until("it serves", async () => {
      const { stdout } = await ottla(["topic", "list"], { environment });
      return stdout.includes("kept");
    });
    const words = "consume kept --exit-at-end --timeout-ms 5000".split(" ");
    const late = await ottla(words, { environment });
    await lone.stop();
    expect(late.code).toBe(4);
    expect(late.stderr).toContain("waiting up to 5000 ms for the partition leaders");
    expect(late.stderr).toContain("did not return start offsets");

    await start("--no-restart");
    const read = await run("consume kept --from beginning --exit-at-end".split(" "));
    expect(read.stdout).toBe("kept\n");
  });
});
