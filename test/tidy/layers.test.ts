/**
 * The architecture as data: which modules and packages each module may import. A new edge needs its
 * reason in the commit that adds it. The tests first prove that they see the files, because a check
 * that sees nothing passes everything.
 */
import { describe, expect, it } from "vitest";
import { filesBelow, importsOf, moduleOf } from "./source-files.ts";

function layer(kind: "pure" | "types" | "host" | "edge", modules: string, outside = "") {
  const words = (text: string) => text.split(" ").filter((word) => word !== "");
  return { kind, modules: words(modules), outside: words(outside) };
}

const COMMON = "base model config security";
const PURE = `${COMMON} record raft metadata replica kafka-wire coordinator-core group transaction share`;
const DATA = `${PURE} ports scheduling storage`;
const BROKER = `${DATA} quorum replication controller coordinator broker`;
const PROCESS = `${BROKER} adapters api/kafka gateway registry-host api/grpc api/http`;
const API = `${COMMON} record metadata group transaction share ports broker`;
const GRPC = "node: @grpc/grpc-js protobufjs";
const CODECS = "@node-rs/crc32 snappy lz4-napi @bokuweb/zstd-wasm";

/** From the bottom up: a module may import only modules that stand above it in this table. */
const LAYERS = {
  base: layer("pure", ""),
  model: layer("pure", "base"),
  config: layer("pure", "base model"),
  security: layer("pure", "base model"),
  record: layer("pure", COMMON),
  raft: layer("pure", COMMON),
  metadata: layer("pure", COMMON),
  replica: layer("pure", `${COMMON} record metadata`),
  "kafka-wire": layer("pure", `${COMMON} gen`),
  "coordinator-core": layer("pure", `${COMMON} record`),
  group: layer("pure", `${COMMON} record kafka-wire coordinator-core`),
  transaction: layer("pure", `${COMMON} kafka-wire coordinator-core`),
  share: layer("pure", COMMON),
  ports: layer("types", `${COMMON} record raft metadata replica`),
  scheduling: layer("host", "model ports"),
  storage: layer("host", `${COMMON} record raft replica ports scheduling`),
  quorum: layer("host", DATA),
  replication: layer("host", DATA),
  controller: layer("host", `${COMMON} metadata ports scheduling quorum`),
  coordinator: layer("host", `${DATA} replication`),
  broker: layer("host", `${DATA} quorum replication controller coordinator`),
  grpc: layer("edge", COMMON, GRPC),
  adapters: layer(
    "edge",
    `${COMMON} record raft metadata replica ports scheduling grpc gen`,
    `${GRPC} ${CODECS} level pino prom-client re2js jose`,
  ),
  schema: layer(
    "edge",
    "ports adapters",
    "node: avsc ajv ajv-formats protobufjs @bufbuild/protobuf lossless-json",
  ),
  registry: layer("pure", "base model schema"),
  "api/kafka": layer("host", `${API} scheduling kafka-wire`),
  client: layer(
    "edge",
    `${COMMON} record kafka-wire group transaction share ports adapters gen`,
    "@grpc/grpc-js",
  ),
  "schema-client": layer("edge", `${COMMON} client schema`, "node:"),
  inspect: layer("edge", `${COMMON} client`),
  gateway: layer(
    "edge",
    `${API} scheduling adapters gen client`,
    "node: @marcbachmann/cel-js lossless-json",
  ),
  "registry-host": layer("edge", `${API} schema registry gateway`, "node:crypto"),
  "api/grpc": layer(
    "edge",
    `${API} scheduling grpc gen client gateway`,
    `${GRPC} @grpc/reflection grpc-health-check`,
  ),
  "api/http": layer(
    "edge",
    `${API} scheduling adapters schema registry client inspect gateway registry-host`,
    "node: zod",
  ),
  main: layer("edge", PROCESS, "node: @peculiar/x509 reflect-metadata"),
  testing: layer("edge", `${PROCESS} client main`, "node:"),
  cli: layer(
    "edge",
    `${PROCESS} client schema schema-client inspect main`,
    "node: commander cli-progress csv-parse string-width zod",
  ),
};

/** Words that let time, chance or the event loop in; with what to use instead. */
const BANNED: readonly (readonly [RegExp, string])[] = [
  [/\bDate\.now\b|\bnew Date\(\)/, "ports.clock.wallMs()"],
  [/\bperformance\.now\b|\bprocess\.hrtime\b/, "ports.clock.monotonicMs()"],
  [/\bMath\.random\b|\bcrypto\.random|\brandomUUID\b|\brandomBytes\b/, "ports.random"],
  [
    /\bset(Timeout|Interval|Immediate)\(|\bprocess\.nextTick\b|AbortSignal\.timeout/,
    "ports.timers",
  ],
  [/\bBuffer\.(from|alloc|concat|allocUnsafe)\b/, "core/base/bytes.ts"],
  [/\bWeakRef\b|\bFinalizationRegistry\b/, "an owner that closes what it opened"],
];
const BANNED_IN_PURE: readonly (readonly [RegExp, string])[] = [
  [/\basync\b|\bawait\b|\bPromise\b/, "a decision that returns its effects as values"],
];

const files = filesBelow("src", ".ts");

/** The code without comments and strings, so that a sentence about `async` is no violation. */
function codeOf(text: string): string {
  return text.replace(/\/\*[\s\S]*?\*\/|\/\/.*$|`(?:\\.|[^`\\])*`|"(?:\\.|[^"\\\n])*"/gm, "");
}

describe("layers", () => {
  it("sees the source files, and every module of the table", () => {
    expect(files.length).toBeGreaterThan(40);
    const modules = new Set(files.map(moduleOf));
    expect(modules).toEqual(new Set(Object.keys(LAYERS)));
    const edges = files.flatMap((file) => importsOf(file));
    expect(edges.length).toBeGreaterThan(100);
  });

  it("catches a planted violation", () => {
    expect(
      violationsOf("raft", [{ target: "../storage/log-api.ts", module: "storage" }]),
    ).toHaveLength(1);
    expect(violationsOf("storage", [{ target: "node:fs", module: undefined }])).toHaveLength(1);
    expect(violationsOf("raft", [{ target: "../base/assert.ts", module: "base" }])).toHaveLength(0);
  });

  it("allows no import that points upward", () => {
    const order = ["gen", ...Object.keys(LAYERS)];
    const upward = Object.entries(LAYERS).flatMap(([name, { modules }]) =>
      modules
        .filter((other) => !order.slice(0, order.indexOf(name)).includes(other))
        .map((other) => `${name} -> ${other}`),
    );
    expect(upward).toEqual([]);
  });

  it("has no import that the table does not allow", () => {
    const found = files.flatMap((file) =>
      violationsOf(moduleOf(file), importsOf(file)).map((violation) => `${file}: ${violation}`),
    );
    expect(found).toEqual([]);
  });
});

describe("purity", () => {
  it("sees what it bans", () => {
    expect(bansOf("const x = Date.now();", BANNED)).toHaveLength(1);
    expect(
      bansOf("// Date.now() is banned\n/* await */ const x = 1;", [...BANNED, ...BANNED_IN_PURE]),
    ).toEqual([]);
    expect(bansOf("async function f() {}", BANNED_IN_PURE)).toHaveLength(1);
  });

  it("lets no clock, chance or timer into the modules that the simulator runs", async () => {
    const { textOf } = await import("./source-files.ts");
    const found = files.flatMap((file) => {
      const kind = file.includes("/core/") ? "pure" : LAYERS[moduleOf(file)]?.kind;
      if (kind !== "pure" && kind !== "host" && kind !== "types") return [];
      const bans = kind === "pure" ? [...BANNED, ...BANNED_IN_PURE] : BANNED;
      return bansOf(textOf(file), bans).map((ban) => `${file}: ${ban}`);
    });
    expect(found).toEqual([]);
  });
});

function violationsOf(module: string, imports: ReturnType<typeof importsOf>): string[] {
  const layer = LAYERS[module];
  if (layer === undefined) return [`module ${module} is not in the table`];
  return imports.flatMap(({ target, module: other }) => {
    if (other === undefined) {
      const allowed = layer.outside.some((name) =>
        name.endsWith(":")
          ? target.startsWith(name)
          : target === name || target.startsWith(`${name}/`),
      );
      return allowed ? [] : [`imports ${target} from outside`];
    }
    return other === module || layer.modules.includes(other)
      ? []
      : [`imports ${target} (module ${other})`];
  });
}

function bansOf(text: string, bans: typeof BANNED): string[] {
  const code = codeOf(text);
  return bans.flatMap(([pattern, instead]) => {
    const match = pattern.exec(code);
    return match === null ? [] : [`${match[0]} (use ${instead})`];
  });
}
