/** `ottla produce` and `ottla consume` against a real broker. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Command } from "commander";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { registerProduce } from "../../src/cli/records/produce.ts";
import { Admin, OttlaError, Producer } from "../../src/client/index.ts";
import { partitionOfKey } from "../../src/core/base/murmur2.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { jsonLines, ottla, spawnCommand } from "../support/cli.ts";

const HOUR_MS = 3_600_000;

let cluster: Cluster;
let directory: string;
let environment: Readonly<Record<string, string>>;

function attempt(line: string, input = "") {
  return ottla(line.split(" "), { environment, input, cwd: directory, timeoutMs: 30_000 });
}

async function run(line: string, input = ""): Promise<string> {
  const { code, stderr, stdout } = await attempt(line, input);
  expect([code, stderr]).toEqual([0, ""]);
  return stdout;
}

const sorted = (text: string): string => text.trim().split("\n").sort().join(" ");

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "ottla-records-"));
  cluster = await startCluster({ brokers: 1, properties: { "log.cleaner.backoff.ms": "200" } });
  environment = { OTTLA_BOOTSTRAP_SERVERS: cluster.bootstrapServers.join(",") };
  await using admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
  await admin.createTopics([
    ...["hours", "source", "copy"].map((name) => ({ name, partitions: 3 })),
    { name: "files", partitions: 1 },
    { name: "many", partitions: 1 },
    { name: "whole", partitions: 1 },
    { name: "events", partitions: 1 },
    { name: "large", partitions: 1, configs: { "max.message.bytes": "3000000" } },
    { name: "tail", partitions: 1, configs: { "segment.ms": "1000" } },
  ]);
  await using producer = new Producer({ bootstrapServers: cluster.bootstrapServers });
  // Each partition has records that are 3.5, 2.5, 1.5 and 0.5 hours old.
  const records = ["a", "b", "c"].flatMap((name, partition) =>
    [0, 1, 2, 3].map((at) => ({
      partition,
      value: `${name}${at}`,
      timestamp: Date.now() - (3.5 - at) * HOUR_MS,
    })),
  );
  await producer.sendBatch("hours", records);
});

afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await rm(directory, { recursive: true, force: true });
});

describe("produce", () => {
  it("replays a dump with keys, headers, timestamps, nulls and binary values", async () => {
    await using producer = new Producer({ bootstrapServers: cluster.bootstrapServers });
    const binary = Buffer.of(0xff, 0, 0x0a);
    const headers = [binary, null, ""].map((value) => ({ key: "h", value }));
    await producer.sendBatch("source", [
      { partition: 2, key: binary, value: binary, headers, timestamp: Date.now() - HOUR_MS },
      { partition: 2, key: "", value: null },
      { partition: 2, value: "\ufeffline\r\n" },
    ]);
    const dump = await run("consume source --from-beginning -e --output json");
    expect(jsonLines(dump)[0]?.["headers"]).toEqual(
      [{ base64: "/wAK" }, null, ""].map((value) => ({ key: "h", value })),
    );
    await run("produce copy --input json --keep-partitions --output json", dump);
    expect(await run("consume copy --from earliest -e --output json")).toBe(
      dump.replaceAll('"source"', '"copy"'),
    );
  });

  it("checks a replay's partitions before it writes, and warns when it merges topics", async () => {
    const line = (topic, partition) => `${JSON.stringify({ topic, partition, value: "v" })}\n`;
    await run("topic create replayed --partitions 2");
    await writeFile(join(directory, "wide.jsonl"), line("a", 0) + line("a", 2));
    const refused = await attempt("produce replayed wide.jsonl --input json --keep-partitions");
    expect(refused.stderr).toContain("wide.jsonl line 2 is for partition 2, but replayed has 2");
    expect(JSON.parse(refused.stdout)).toMatchObject({ acknowledged: 0 });
    const piped = await attempt(
      "produce replayed --input json --keep-partitions",
      line("a", 0) + line("b", 1) + line("b", 2),
    );
    expect(piped.stderr).toContain("several topics (a and b) are merged into replayed");
    expect(piped.stderr).toContain("line 3 is for partition 2");
    expect(JSON.parse(piped.stdout)).toMatchObject({ acknowledged: 2, failed: 1 });
  });

  it("warns once if a replayed record may not reach the partition that it names", async () => {
    await run("topic create placed --partitions 3");
    await run("topic create single --partitions 1");
    const own = partitionOfKey("k", 3);
    const other = (own + 1) % 3;
    const line = (key, partition) => `${JSON.stringify({ partition, key, value: "v" })}\n`;
    const moved = line("k", own) + line("k", other) + line("k", other);
    await writeFile(join(directory, "moved.jsonl"), moved);
    const { code, stderr } = await attempt("produce placed moved.jsonl --input json");
    expect([code, stderr.trim().split("\n").length]).toEqual([0, 1]);
    expect(stderr).toContain(
      `warning: moved.jsonl line 2 is from partition ${other}, but goes to partition ${own} of placed`,
    );
    await run("produce placed moved.jsonl --input json --no-keep-partitions");
    expect(await run("consume placed --from beginning -e -f %p")).toBe(String(own).repeat(6));

    const warning = async (topic, input) =>
      (await attempt(`produce ${topic} --input json`, input)).stderr;
    expect(await warning("placed", line(null, 1))).toContain("has no key, so it may go to any");
    expect(await warning("single", line("k", 1))).toContain("goes to partition 0 of single");
    expect(await warning("not-yet", line("k", 0))).toContain("which may be another");
    await run("produce placed --input json", line("k", own) + line(null, undefined));
    await run("produce single --input json", line(null, 0));
    await run("produce placed --input json --partition 0", moved);
  });

  it("writes records up to the topic's limit, and the others in order around a larger one", async () => {
    const sizes = [1, 2_000_000, 2, 4_000_000, 3, 4];
    const input = sizes.map((size) => `${"x".repeat(size)}\n`).join("");
    const result = await attempt("produce large", input);
    expect(result.code).toBe(5);
    expect(result.stderr).toMatch(
      /^a record failed: standard input line 4: .*MESSAGE_TOO_LARGE\)\n$/,
    );
    expect(await run("consume large --from-beginning -e -f %S,")).toBe("1,2000000,2,3,4,");
    const unacknowledged = await attempt("produce large --acks 0", "x".repeat(4_000_000));
    expect(unacknowledged.code).toBe(5);
  });

  it("keeps the order and the line numbers of more records than may be in flight", async () => {
    const lines = Array.from(
      { length: 120_000 },
      (_, index) => `${index},${"ü".repeat(index % 9)}`,
    );
    const tooLarge = `big,${"x".repeat(1_100_000)}`;
    await writeFile(join(directory, "many.csv"), lines.toSpliced(70_000, 0, tooLarge).join("\r\n"));
    const result = await attempt("produce many many.csv many.csv -K ,");
    expect(jsonLines(result.stdout)).toMatchObject([{ acknowledged: 240_000, failed: 2 }]);
    expect(result.stderr.match(/many\.csv line \d+/g)).toEqual(
      Array(2).fill("many.csv line 70001"),
    );
    const printed = await run("consume many --from-beginning -e -f %k,%v\\n");
    expect(printed === `${lines.join("\n")}\n`.repeat(2)).toBe(true);
  });

  it("writes a file of several chunks as one record", async () => {
    const text = Array.from({ length: 120_000 }, (_, index) => index).join();
    await writeFile(join(directory, "whole.txt"), text);
    await run("produce whole whole.txt --input whole");
    expect((await run("consume whole --from-beginning -e -f %v")) === text).toBe(true);
  });

  it("reads files in order and reports bad lines by file and line", async () => {
    await writeFile(join(directory, "a.tsv"), "\ufeffa\t1\r\n\r\nbad\r\na\tNULL");
    await writeFile(join(directory, "b.tsv"), `big\t${"x".repeat(1_100_000)}\nb\t2\n`);
    const missing = await attempt("produce files a.tsv c.tsv");
    expect([missing.code, missing.stderr]).toEqual([2, expect.stringContaining("c.tsv")]);
    const refused = await attempt("produce files a.tsv b.tsv -K \\t");
    expect(refused.code).toBe(5);
    expect(jsonLines(refused.stdout)).toMatchObject([{ acknowledged: 0, failed: 1 }]);
    expect(refused.stderr).toMatch(
      /a\.tsv line 3: no .*\nnothing was written; .*--skip-invalid\n$/,
    );
    const result = await attempt(
      "produce files a.tsv - b.tsv --skip-invalid -K \\t --null-value NULL -H x=1 -H y:a=b",
      "s\t3\n",
    );
    expect(result.code).toBe(5);
    expect(jsonLines(result.stdout)).toMatchObject([{ acknowledged: 4, failed: 2 }]);
    expect(result.stderr).toMatch(/a\.tsv line 3: no .*\n.*b\.tsv line 1: .*MESSAGE_TOO_LARGE/);
    await writeFile(join(directory, "empty.tsv"), "");
    expect(await attempt("produce files empty.tsv")).toMatchObject({
      code: 0,
      stderr: "empty.tsv is empty\n",
    });
    await run("produce files --key k", "\x1b[0m\n");
    expect(await run("consume files --from-beginning -e -f %k/%S/%h\\n")).toBe(
      "a/1/x=1,y=a=b\na/-1/x=1,y=a=b\ns/1/x=1,y=a=b\nb/1/x=1,y=a=b\nk/4/\n",
    );
    expect(await run("consume files --from -1 -n 1")).toBe("\x1b[0m\n");
  });
});

describe("consume", () => {
  it.each([
    ["--from -1 --until end", "a3 b3 c3"],
    ["--from -9 -e -p 1", "b0 b1 b2 b3"],
    ["--from -3h --until -1h -p 0 -p 2", "a1 a2 c1 c2"],
    ["--from-beginning --until 1 -p 1-2", "b0 c0"],
    ["--from -1h --until +2s -p 0,1", "a3 b3"],
  ])("reads %s", async (words, values) => {
    expect(sorted(await run(`consume hours ${words}`))).toBe(values);
  });

  it("commits nothing past --until", async () => {
    const words = "consume hours -g halves --from-beginning --until";
    expect(sorted(await run(`${words} -2h`))).toBe("a0 a1 b0 b1 c0 c1");
    expect(sorted(await run(`${words} latest`))).toBe("a2 a3 b2 b3 c2 c3");
  });

  it("commits the printed part of a batch when it is interrupted", async () => {
    await run("topic create paged --partitions 1");
    await using producer = new Producer({ bootstrapServers: cluster.bootstrapServers });
    await producer.sendBatch("paged", [{ value: "short" }, { value: "x".repeat(5_000) }]);
    // The second record prints as 1 MB, which blocks on a pipe that is not read.
    const words = `consume paged -g paged --from-beginning -f ${"%v".repeat(200)}`;
    const child = spawnCommand(words.split(" "), { environment });
    const exited = new Promise((resolve) => child.once("exit", resolve));
    await eventually(
      "the second record is being printed",
      () => (child.stdout?.readableLength ?? 0) > 1_000,
    );
    child.kill("SIGINT");
    expect(await exited).toBe(0);
    expect(await run("consume paged -g paged --from-beginning -e -f %o")).toBe("1");
  });

  it("exits at the end when compaction has removed the last record", async () => {
    await run("produce tail --input json", '{"key":"k","value":"kept"}\n');
    await run("produce tail", "no key\n");
    await run("topic alter tail --config cleanup.policy=compact --confirm");
    const words = "consume tail --from-beginning --exit-at-end";
    await eventually("the keyless record is removed", async () => (await run(words)) === "kept\n");
    expect(await run(`${words} -g tail`)).toBe("kept\n");
  });
});

// The command runs in this process, because a real metadata refresh gives no sign when it fails.
it.each([
  ["connect", 0],
  ["produce", 5],
])("produce --acks 0 exits after a %s error event with %i", async (operation, code) => {
  const error = new OttlaError("NETWORK_EXCEPTION", "no broker answered");
  const on = vi.spyOn(Producer.prototype, "on").mockImplementation((name, listener) => {
    if (name === "error") listener({ operation, error } as never);
    return undefined as never;
  });
  const signals = vi.spyOn(process, "on").mockReturnValue(process);
  onTestFinished(() => {
    signals.mockRestore();
    on.mockRestore();
    process.exitCode = undefined;
  });
  const file = join(directory, "one-line");
  await writeFile(file, "a\n");
  const program = new Command();
  registerProduce(program);
  const line = `produce events --acks 0 --bootstrap-server ${cluster.bootstrapServers}`;
  await program.parseAsync([...line.split(" "), file], { from: "user" });
  expect(process.exitCode).toBe(code);
});
