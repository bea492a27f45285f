/** `@ottla/client`, installed from its tarball: first alone, then with its optional packages. */
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build } from "esbuild";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import * as sdk from "../../src/client/index.ts";
import * as schemaSdk from "../../src/client/schema/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { run } from "../../tools/compat/programs.ts";
import { ROOT, textOf } from "../tidy/source-files.ts";
import {
  COMMONJS_NODE,
  EVERY_CODEC,
  filesIn,
  installInto,
  TYPESCRIPT_5,
  toCommonJs,
  write,
} from "./projects.ts";

const INSTALLED_BYTES = 25_000_000;
/** Names that only the code of a broker, of the command and of `ottla/testing` has. */
const SERVER_CODE =
  /\bclass (?:RaftDriver|Controller|LevelLogs|SchemaWorker)\b|\bfunction (?:makeProgram|startCluster)\b/;

const project = mkdtempSync(join(tmpdir(), "ottla-client-"));
const installed = join(project, "node_modules/@ottla/client");
const forClient = (text: string) => text.replace(/(from "|require\(")ottla\b/g, "$1@ottla/client");
const PROGRAMS = {
  hello: "examples/hello-world.js",
  codecs: "test/package/codecs.js",
  schemas: "test/package/schemas.js",
  streams: "test/package/streams.js",
  missing: "test/package/missing-packages.js",
};
/** The command of each module format. Bundles are built in the tests. */
const FORMATS = {
  "an ES module": (name: string) => [process.execPath, `${name}.mjs`],
  CommonJS: (name: string) => [...COMMONJS_NODE, `${name}.cjs`],
};
let cluster: Cluster;

beforeAll(async () => {
  const pack = [process.execPath, "deploy/pack-client.mjs", project];
  await installInto(project, [(await run(pack, { directory: ROOT })).stdout.trim()]);
  for (const [name, path] of Object.entries(PROGRAMS)) {
    write(join(project, `${name}.mjs`), forClient(textOf(path)));
    write(join(project, `${name}.cjs`), toCommonJs(forClient(textOf(path))));
  }
  const names = ["avro-orders", ...sdk.COMPRESSIONS.map((name) => `codec-${name}`)];
  cluster = await startCluster({ brokers: 1, topics: names });
  const registry = new schemaSdk.SchemaRegistry({ url: cluster.httpUrl });
  await using producer = new sdk.Producer({
    bootstrapServers: cluster.bootstrapServers,
    valueSerializer: schemaSdk.avroSerializer<number>(registry, { schema: '"int"' }),
  });
  await producer.send({ topic: "avro-orders", partition: 0, value: 1 });
});

afterAll(async () => {
  await cluster?.stop();
  rmSync(project, { recursive: true, force: true });
});

async function linesOf(command: readonly string[]): Promise<string[]> {
  const environment = { OTTLA_BOOTSTRAP_SERVERS: cluster.bootstrapServers.join(",") };
  const { stdout } = await run([...command, cluster.httpUrl], { directory: project, environment });
  return stdout.trim().split("\n");
}

async function bundle(name: string, format: "cjs" | "esm" = "cjs"): Promise<string[]> {
  const ending = format === "esm" ? "mjs" : "cjs";
  const outfile = join(project, `${name}.bundle.${ending}`);
  const entryPoints = [join(project, `${name}.${ending}`)];
  const js = format === "esm" ? /--banner:js='(.*)'/.exec(textOf("docs/sdk-install.md"))![1]! : "";
  const { warnings } = await build({
    entryPoints,
    outfile,
    format,
    banner: { js },
    bundle: true,
    platform: "node",
  });
  expect(warnings).toEqual([]);
  return [process.execPath, outfile];
}

describe("alone", () => {
  it("takes less than 25 MB of disk with its dependencies", async () => {
    const { stdout } = await run(["du", "-sk", "node_modules"], { directory: project });
    expect(Number.parseInt(stdout, 10) * 1024).toBeLessThan(INSTALLED_BYTES);
  });

  it("has no script, no command, no LevelDB and no broker code", () => {
    const manifest = JSON.parse(readFileSync(join(installed, "package.json"), "utf8"));
    expect(manifest.version).toBe(JSON.parse(textOf("package.json")).version);
    expect([manifest.scripts, manifest.bin]).toEqual([undefined, undefined]);
    expect(existsSync(join(project, "node_modules/classic-level"))).toBe(false);
    const serverFiles = (root: string) =>
      filesIn(root).filter((file) => SERVER_CODE.test(readFileSync(join(root, file), "utf8")));
    expect(serverFiles(join(ROOT, "dist")).length).toBeGreaterThan(5);
    expect(serverFiles(installed)).toEqual([]);
  });

  it("exports what `ottla` and `ottla/schema` export", () => {
    const require = createRequire(join(project, "package.json"));
    const names = (module: object) => new Set(Object.keys(module));
    expect(names(require("@ottla/client"))).toEqual(names(sdk));
    expect(names(require("@ottla/client/schema"))).toEqual(names(schemaSdk));
  });

  describe.each(Object.entries(FORMATS))("as %s", (_format, commandOf) => {
    it("produces and consumes", async () => {
      const [line] = await linesOf(commandOf("hello"));
      expect(line).toMatch(/^offset \d+: Hello, world!$/);
    });

    it("has every codec", async () => {
      expect(await linesOf(commandOf("codecs"))).toEqual(EVERY_CODEC);
    });
  });

  it("names the version of LevelDB that streams need, as the manual does", async () => {
    const pinned = `classic-level@${JSON.parse(textOf("package.json")).dependencies["classic-level"]}`;
    await expect(linesOf(FORMATS.CommonJS("streams"))).rejects.toThrow(`npm install ${pinned}`);
    expect(textOf("docs/sdk-install.md")).toContain(pinned);
  });

  it("names the package of each schema format, also from a bundle", async () => {
    const missing = (name: string, packages: string) =>
      expect.stringMatching(`^${name}: MISSING_PACKAGE: .*\\(npm install ${packages}\\)$`);
    for (const command of [FORMATS["an ES module"]("missing"), await bundle("missing")]) {
      expect(await linesOf(command)).toEqual([
        missing("avroSerializer", "avsc"),
        missing("avroDeserializer", "avsc"),
        missing("jsonSchemaSerializer", "ajv ajv-formats"),
        "jsonSchemaDeserializer: ok",
        missing("protobufSerializer", "@bufbuild/protobuf"),
        missing("protobufDeserializer", "@bufbuild/protobuf"),
        missing("schemaDeserializer waits", "avsc"),
        expect.stringMatching(/^jsonSchemaDeserializer fails: INVALID_RECORD: /),
      ]);
    }
  });
});

describe("with the packages that the manual lists", () => {
  beforeAll(async () => {
    const table = /## Optional packages.*?\n## /s.exec(textOf("docs/sdk-install.md"))![0];
    const names = [...table.matchAll(/`npm install ([^`]+)`/g)].flatMap(([, list]) =>
      list!.split(" "),
    );
    const { dependencies, devDependencies } = JSON.parse(textOf("package.json"));
    await installInto(project, [
      ...names.map((name) => `${name}@${dependencies[name]}`),
      TYPESCRIPT_5,
      `@types/node@${devDependencies["@types/node"]}`,
    ]);
  });

  it.each(Object.entries(FORMATS))("runs every codec and format as %s", async (_, commandOf) => {
    expect(await linesOf(commandOf("codecs"))).toEqual(EVERY_CODEC);
    expect(await linesOf(commandOf("schemas"))).toEqual(["1 2 3"]);
  });

  it("runs every format from a bundle", async () => {
    expect(await linesOf(await bundle("schemas"))).toEqual(["1 2 3"]);
  });

  it("runs a streams application with state, in both module formats and their bundles", async () => {
    const commands = [
      ...Object.values(FORMATS).map((commandOf) => commandOf("streams")),
      await bundle("streams"),
      await bundle("streams", "esm"),
    ];
    for (const lines of await Promise.all(commands.map(linesOf)))
      expect(lines).toEqual(["count 1, restored 0", "count 2, restored 0"]);
  });

  it("has complete types for both module formats", async () => {
    const program = `import { Producer } from "@ottla/client";
      import { SchemaRegistry } from "@ottla/client/schema";
      import { Topology } from "@ottla/client/streams";
      // @ts-expect-error: the entry has real types
      export const stream = () => new Topology().stream(1);
      // @ts-expect-error: the entry has real types
      export const connect = () => new Producer({ bootstrapServers: 1 });
      // @ts-expect-error: the entry has real types
      export const registry = () => new SchemaRegistry({ url: 1 });`;
    for (const ending of ["ts", "mts", "cts"]) write(join(project, `types.${ending}`), program);
    const flags = ["--noEmit", "--strict", "--target", "es2022", "--types", "node", "--module"];
    const check = (root: string, ...words: string[]) =>
      run([join(root, "node_modules/.bin/tsc"), ...flags, ...words], { directory: project });
    await check(ROOT, "nodenext", "types.mts", "types.cts");
    await check(project, "commonjs", "types.ts");
  });
});
