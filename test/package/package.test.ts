/** The installed package runs the examples in every module format, test runner and bundle. */
import { createHash } from "node:crypto";
import { cpSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build, transformSync } from "esbuild";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Admin, COMPRESSIONS, Producer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { LongRun, run } from "../../tools/compat/programs.ts";
import { expectConsoleAndApi } from "../support/served-files.ts";
import { ROOT } from "../tidy/source-files.ts";
import {
  COMMONJS_NODE,
  EVERY_CODEC,
  filesIn,
  gitUrl,
  installInto,
  installTools,
  pack,
  toCommonJs,
  withoutTopLevelAwait,
  write,
} from "./projects.ts";

const EXAMPLES = ["hello-world", "order-pipeline", "trucks/report", "trucks/track"];
/** The banner from docs/sdk-install.md. */
const BANNER =
  'import { createRequire } from "node:module"; const require = createRequire(import.meta.url);';
const OPTIONAL_PACKAGES =
  /node_modules\/(@opentelemetry|prom-client|@node-rs|snappy|lz4-napi|@bokuweb)(\/|$)/;
const COMPILERS = {
  "TypeScript 5": (tools: string) => join(tools, "node_modules/.bin/tsc"),
  "the project's TypeScript": () => join(ROOT, "node_modules/.bin/tsc"),
};

const SANDBOX_TESTS = readFileSync(join(ROOT, "test/simulation/sandbox.test.ts"), "utf8");
const SANDBOX_TESTS_COUNT = 21;

const scratch = mkdtempSync(join(tmpdir(), "ottla-package-"));
const tools = join(scratch, "projects");
const codecsProgram = readFileSync(join(ROOT, "test/package/codecs.js"), "utf8");
let cluster: Cluster;
let environment: Record<string, string>;
let orders = 0;

beforeAll(async () => {
  // Packing reads dist, so it ends before the brokers start from there.
  const tarball = await pack(scratch);
  await Promise.all([
    installTools(tools),
    installInto(join(tools, "tarball"), [tarball]),
    gitUrl(join(scratch, "repository")).then((url) => installInto(join(tools, "git"), [url])),
  ]);
  cluster = await startCluster({
    brokers: 1,
    properties: { "group.initial.rebalance.delay.ms": "0" },
  });
  const { bootstrapServers } = cluster;
  environment = { OTTLA_BOOTSTRAP_SERVERS: bootstrapServers.join(",") };
  await using admin = new Admin({ bootstrapServers });
  const names = ["new-orders", "first-records", ...COMPRESSIONS.map((name) => `codec-${name}`)];
  await admin.createTopics(names.map((name) => ({ name, partitions: 1 })));
  for (const compression of COMPRESSIONS) {
    await using producer = new Producer({ bootstrapServers, compressionType: compression });
    await producer.send({ topic: `codec-${compression}`, value: "ok".repeat(1_000) });
  }
});

afterAll(async () => {
  await cluster?.stop();
  rmSync(scratch, { recursive: true, force: true });
});

describe("the package installed from git", () => {
  it("has the same files as the tarball, so the tests of the tarball cover it", () => {
    const [fromGit, fromTarball] = ["git", "tarball"].map((source) => {
      const root = join(tools, source, "node_modules/ottla");
      const hashOf = (file: string) =>
        createHash("sha256")
          .update(readFileSync(join(root, file)))
          .digest("hex");
      return filesIn(root).map((file) => `${file} ${hashOf(file)}`);
    });
    expect(fromGit!.length).toBeGreaterThan(1_000);
    expect(fromGit).toEqual(fromTarball);
  });
});

describe.each(["tarball", "git"])("the package installed from %s", (source) => {
  const project = join(tools, source);

  it("has the command", async () => {
    const command = [join(project, "node_modules/.bin/ottla"), "topic", "list"];
    expect((await run(command, { environment })).stdout).toContain("new-orders");
  });

  it("serves the console and the HTTP API", async () => {
    const require = createRequire(join(project, "package.json"));
    const installed: { startCluster: typeof startCluster } = require("ottla/testing");
    await using served = await installed.startCluster({ brokers: 1 });
    await expectConsoleAndApi(served.httpUrl);
  });

  it("has the pinned level, and only the pinned classic-level", () => {
    const manifestOf = (file: string) => JSON.parse(readFileSync(join(project, file), "utf8"));
    const { dependencies } = manifestOf("node_modules/ottla/package.json");
    expect(manifestOf("node_modules/level/package.json").version).toBe(dependencies.level);
    const copies = filesIn(project).filter((file) => file.endsWith("/classic-level/package.json"));
    expect(copies.map((file) => manifestOf(file).version)).toEqual([dependencies["classic-level"]]);
  });

  it("has one protobufjs for its own messages and one for the gRPC libraries", () => {
    const copies = filesIn(project).filter((file) => /(?<!@)protobufjs\/package.json$/.test(file));
    expect(copies).toHaveLength(2);
  });
});

describe("an application with the package", () => {
  const project = join(tools, "tarball");
  const example = (name: string) =>
    readFileSync(join(project, "node_modules/ottla/examples", name), "utf8");
  const output = async (command: readonly string[], directory = project) =>
    (await run(command, { directory, environment })).stdout.trim();

  async function expectLine(command: readonly string[], line: RegExp): Promise<void> {
    const lines: string[] = [];
    const program = new LongRun(command, (text) => lines.push(text), { environment });
    try {
      await expect.poll(() => `${lines.join("\n")}\n${program.stderr}`).toMatch(line);
    } finally {
      await program.stop("SIGINT");
    }
  }

  async function runExamples(commandOf: (name: string) => readonly string[]): Promise<void> {
    expect(await output(commandOf("hello-world"))).toMatch(/^offset \d+: Hello, world!$/);
    expect(await output([...commandOf("trucks/report"), "1"])).toBe("sent 5 positions");
    await expectLine(commandOf("trucks/track"), /truck-\d report 1: /);
    const key = `order-${++orders}`;
    await using producer = new Producer({ bootstrapServers: cluster.bootstrapServers });
    await producer.send({ topic: "new-orders", key, value: '{"quantity":2,"priceCents":450}' });
    await expectLine(commandOf("order-pipeline"), new RegExp(`^invoiced ${key}$`, "m"));
  }

  it("runs the examples as ES modules", async () => {
    for (const name of EXAMPLES) write(join(project, `esm/${name}.mjs`), example(`${name}.js`));
    await runExamples((name) => [process.execPath, join(project, `esm/${name}.mjs`)]);
  });

  it("runs the examples and every codec as CommonJS", async () => {
    const file = (name: string) => join(project, `cjs/${name}.cjs`);
    for (const name of EXAMPLES) write(file(name), toCommonJs(example(`${name}.js`)));
    await runExamples((name) => [...COMMONJS_NODE, file(name)]);
    write(file("codecs"), toCommonJs(codecsProgram));
    expect((await output([...COMMONJS_NODE, file("codecs")])).split("\n")).toEqual(EVERY_CODEC);
  });

  it("runs every schema format as ES modules, as CommonJS and from a bundle", async () => {
    const program = readFileSync(join(ROOT, "test/package/schemas.js"), "utf8");
    const bundle = join(mkdtempSync(join(scratch, "schemas-")), "bundle.cjs");
    write(join(project, "schemas/esm.mjs"), program);
    write(join(project, "schemas/common.cjs"), toCommonJs(program));
    const stdin = { contents: program, resolveDir: project };
    await build({ stdin, bundle: true, platform: "node", format: "cjs", outfile: bundle });
    for (const command of [
      [process.execPath, "schemas/esm.mjs"],
      [...COMMONJS_NODE, "schemas/common.cjs"],
      [process.execPath, bundle],
    ]) {
      expect(await output([...command, cluster.httpUrl])).toBe("1 2 3");
    }
  });

  it("loads no schema code with the main entry point", async () => {
    const script = `require("ottla");
      console.log(Object.keys(require.cache).filter((path) => /schema|avsc|ajv/.test(path)))`;
    expect(await output([...COMMONJS_NODE, "--eval", script])).toBe("[]");
  });

  it("loads the simulation neither with another entry point nor in a broker", async () => {
    const script = `const loaded = () => Object.keys(require.cache)
        .some((path) => fs.readFileSync(path, "latin1").includes("SimNetwork"));
      for (const name of ["", "/schema", "/streams", "/testing"]) require("ottla" + name);
      const before = loaded();
      require("ottla/simulation");
      console.log(String([before, loaded()]))`;
    expect(await output([...COMMONJS_NODE, "--eval", script])).toBe("false,true");
    const parts = join(project, "node_modules/ottla/dist/cli/parts");
    const partsWith = (word: string) =>
      filesIn(parts).filter((file) => readFileSync(join(parts, file), "utf8").includes(word));
    expect(partsWith("RaftDriver")).not.toEqual([]);
    expect(partsWith("SimNetwork")).toEqual([]);
  });

  it("runs the simulation's tests in node:test", async () => {
    const source = SANDBOX_TESTS.replace('from "vitest"', 'from "node:test"');
    write(join(project, "node/sandbox.test.mjs"), transformSync(source, { loader: "ts" }).code);
    const report = await output([process.execPath, "--test-reporter=tap", "node/sandbox.test.mjs"]);
    expect(report).toContain(`# pass ${SANDBOX_TESTS_COUNT}\n# fail 0`);
  });

  it("simulates the same trace in a new process without the deprecated _tickCallback", async () => {
    const script = `const { options, test } = require("./node_modules/ottla/examples/simulation/duplicate-send.js");
      require("ottla/simulation").simulate({ ...options, seeds: 1 }, (sim) => test(sim, true))
        .then(([{ traceHash }]) => console.log(traceHash))`;
    const hash = await output([process.execPath, "--eval", script]);
    expect(hash).toMatch(/^\w{8}$/);
    expect(
      await output([process.execPath, "--eval", `delete process._tickCallback; ${script}`]),
    ).toBe(hash);
  });

  it("gives `require` and `import` the same classes", async () => {
    const script = `Promise.all(["", "/schema", "/streams", "/testing", "/simulation"].map(async (path) => {
      const [esm, common] = [await import("ottla" + path), require("ottla" + path)];
      return Object.keys({ ...esm, ...common }).filter((name) => esm[name] !== common[name]);
    })).then((names) => console.log(names.flat()))`;
    expect(await output([process.execPath, "--eval", script])).toBe("[]");
  });

  it("throws one OttlaError from every entry point, with the SDK's functions in its stack", async () => {
    const script = `const { OttlaError, Producer } = require("ottla");
      Promise.allSettled([
        async () => new Producer({ bootstrapServers: 1 }),
        async () => new (await import("ottla/schema")).SchemaRegistry({ url: 1 }),
        async () => (await import("ottla/streams")).topic(1),
        async () => (await import("ottla/testing")).startCluster({ brokers: -1 }),
      ].map((call) => call())).then((all) => {
        console.log(String(all.map(({ reason }) => reason instanceof OttlaError)), all[0].reason.stack);
      })`;
    expect(await output([process.execPath, "--eval", script])).toMatch(
      /^true,true,true,true .*at new Producer /s,
    );
  });

  it("sends a first record with a few files of its own, and no other package", async () => {
    const script = `const producer = new (require("ottla").Producer)({ bootstrapServers: process.env.OTTLA_BOOTSTRAP_SERVERS });
      producer.send({ topic: "first-records", value: "x" })
        .then(() => console.log(Object.keys(require.cache).join("\\n")))
        .then(() => producer.close())`;
    const files = (await output([process.execPath, "--eval", script])).split("\n");
    expect(files.filter((file) => !file.includes("ottla/dist/cjs/"))).toEqual([]);
    expect(files.length).toBeLessThanOrEqual(4);
    expect(files.map((file) => readFileSync(file, "latin1")).join("").length).toBeLessThan(
      1_200_000,
    );
  });

  it.each(Object.entries(COMPILERS))(
    "compiles the examples to CommonJS with %s",
    async (_name, compiler) => {
      const directory = mkdtempSync(join(project, "tsc-"));
      for (const name of EXAMPLES) {
        write(join(directory, `src/${name}.js`), withoutTopLevelAwait(example(`${name}.js`)));
      }
      write(
        join(directory, "src/types.ts"),
        `import { startCluster } from "ottla/testing";
        import { SchemaRegistry } from "ottla/schema";
        import { simulate } from "ottla/simulation";
        import { topic } from "ottla/streams";
        // @ts-expect-error: the entry has real types
        export const check = () => simulate({}, (sim) => sim.runFor("1"));
        // @ts-expect-error: the entry has real types
        export const input = () => topic(1);
        // @ts-expect-error: the entry has real types
        export const connect = () => new SchemaRegistry({ url: 1 });
        // @ts-expect-error: the entry has real types
        export const start = () => startCluster({ brokers: [] });`,
      );
      const compilerOptions = {
        ...{ module: "commonjs", target: "es2022", lib: ["es2022"], strict: true, types: ["node"] },
        ...{ allowJs: true, checkJs: true, rootDir: "src", outDir: "out" },
      };
      write(
        join(directory, "tsconfig.json"),
        JSON.stringify({ compilerOptions, include: ["src"] }),
      );
      await output([compiler(tools)], directory);
      await output([compiler(tools), "--module", "node16", "--noEmit"], directory);
      await runExamples((name) => [...COMMONJS_NODE, join(directory, `out/${name}.js`)]);
    },
  );

  it("runs the example test, the docs snippet, the simulation and every codec in default Jest", async () => {
    // Jest provides `test` and `expect` as globals, and takes no options before the function.
    const failover = example("failover.test.ts")
      .replace(/^import .* from "vitest";$/m, "")
      .replace(/\{ timeout: \w+ \}, /, "");
    const options = { loader: "ts", format: "cjs", target: "node20" } as const;
    write(join(project, "jest/failover.test.js"), transformSync(failover, options).code);
    const sandbox = SANDBOX_TESTS.replace(/^import .* from "vitest";$/m, "");
    write(join(project, "jest/sandbox.test.js"), transformSync(sandbox, options).code);
    const codecs = toCommonJs(codecsProgram).replace(
      /^main\(\);$/m,
      `test("codecs", async () => {
        const log = jest.spyOn(console, "log").mockImplementation();
        await main();
        expect(log.mock.calls.flat()).toEqual(${JSON.stringify(EVERY_CODEC)});
      });`,
    );
    write(join(project, "jest/codecs.test.js"), codecs);
    const page = readFileSync(join(project, "node_modules/ottla/docs/sdk.md"), "utf8");
    const snippet = /## Jest.*?```js\n(.*?)```/s.exec(page)?.[1] as string;
    write(join(project, "jest/docs.test.js"), snippet);
    const jest = [join(tools, "node_modules/.bin/jest"), "--json", "--testTimeout=120000"];
    const cache = `--cacheDirectory=${join(scratch, "jest")}`;
    const report = JSON.parse(await output([...jest, cache, "--runInBand", "jest/"]));
    expect(report).toMatchObject({ numPassedTests: 3 + SANDBOX_TESTS_COUNT, numFailedTests: 0 });
  });

  it("runs the example test and the simulation in Vitest", async () => {
    write(join(project, "vitest/failover.test.ts"), example("failover.test.ts"));
    write(join(project, "vitest/sandbox.test.ts"), SANDBOX_TESTS);
    const vitest = [
      join(tools, "node_modules/.bin/vitest"),
      "run",
      "--reporter=json",
      "--outputFile=vitest.json",
      "--testTimeout=120000",
      "vitest/",
    ];
    await output(vitest);
    expect(JSON.parse(readFileSync(join(project, "vitest.json"), "utf8"))).toMatchObject({
      numPassedTests: 1 + SANDBOX_TESTS_COUNT,
      success: true,
    });
  });

  it.each(["esm", "cjs"] as const)(
    "runs the examples from %s bundles, without node_modules",
    async (format) => {
      const directory = mkdtempSync(join(tools, "bundling-"));
      cpSync(join(project, "node_modules"), join(directory, "node_modules"), {
        recursive: true,
        filter: (path) => !OPTIONAL_PACKAGES.test(path),
      });
      const programs = new Map(EXAMPLES.map((name) => [name, example(`${name}.js`)]));
      programs.set("codecs", codecsProgram);
      const bundles = mkdtempSync(join(scratch, "bundles-"));
      const file = (name: string) => join(bundles, `${name}.${format === "esm" ? "mjs" : "cjs"}`);
      for (const [name, text] of programs) {
        // One program uses `require`, so that both entries are bundled to CommonJS.
        const forCommonJs = name === "hello-world" ? toCommonJs : withoutTopLevelAwait;
        const { warnings } = await build({
          stdin: { contents: format === "esm" ? text : forCommonJs(text), resolveDir: directory },
          bundle: true,
          platform: "node",
          format,
          banner: { js: format === "esm" ? BANNER : "" },
          outfile: file(name),
        });
        expect(warnings).toEqual([]);
      }
      await runExamples((name) => [process.execPath, file(name)]);

      for (const flags of [[], ["--read"]]) {
        const lines = (await output([process.execPath, file("codecs"), ...flags])).split("\n");
        expect(lines.slice(0, 4)).toEqual(EVERY_CODEC.slice(0, 4));
      }

      // A bundle uses the codec packages once they are installed beside it.
      cpSync(file("codecs"), join(project, `bundle.${format === "esm" ? "mjs" : "cjs"}`));
      const beside = await output([process.execPath, `bundle.${format === "esm" ? "mjs" : "cjs"}`]);
      expect(beside.split("\n")).toEqual(EVERY_CODEC);
    },
  );
});
