/**
 * Runs the tutorials, the programs in examples/ and the opening example of each guide. They share one
 * cluster, as they do for a reader, so each needs its own topics and groups. Some guides need curl.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { statSync } from "node:fs";
import { mkdir, mkdtemp, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { FIRST_GRPC_PORT, FIRST_HTTP_PORT } from "../../src/main/local-cluster.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { jsonLines, ottla } from "../support/cli.ts";
import { freeOffset } from "../support/free-offset.ts";
import { AUDIENCE, ISSUER, oauthProvider } from "../support/oauth-provider.ts";
import { comparable, openingOf, type Step, stepsOf } from "../support/tutorial.ts";
import { filesBelow, ROOT, textOf } from "../tidy/source-files.ts";

const manifest = JSON.parse(textOf("package.json")) as {
  readonly bin: { readonly ottla: string };
  readonly scripts: { readonly start: string };
};

const TUTORIALS = ["README.md", "docs/getting-started.md", "docs/concepts.md"];

/** Every page of the manual that is not listed here must open with an example that runs. */
const NOT_RUN_AS_GUIDES: Readonly<Record<string, readonly string[]>> = {
  "has its own test in this file": [
    "disks",
    "machines",
    "security/tls",
    "simulation",
    "standby",
    "streams",
    "streams-state",
    "teams",
  ],
  "is a reference or a checklist": [
    ...["README", "capacity", "command", "configuration", "errors", "glossary", "guarantees"],
    ...["metrics", "mirrors", "performance", "production", "request-limits", "runbook"],
    ...["sdk-reference", "troubleshooting"],
  ],
  "needs containers": ["deployment", "kubernetes"],
  "needs several hosts, as in tools/network": ["networks"],
  "needs a browser, as in test:console": ["playground"],
  "is followed by test:keycloak": ["security/single-sign-on"],
  "is followed by identity-providers.test.ts": ["security/identity-providers"],
  "needs another operating system": ["platforms"],
  "needs Java or grpcurl, as in tools/compat": [
    "frameworks",
    "grpc-records",
    "migrating-from-kafka",
  ],
  "needs PostgreSQL, as in test/connect": [
    "connect",
    "connect-operations",
    "connect-postgres",
    "connect-sinks",
  ],
  "needs rsyslog and collectd, as in tools/compat": ["logs-and-metrics"],
  "needs rolling restarts, as in tls.test.ts": ["security/migration"],
  "needs a running application, as in streams-operations.test.ts": ["streams-operations"],
  "is followed by erasure.test.ts": ["erasure"],
  "is followed by recover.test.ts": ["disaster-recovery"],
  "is followed by replace-a-machine.test.ts": ["replace-a-machine"],
  "is followed by test/package": ["sdk-install"],
  "needs an older release, as in test/release": ["upgrading"],
};

const PAGES = filesBelow("docs", ".md").filter((page) => !page.startsWith("docs/internals/"));
const LISTED = Object.values(NOT_RUN_AS_GUIDES)
  .flat()
  .map((name) => `docs/${name}.md`);
const GUIDES = PAGES.filter((page) => !TUTORIALS.includes(page) && !LISTED.includes(page));
const SECURE_OPTIONS = "--secure --data .ottla/secure";
const isSecure = (page: string): boolean => textOf(page).includes(`ottla dev ${SECURE_OPTIONS}`);

/** These commands are safe to repeat, and may show the effect of an earlier step only after a while. */
const REPEATABLE =
  /^npx ottla (consume|monitor|\w+ (describe|dead-letters|explain))|^curl \S+$|\/metrics |^ls /;

interface Running {
  readonly child: ChildProcess;
  readonly lines: string[];
  /** Resolves when the process has exited with code 0, and rejects with its stderr otherwise. */
  readonly succeeded: () => Promise<void>;
}

const started: Running[] = [];
const clusters: Running[] = [];
let directory: string;
let portOffset: number;
let environment: Record<string, string>;
let dev: Running;

function start(file: string, words: readonly string[], cwd = ROOT): Running {
  const child = spawn(file, words, {
    cwd,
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

/** Starts a step as written, except for the ports and the pid, which are this cluster's. */
function startStep({ kind, source }: Step, cwd = ROOT): Running {
  const local = source
    .replace(/(?<=127\.0\.0\.1:|localhost:)\d+/g, (port) => String(Number(port) + portOffset))
    .replace(/kill -9 \d+/, `kill -9 ${readyPid()}`);
  return kind === "program"
    ? start(process.execPath, ["--input-type=module", "--eval", local], cwd)
    : start("sh", ["-ec", local], cwd);
}

async function runStep(step: Step): Promise<string> {
  const pid = readyPid();
  const output = await outputOf(startStep(step));
  if (step.source.includes("kill -9"))
    await eventually("broker 2 restarts", () => readyPid() !== pid);
  return output;
}

/** Each `npx` takes seconds to find the command, and the README shows that it does. */
const withoutNpx = (source: string): string =>
  source.replaceAll("npx ottla", `"${join(ROOT, manifest.bin.ottla)}"`);

/** Waits for a running process's output, and fails with its stderr if it exits with an error first. */
async function untilPrinted(
  running: Running,
  what: string,
  isPrinted: (lines: string[]) => boolean,
): Promise<void> {
  await eventually(what, async () => {
    if (running.child.exitCode !== null) await running.succeeded();
    return isPrinted(running.lines);
  });
}

async function startDev(offset: number, options: string): Promise<Running> {
  const [, script = "", ...words] =
    `${manifest.scripts.start} ${options} --port-offset ${offset} --output json`.split(" ");
  const cluster = start(process.execPath, [join(ROOT, script), ...words], directory);
  clusters.push(cluster);
  await untilPrinted(cluster, "the cluster is ready", (lines) =>
    jsonLines(lines.join("\n")).some(({ event }) => event === "ready"),
  );
  return cluster;
}

/** Follows a guide in a project that has the package. A program that handles SIGINT runs until the last step ends. */
async function follow(steps: readonly Step[], shellSetup = ""): Promise<void> {
  const advice = "open the page with an example and its output, or list it in NOT_RUN_AS_GUIDES";
  expect(
    steps.some(({ output }) => output),
    advice,
  ).toBe(true);
  const variables = [shellSetup];
  const services: Running[] = [];
  for (const step of steps) {
    const shown = comparable(step, step.output ?? "");
    const source =
      step.kind === "shell" ? [...variables, withoutNpx(step.source)].join("\n") : step.source;
    const run = async () =>
      comparable(step, await outputOf(startStep({ ...step, source }, directory)));
    if (/^(export )?\w+=\S+$/.test(step.source)) {
      variables.push(step.source);
    } else if (step.source.includes("SIGINT")) {
      const service = startStep(step, directory);
      services.push(service);
      await untilPrinted(service, `it prints ${shown}`, (lines) => lines.length >= shown.length);
      expect(comparable(step, service.lines.slice(0, shown.length).join("\n"))).toEqual(shown);
    } else if (REPEATABLE.test(step.source)) {
      await expect.poll(run, { interval: 2_000, message: step.source }).toEqual(shown);
    } else {
      expect(await run(), step.source).toEqual(shown);
    }
  }
  for (const { child } of services) child.kill("SIGINT");
  await Promise.all(services.map(({ succeeded }) => succeeded()));
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "ottla-manual-"));
  portOffset = await freeOffset();
  environment = {
    OTTLA_BOOTSTRAP_SERVERS: `127.0.0.1:${FIRST_GRPC_PORT + portOffset}`,
    OTTLA_REGISTRY_URL: `http://127.0.0.1:${FIRST_HTTP_PORT + portOffset}`,
    // The first `npx` links the checkout into npm's cache. An empty cache makes that happen here.
    npm_config_cache: join(directory, "npm"),
    npm_config_offline: "true",
    npm_config_update_notifier: "false",
  };
  await mkdir(join(directory, "node_modules"));
  await symlink(ROOT, join(directory, "node_modules/ottla"));
  await symlink(join(ROOT, "node_modules/kafkajs"), join(directory, "node_modules/kafkajs"));
  // This page's options only shorten two intervals, so the other pages can share its cluster.
  const [, tiering] = /ottla dev (--set .*)/.exec(textOf("docs/tiered-storage.md"))!;
  dev = await startDev(portOffset, tiering!);
});

afterAll(async () => {
  for (const { child } of started)
    child.kill(clusters.some((each) => each.child === child) ? "SIGTERM" : "SIGKILL");
  await Promise.all(clusters.map(({ succeeded }) => succeeded()));
  await rm(directory, { recursive: true, force: true });
});

it.each(TUTORIALS)(
  "%s: the commands and programs run and print what the page shows",
  async (page) => {
    const steps = stepsOf(textOf(page));
    expect(steps.length).toBeGreaterThan(4);
    const builtAt = () => statSync(join(ROOT, manifest.bin.ottla)).mtimeMs;
    const before = builtAt();
    for (const step of steps) {
      const direct = withoutNpx(step.source);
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
  await follow(stepsOf(/## A topic as a local table.*?\n## /s.exec(textOf("docs/streams.md"))![0]));
});

it("docs/standby.md: the failover prints what the page shows", async () => {
  const offset = await freeOffset();
  const standby = await startDev(offset, "--brokers 1 --data .ottla/standby");
  const [produce, copy, ...rest] = openingOf(textOf("docs/standby.md")).map((step) => ({
    ...step,
    source: withoutNpx(step.source).replace("127.0.0.1:10192", "$STANDBY"),
  }));
  const setup = `PORT=${FIRST_GRPC_PORT + offset}; STANDBY=127.0.0.1:$PORT`;
  await follow([produce]);
  const copier = startStep({ ...copy, source: `${setup}; exec ${copy.source} 2>&1` });
  await untilPrinted(copier, "it follows", (lines) =>
    lines.some((line) => /^following.* 1 cut/.test(line)),
  );
  copier.child.kill("SIGINT");
  const plan = (await outputOf(copier)).split("\n", 3).join("\n");
  expect(comparable(copy, plan)).toEqual(comparable(copy, copy.output));
  await follow(rest, setup);
  standby.child.kill("SIGTERM");
});

it.each(["docs/disks.md", "docs/machines.md", "docs/security/tls.md"])(
  "%s: its own broker does what the page shows",
  async (page) => {
    const offset = await freeOffset();
    const local = (text: string) =>
      text.replace(/(?<=localhost:)\d+/g, (port) => `$((${port} + ${offset}))`);
    const text = local(textOf(page));
    const commands = withoutNpx(/(?:^ {4}.*\n)+/m.exec(text)![0].replace("npx", "exec npx"));
    const listeners = local(
      "export OTTLA_LISTENERS=GRPC://localhost:9192,INTERNAL://localhost:9392",
    );
    const setup = `unset OTTLA_BOOTSTRAP_SERVERS OTTLA_REGISTRY_URL; ${listeners}`;
    const broker = start("sh", ["-ec", `${setup}\n${commands}`], directory);
    clusters.push(broker);
    await untilPrinted(broker, "the broker is ready", (lines) =>
      lines.some((line) => line.includes("unfencing a broker")),
    );
    await follow(openingOf(text), local("export OTTLA_BOOTSTRAP_SERVERS=localhost:9192"));
    broker.child.kill("SIGTERM");
    await broker.succeeded();
  },
);

describe("docs/teams.md", () => {
  const setup = "export XDG_CONFIG_HOME=$PWD/teams S=$PWD/.ottla/teams/security";
  const asAdmin = "--profile $S/ottla.json";
  let cluster: Running;
  let page: string;

  const run = (script: string) =>
    outputOf(start("sh", ["-ec", withoutNpx(`${setup}\n${script}`)], directory));
  const refuses = (line: string, code: string) =>
    expect.poll(() => run(line).catch(String), { message: line }).toContain(code);
  const allows = (line: string) =>
    expect.poll(() => run(`${line} > /dev/null`).catch(String), { message: line }).toBe("");

  /** The `sh` blocks of the sections whose headings match. A check that finds something exits with code 6. */
  function scriptsOf(heading: RegExp): string[] {
    const sections = page.split(/^## /m).filter((section) => heading.test(section));
    return [...sections.join("").matchAll(/^ *```sh\n(.*?)^ *```$/gms)].map(([, script = ""]) =>
      script.replace(/--check .*/, "$& || [ $? = 6 ]"),
    );
  }

  beforeAll(async () => {
    const [offset, provider] = await Promise.all([freeOffset(), oauthProvider()]);
    await writeFile(join(directory, "teams.jwks"), provider.keySet);
    const token = await provider.token({ sub: "carol", groups: ["shop"] });
    await writeFile(join(directory, "carol.jwt"), token);
    // A token stands in for step 3, which test:keycloak follows.
    const settings = [
      "listener.name.grpc_ssl.sasl.enabled.mechanisms=PLAIN,OAUTHBEARER",
      `sasl.oauthbearer.jwks.endpoint.url=${pathToFileURL(join(directory, "teams.jwks"))}`,
      `sasl.oauthbearer.expected.issuer=${ISSUER}`,
      `sasl.oauthbearer.expected.audience=${AUDIENCE}`,
      "sasl.oauthbearer.groups.claim.name=groups",
    ];
    cluster = await startDev(
      offset,
      `--secure --data .ottla/teams --set ${settings.join(" --set ")}`,
    );
    page = textOf("docs/teams.md")
      .replaceAll(".ottla/secure", ".ottla/teams")
      .replace(/(?<=127\.0\.0\.1:)\d+/g, (port) => `$((${port} + ${offset}))`);
    await run(scriptsOf(/^\d/).join(""));
    await follow(stepsOf(page), setup);
  });
  afterAll(() => cluster?.child.kill("SIGTERM"));

  it("the teams apply their files, and are refused everything else", async () => {
    const refusals = [...page.matchAll(/^\| `(ottla .*)` \| (\w+) \|$/gm)];
    expect(refusals).toHaveLength(5);
    for (const [, line, code] of refusals) await expect(run(`npx ${line}`)).rejects.toThrow(code);
  });

  it("a team shares a topic, and allows the reader no holds", async () => {
    const [rule, setting] = [...page.matchAll(/^```yaml\n(.*)\n```$/gm)].map(([, line]) => line);
    const edit = async (name: string, after: RegExp, added: string): Promise<void> => {
      const path = join(directory, name);
      await writeFile(path, (await readFile(path, "utf8")).replace(after, `$&${added}`));
    };
    await edit("platform.yaml", /&billing\n/, `${rule}\n`);
    await edit("shop.yaml", /14d/, `, ${setting}`);
    await run(`npx ottla apply platform.yaml ${asAdmin}`);
    expect(await run("npx ottla apply shop.yaml --allow-shorten --profile shop-ci")).toContain(
      "billing.*",
    );
    await allows("npx ottla consume shop.orders --exit-at-end --profile billing-ci");
  });

  it("a person leaves", async () => {
    const [deny = "", review = "", lift = "", ...rest] = scriptsOf(/^When a person leaves/);
    expect(rest).toEqual([]);
    const asCarol = "--profile shop-ci --token-file carol.jwt";
    const read = `npx ottla consume shop.orders --exit-at-end ${asCarol}`;
    await run(`npx ottla schedule create shop.orders report --delay 24h --value v ${asCarol}`);
    await run(deny);
    await refuses(read, "TOPIC_AUTHORIZATION_FAILED");
    expect(await run(review)).toMatch(/report .*User:carol/);
    await run("npx ottla schedule cancel shop.orders report --profile shop-ci");
    await run(lift);
    expect(await run(`npx ottla acl list ${asAdmin}`)).not.toContain("carol");
  });

  it("a password leaks", async () => {
    const [deny = "", renew = "", review = "", lift = "", ...rest] = scriptsOf(/^When a password/);
    expect(rest).toEqual([]);
    const asThief = "--profile shop-ci --username shop-ci --password-file leaked.password";
    const read = "npx ottla consume shop.orders --exit-at-end";
    await run(`cp shop-ci.password leaked.password
      npx ottla topic alter shop.orders --config retention.ms=60000 ${asThief}
      npx ottla schedule create shop.orders planted --delay 24h --value v ${asThief}`);
    await run(deny);
    expect(await run(`npx ottla apply platform.yaml ${asAdmin} 2>&1`)).toContain("and is kept");
    await refuses(`${read} ${asThief}`, "TOPIC_AUTHORIZATION_FAILED");
    await run(renew);
    expect(await run(review)).toMatch(/shop\.orders: retention\.ms.*planted .*User:shop-ci/s);
    await run(`npx ottla schedule cancel shop.orders planted ${asAdmin}`);
    await run(lift);
    await allows(`${read} --profile shop-ci`);
    await refuses(`${read} ${asThief}`, "SASL_AUTHENTICATION_FAILED");
  });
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
    const dead = await command("consume __dead-letters.mail --from beginning --max-messages 2");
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

  it("a job's status shows its progress, result and cancellation", async () => {
    const submit = node("examples/job-status/submit.js");
    await eventually("both jobs wait", () => submit.lines.length >= 2);
    const worker = node("examples/job-status/worker.js");
    await submit.succeeded();
    const statusesOf = (name: string) =>
      submit.lines
        .filter((line) => line.startsWith(name))
        .map((line) => JSON.parse(line.slice(name.length + 2)));
    const [daily, yearly] = [statusesOf("daily"), statusesOf("yearly")];
    expect([daily[0], daily.at(-1).result]).toEqual([
      { state: "waiting" },
      expect.stringMatching(/^daily-.*pdf$/),
    ]);
    expect(yearly.slice(-2)).toEqual([
      { state: "running", progress: expect.any(Number) },
      { state: "cancelled" },
    ]);
    worker.child.kill("SIGINT");
    await worker.succeeded();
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

// These come last, because docs/queues.md adds a job to the queue of examples/mail-workers.
describe("the opening example prints what the page shows", () => {
  it.each(GUIDES.filter((page) => !isSecure(page)))("%s", (page) =>
    follow(openingOf(textOf(page))),
  );

  it("docs/streams-state.md", async () => {
    const page = textOf("docs/streams-state.md");
    const [, line, output] = /`(npx ottla consume .*?)`[^`]*prints\s`(.*?)`/.exec(page)!;
    await follow([
      ...openingOf(page),
      { kind: "shell", source: `${line} --max-messages 1`, output },
    ]);
  });

  it("docs/simulation.md", async () => {
    const page = textOf("docs/simulation.md");
    const [step] = openingOf(page);
    const report = /Seed (\d+): test failed after [\d.]+ s\. 100 orders caused \d+ charges/;
    const program = step!.source.replace("simulate({", "simulate({ shrink: false,");
    const run = async (setup: string): Promise<string> => {
      const { child, lines } = startStep({ ...step!, source: setup + program }, directory);
      await once(child, "close");
      return lines.join("\n");
    };
    // Searching and shrinking are slow, so try the page's seed first. A change to the broker can make it pass.
    const replay = await run(`process.env.OTTLA_SEED = "${report.exec(page)![1]}";`);
    expect(report.test(replay) ? replay : await run("")).toMatch(report);
  });

  describe("on a secure cluster", () => {
    beforeAll(async () => {
      await startDev(await freeOffset(), `${SECURE_OPTIONS} --brokers 1`);
    });

    it.each(GUIDES.filter(isSecure))("%s", (page) =>
      follow(openingOf(textOf(page)), "unset OTTLA_BOOTSTRAP_SERVERS OTTLA_REGISTRY_URL"),
    );
  });
});

it("every page that is exempt from running exists", () => {
  expect(LISTED.filter((page) => !PAGES.includes(page))).toEqual([]);
});
