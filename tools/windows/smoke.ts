/** What a developer does on Windows, below a folder with an awkward name. See README.md. */
import assert from "node:assert/strict";
import { exec, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { promisify } from "node:util";
import { gunzipSync } from "node:zlib";
import { remove } from "../../src/adapters/disk/busy-files.ts";
import { isAlive } from "../../src/adapters/system/is-alive.ts";
import { PACKAGE_ROOT } from "../../src/adapters/system/package-root.ts";
import { Producer } from "../../src/client/index.ts";
import { FIRST_KAFKA_PORT, freePorts } from "../../src/main/local-cluster.ts";
import { startCluster } from "../../src/testing/index.ts";
import { eventually } from "../support/eventually.ts";

const COMMAND = join(PACKAGE_ROOT, "dist", "cli", "ottla.cjs");
const MAX_PATH = 260;
const root = mkdtempSync(join(tmpdir(), "smoke-"));
const home = join(root, "José's 数据, #1 100%");
mkdirSync(home);
after(() => remove(root));

async function node(words: readonly string[], cwd = home): Promise<string> {
  return (await promisify(execFile)(process.execPath, words, { cwd })).stdout.trim();
}

function isLive(origin: string): Promise<boolean> {
  return fetch(`${origin}/health/live`, { signal: AbortSignal.timeout(1_000) }).then(
    ({ status }) => status === 200,
    () => false,
  );
}

test("a test cluster survives a kill and a freeze, and shuts down gracefully", async () => {
  const topics = ["orders", "Orders", "con.", "long".padEnd(249, "g")];
  const directory = join(home, "cluster");
  const cluster = await startCluster({ brokers: 1, topics, directory });
  const [data = ""] = cluster.logDirsOf(1);
  try {
    const producer = new Producer(cluster.clientOptions);
    await Promise.all(topics.map((topic) => producer.send({ topic, value: topic })));
    await producer.close();
    await cluster.killBroker(1);
    await cluster.startBroker(1);

    const responds = () => isLive(cluster.httpUrl);
    cluster.freezeBroker(1);
    await eventually("the broker is frozen", async () => !(await responds()));
    cluster.thawBroker(1);
    await eventually("the broker has thawed", responds);
  } finally {
    await cluster.stop();
  }
  assert.match(cluster.logOf(1), /the broker has stopped/);
  const paths = readdirSync(data, { recursive: true }).map((name) => `${data}/${name}`);
  assert.deepEqual(
    paths.filter(({ length }) => length >= MAX_PATH),
    [],
  );
  const lines = await node([COMMAND, "log", "verify", data, "--output", "json"]);
  const replicas = lines.split("\n").map((line) => JSON.parse(line));
  const written = replicas.filter(({ recordsCount }) => recordsCount === 1);
  assert.deepEqual(new Set(written.map(({ topic }) => topic)), new Set(topics));
});

test("ottla dev leaves a wildcard listener its port, and suggests commands that work", async (t) => {
  const [port = 0] = await freePorts(1);
  // Its other ports are up to 300 higher, and must stay in this process's block of 1,000.
  const kafkaPort = port - (port % 1_000) + 1;
  const offset = String(kafkaPort - FIRST_KAFKA_PORT);
  const words = [COMMAND, "dev", "--brokers", "1", "--port-offset", offset];
  const other = createServer((socket) => socket.destroy()).listen(kafkaPort, "0.0.0.0");
  await once(other.unref(), "listening");
  await assert.rejects(node(words), /PORT_IN_USE/);
  await once(other.close(), "close");

  // `exec` runs cmd, whatever shell has started this test.
  const env = { ...process.env, PSModulePath: "", MSYSTEM: "", SHELL: "" };
  const dev = spawn(process.execPath, words, { cwd: home, env });
  t.after(() => dev.kill());
  let output = "";
  for (const stream of [dev.stdout, dev.stderr]) stream.on("data", (text) => (output += text));
  await eventually("ottla dev is ready", () => {
    assert.equal(dev.exitCode, null, output);
    return output.includes("Ctrl-C stops");
  });
  const [produce = "", consume] = output.match(/(?<=^ {2}).* greetings.*/gm) ?? [];
  await promisify(exec)(produce, { cwd: home });
  const { stdout } = await promisify(exec)(`${consume} --max-messages 1`, { cwd: home });
  assert.equal(stdout, "hello, world\n");

  dev.kill();
  const pid = Number(/pid (\d+)/.exec(output)?.[1]);
  await eventually("the broker has exited", () => !isAlive(pid));
  const log = readFileSync(join(home, ".ottla/dev/broker-1/broker.log"), "utf8");
  assert.match(log, /the broker has stopped/);
});

test("the client's package has no Windows path in an import", async () => {
  const tarball = await node(["deploy/pack-client.mjs", home], PACKAGE_ROOT);
  const files = gunzipSync(readFileSync(tarball)).toString();
  assert.ok(files.includes('/vendor/protobufjs.cjs"'));
  assert.ok(files.includes('require("./parts/'));
  assert.equal(files.match(/(?:from |require\()"(?:\.[./]*\\|[A-Z]:).*/g), null);
});
