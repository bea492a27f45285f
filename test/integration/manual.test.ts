/** Runs the tutorials and the programs in examples/ against one cluster started by `npm start`'s script. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { statSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { FIRST_GRPC_PORT } from "../../src/main/local-cluster.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { jsonLines, ottla } from "../support/cli.ts";
import { freeOffset } from "../support/free-offset.ts";
import { comparable, type Step, stepsOf } from "../support/tutorial.ts";
import { ROOT, textOf } from "../tidy/source-files.ts";

const manifest = JSON.parse(textOf("package.json")) as {
  readonly bin: { readonly ottla: string };
  readonly scripts: { readonly start: string };
};

interface Running {
  readonly child: ChildProcess;
  readonly lines: string[];
  /** Resolves when the process has exited with code 0, and rejects with its stderr otherwise. */
  readonly succeeded: () => Promise<void>;
}

const started: Running[] = [];
let directory: string;
let portOffset: number;
let environment: Record<string, string>;
let dev: Running;

function start(file: string, words: readonly string[]): Running {
  const child = spawn(file, words, {
    cwd: ROOT,
    env: { ...process.env, ...environment },
    stdio: ["ignore", "pipe", "pipe"],
  });
  const lines: string[] = [];
  let stderr = "";
  createInterface({ input: child.stdout }).on("line", (line) => lines.push(line));
  child.stderr.on("data", (chunk: Buffer) => {
    stderr += chunk;
  });
  const closed = once(child, "close");
  const succeeded = async (): Promise<void> => {
    const [code, signal] = await closed;
    if (code !== 0) throw new Error(`${words.join(" ")}\nexited with ${code ?? signal}: ${stderr}`);
  };
  started.push({ child, lines, succeeded });
  return { child, lines, succeeded };
}

const node = (...words: readonly string[]): Running => start(process.execPath, words);

async function outputOf(running: Running): Promise<string> {
  await running.succeeded();
  return running.lines.join("\n");
}

async function command(line: string, input = ""): Promise<string> {
  const { code, stdout, stderr } = await ottla(line.split(" "), { environment, input });
  expect(code, stderr).toBe(0);
  return stdout;
}

/** The latest pid of broker 2, which the pages kill because clients bootstrap from broker 1. */
function readyPid(): unknown {
  const events = jsonLines(dev.lines.join("\n"));
  return events.findLast(({ event, broker }) => event === "broker-ready" && broker === 2)?.["pid"];
}

/** Runs a step as written, except for the ports and the pid, which are this cluster's. */
async function runStep({ kind, source }: Step): Promise<string> {
  const pid = readyPid();
  const local = source
    .replace(/(?<=127\.0\.0\.1:)\d+/g, (port) => String(Number(port) + portOffset))
    .replace(/kill -9 \d+/, `kill -9 ${pid}`);
  if (kind === "program") return outputOf(node("--input-type=module", "--eval", local));
  const output = await outputOf(start("sh", ["-ec", local]));
  if (source.includes("kill -9")) await eventually("broker 2 restarts", () => readyPid() !== pid);
  return output;
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "ottla-manual-"));
  portOffset = await freeOffset();
  environment = {
    OTTLA_BOOTSTRAP_SERVERS: `127.0.0.1:${FIRST_GRPC_PORT + portOffset}`,
    // The first `npx` links the checkout into npm's cache. An empty cache makes that happen here.
    npm_config_cache: join(directory, "npm"),
    npm_config_offline: "true",
    npm_config_update_notifier: "false",
  };
  const script = manifest.scripts.start.split(" ").slice(1);
  const data = join(directory, "data");
  dev = node(...script, "--data", data, "--port-offset", `${portOffset}`, "--output", "json");
  await eventually("the cluster is ready", async () => {
    if (dev.child.exitCode !== null) await dev.succeeded();
    return jsonLines(dev.lines.join("\n")).some(({ event }) => event === "ready");
  });
});

afterAll(async () => {
  for (const { child } of started) child.kill(child === dev.child ? "SIGTERM" : "SIGKILL");
  await dev.succeeded();
  await rm(directory, { recursive: true, force: true });
});

it.each(["README.md", "docs/getting-started.md", "docs/concepts.md"])(
  "%s: the commands and programs run and print what the page shows",
  async (page) => {
    const steps = stepsOf(textOf(page));
    expect(steps.length).toBeGreaterThan(4);
    const builtAt = () => statSync(join(ROOT, manifest.bin.ottla)).mtimeMs;
    const before = builtAt();
    for (const step of steps) {
      // Each `npx` takes seconds to find the command, and one page shows that it does.
      const direct = step.source.replaceAll("npx ottla", `./${manifest.bin.ottla}`);
      const output = await runStep(page === "README.md" ? step : { ...step, source: direct });
      expect(builtAt(), `${step.source} must not rebuild the running cluster's files`).toBe(before);
      if (step.output === undefined) continue;
      expect(comparable(step, output), step.source).toEqual(comparable(step, step.output));
    }
  },
);

it("docs/streams.md: the tutorial is one program, and prints what the page shows", async () => {
  const tutorial = /## Tutorial.*?\n## /s.exec(textOf("docs/streams.md"))![0];
  const program = [...tutorial.matchAll(/^```js\n(.*?)^```$/gms)]
    .map(([, code]) => code)
    .join("")
    .replace("127.0.0.1:9192", environment["OTTLA_BOOTSTRAP_SERVERS"]!)
    .replace(".ottla", directory);
  await outputOf(node("examples/fleet/report.js"));
  const fleet = node("--input-type=module", "--eval", program);
  const [, line, shown] = /\$ npx ottla (.*?)\n(.*?\n)\n/s.exec(tutorial)!;
  expect(await Promise.race([command(line!), fleet.succeeded()])).toBe(shown!.replace(/^ +/gm, ""));
  expect(await command("consume fleet-speeds --from-beginning --max-messages 12")).toContain(
    "topKmh",
  );
  fleet.child.kill("SIGINT");
  expect(tutorial).toContain(`// ${await outputOf(fleet)}\n`);
});

describe("examples", () => {
  it("hello world reads back its record on every run", async () => {
    expect(await outputOf(node("examples/hello-world.js"))).toBe("offset 0: Hello, world!");
    expect(await outputOf(node("examples/hello-world.js"))).toBe("offset 1: Hello, world!");
  });

  it("two trackers see every truck's positions once and in order", async () => {
    await outputOf(node("examples/trucks/report.js", "0"));
    const trackers = [node("examples/trucks/track.js"), node("examples/trucks/track.js")];
    await eventually("each tracker has three partitions", () =>
      trackers.every(({ lines }) => /: \d, \d, \d$/.test(lines.at(-1) ?? "")),
    );
    expect(await outputOf(node("examples/trucks/report.js", "3"))).toBe("sent 15 positions");
    const positions = () =>
      trackers.flatMap(({ lines }) => lines.filter((line) => /^truck/.test(line)));
    await eventually("all positions arrive", () => positions().length >= 15);
    for (const { child } of trackers) child.kill("SIGINT");
    await Promise.all(trackers.map(({ succeeded }) => succeeded()));
    for (const truck of [1, 2, 3, 4, 5]) {
      const own = positions().filter((line) => line.startsWith(`truck-${truck} `));
      expect(own.map((line) => /report (\d)/.exec(line)?.[1])).toEqual(["1", "2", "3"]);
    }
  });

  it("two mail workers send each mail once, and dead-letter those that cannot be sent", async () => {
    expect(await outputOf(node("examples/mail-workers/enqueue.js"))).toBe("queued 8 mails");
    const workers = [1, 2].map(() => node("examples/mail-workers/worker.js"));
    const sent = () => workers.flatMap(({ lines }) => lines.filter((line) => /^sent/.test(line)));
    await eventually("six mails are sent", () => sent().length >= 6);
    const dead = await command("consume emails.dead --from beginning --max-messages 2");
    expect(
      jsonLines(dead)
        .map(({ to }) => to)
        .sort(),
    ).toEqual(["not-an-address", "user-7@down.example.com"]);
    // One worker may have done everything. The other handles SIGINT only once it has started.
    await expect
      .poll(async () => jsonLines(await command("group describe mail --members --output json")))
      .toHaveLength(2);
    for (const { child } of workers) child.kill("SIGINT");
    await Promise.all(workers.map(({ succeeded }) => succeeded()));
    expect(new Set(sent()).size).toBe(sent().length);
  });

  it("the order pipeline invoices each order once across a graceful restart", async () => {
    await command("topic create new-orders --partitions 3");
    const keys = Array.from({ length: 200 }, (_, index) => `order-${index}`);
    const orders = keys.map((key) => `${key}|{"quantity":2,"priceCents":450}\n`).join("");
    const send = (input: string) => command("produce new-orders --key-separator |", input);
    await send(orders);

    const first = node("examples/order-pipeline.js");
    await eventually("the first invoice", () => first.lines.length > 0);
    first.child.kill("SIGTERM");
    await first.succeeded();
    expect(first.lines.at(-1)).toBe("stopped");

    await send("broken|not json\n");
    const second = node("examples/order-pipeline.js");
    const handled = () => new Set([...first.lines.slice(0, -1), ...second.lines]);
    await eventually("all orders are handled", () => handled().size > keys.length);
    second.child.kill("SIGTERM");
    await second.succeeded();

    const read = (topic: string) =>
      command(`consume ${topic} --from beginning --exit-at-end --format %k=%v\\n`);
    const byText = (left: string, right: string) => left.localeCompare(right);
    const invoices = (await read("invoices")).trim().split("\n");
    expect(invoices.sort(byText)).toEqual(
      keys.map((key) => `${key}={"totalCents":900}`).sort(byText),
    );
    expect(await read("rejected-orders")).toBe("broken=not json\n");
  });
});
