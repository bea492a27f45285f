/** The package under other package managers and runtimes, installed as docs/sdk-install.md says. */
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { LongRun, run } from "../../tools/compat/programs.ts";
import { expectConsoleAndApi } from "../support/served-files.ts";
import { textOf } from "../tidy/source-files.ts";
import { EVERY_CODEC, INSTALL, installInto, pack, toCommonJs, write } from "./projects.ts";

const TOOLS = ["@yarnpkg/cli-dist@4.18.1", "pnpm@12.26.0", "bun@1.4.4", "deno@2.9.6"];
const MANUAL = textOf("docs/sdk-install.md");
const NODE = process.execPath;

const scratch = mkdtempSync(join(tmpdir(), "ottla-platforms-"));
const tool = (name: string) => join(scratch, "tools/node_modules/.bin", name);
let tarball: string;
let variables: Record<string, string>;

beforeAll(async () => {
  [tarball] = await Promise.all([pack(scratch), installInto(join(scratch, "tools"), TOOLS)]);
  const registry = (await run(["npm", "config", "get", "registry"])).stdout.trim();
  variables = {
    YARN_NPM_REGISTRY_SERVER: registry,
    YARN_UNSAFE_HTTP_WHITELIST: new URL(registry).hostname,
    YARN_GLOBAL_FOLDER: join(scratch, "yarn"),
    YARN_ENABLE_TELEMETRY: "0",
    PNPM_CONFIG_REGISTRY: registry,
    PNPM_CONFIG_STORE_DIR: join(scratch, "pnpm"),
    DO_NOT_TRACK: "1",
    DENO_NO_UPDATE_CHECK: "1",
  };
});

afterAll(() => rmSync(scratch, { recursive: true, force: true }));

interface Setup {
  readonly files?: Readonly<Record<string, string>>;
  readonly convert?: (source: string) => string;
  readonly install: readonly string[];
  /** How the project runs Node. */
  readonly node: readonly string[];
}

/** Installs the package into a new project, and runs one of its brokers for the tests of the suite. */
function useProject({ convert = (source) => source, files = {}, install, node }: Setup) {
  const directory = mkdtempSync(join(scratch, "José's app "));
  let host: LongRun;
  const project = {
    cluster: { bootstrapServers: [""], httpUrl: "", log: "" },
    installOutput: "",
    run: (...command: string[]) => {
      const OTTLA_BOOTSTRAP_SERVERS = project.cluster.bootstrapServers.join();
      return run(command, { directory, environment: { ...variables, OTTLA_BOOTSTRAP_SERVERS } });
    },
    lines: async (...command: string[]): Promise<string[]> =>
      (await project.run(...command)).stdout.trim().split("\n"),
  };

  beforeAll(async () => {
    for (const [name, text] of Object.entries({ "package.json": '{"type":"module"}', ...files }))
      write(join(directory, name), text);
    for (const name of ["application", "codecs", "host", "schemas"])
      write(join(directory, `${name}.js`), convert(textOf(`test/package/${name}.js`)));
    cpSync(tarball, join(directory, "ottla.tgz"));
    const { stderr, stdout } = await project.run(...install);
    project.installOutput = stdout + stderr;
    const lines: string[] = [];
    host = new LongRun([...node, "host.js"], (line) => lines.push(line), {
      directory,
      environment: variables,
    });
    await vi.waitFor(() => expect(lines, host.stderr).toHaveLength(1), 120_000);
    project.cluster = JSON.parse(lines[0] as string);
  });
  afterAll(() => host?.stop());
  return project;
}

type Project = ReturnType<typeof useProject>;

function itRunsTheSdk(project: Project, runtime: readonly string[]): void {
  it("runs every codec and schema format", async () => {
    expect(await project.lines(...runtime, "codecs.js")).toEqual(EVERY_CODEC);
    expect(await project.lines(...runtime, "schemas.js", project.cluster.httpUrl)).toEqual([
      "1 2 3",
    ]);
  });
}

function itRunsEverything(project: Project, manager: string): void {
  itRunsTheSdk(project, [manager, "exec", "node"]);

  it("serves the console and the HTTP API", () => expectConsoleAndApi(project.cluster.httpUrl));

  it("has the command", async () => {
    expect((await project.run(manager, "ottla", "topic", "list")).stdout).toContain("codec-lz4");
  });

  it("issues certificates with the command", async () => {
    await project.run(
      manager,
      "ottla",
      "security",
      "init",
      "--hosts",
      "a.test",
      "--directory",
      "ca",
    );
    expect((await project.lines("ls", "ca")).join()).toContain("broker");
  });

  it("runs streams, a secure cluster and the simulation", async () => {
    expect(await project.lines(manager, "exec", "node", "application.js")).toEqual([
      "streams: a=1",
      "testing: started",
      "simulation: 1 seed",
    ]);
  });
}

/** The manual's only code block in that language. */
function snippet(language: string): string {
  return MANUAL.split(`\`\`\`${language}\n`)[1]!.split("```")[0]!;
}

describe("Yarn with Plug'n'Play", () => {
  const yarn = tool("yarn");
  const install = [yarn, "add", "ottla@file:./ottla.tgz"];
  // Yarn's loader takes many seconds for ES modules. The broker's workers still cover it.
  const commonJs = { convert: toCommonJs, files: { "package.json": "{}" } };
  itRunsEverything(useProject({ ...commonJs, install, node: [yarn, "node"] }), yarn);
});

describe("pnpm", () => {
  const files = { "pnpm-workspace.yaml": snippet("yaml") };
  const project = useProject({
    files,
    install: [tool("pnpm"), "add", "./ottla.tgz"],
    node: [NODE],
  });
  itRunsEverything(project, tool("pnpm"));

  describe.each([
    // The flag also makes `node` on the PATH mean Bun.
    ["Bun", [tool("bun"), "--bun"]],
    ["Deno", [tool("deno"), "run", "--allow-all"]],
  ])("under %s", (name, runtime) => {
    itRunsTheSdk(project, runtime);

    it("runs streams and a secure cluster, and says that the simulation needs Node", async () => {
      expect(await project.lines(...runtime, "application.js")).toEqual([
        "streams: a=1",
        "testing: started",
        `simulation: UNSUPPORTED_RUNTIME: ottla/simulation needs Node, but this is ${name}`,
      ]);
    });

    it("tells a consumer's loops from its streams", async () => {
      const program = join(import.meta.dirname, "../support/misjudged-readers.ts");
      expect(await project.lines(...runtime, program)).toEqual(["[]"]);
    });

    it("runs the command, except for brokers", async () => {
      const ottla = (...words: string[]) =>
        project.run(...runtime, "node_modules/ottla/dist/cli/ottla.cjs", ...words);
      expect((await ottla("topic", "list")).stdout).toContain("codec-lz4");
      const broker = ottla("broker", "--set", "node.id=1", "--set", "log.dirs=data");
      await expect(broker).rejects.toThrow(`a broker needs Node, but this is ${name}`);
    });

    it("says that a cluster needs Node on the PATH", async () => {
      const hosting = project.run("env", `PATH=${scratch}`, ...runtime, "host.js");
      await expect(hosting).rejects.toThrow(`a broker needs Node, but this is ${name}`);
    });
  });
});

describe("npm without optional dependencies", () => {
  const project = useProject({
    files: { "package.json": snippet("json") },
    convert: toCommonJs,
    install: [...INSTALL, "--omit=optional", "./ottla.tgz"],
    node: [NODE],
  });
  itRunsTheSdk(project, [NODE]);

  it("warns of no dependency's install script", () => {
    expect(project.installOutput).not.toMatch(/classic-level|protobufjs/);
  });

  it("logs which native packages the broker lacks", () => {
    expect(project.cluster.log).toContain('"packages":["@node-rs/crc32","snappy","lz4-napi"]');
  });
});
