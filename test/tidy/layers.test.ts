/**
 * The architecture as data: which modules and packages each module may import. A new edge needs its
 * reason in the commit that adds it. The tests first prove that they see the files, because a check
 * that sees nothing passes everything.
 */
import { describe, expect, it } from "vitest";
import { filesBelow, importsOf, moduleOf } from "./source-files.ts";

function layer(modules: string, outside = "") {
  const words = (text: string) => text.split(" ").filter((word) => word !== "");
  return { modules: words(modules), outside: words(outside) };
}

const within = (folder: string) => (names: string) => names.replace(/\S+/g, `${folder}/$&`);
const [core, server, services] = ["core", "server", "api/services"].map(within);

const COMMON = core("base model config security");
const PURE = `${COMMON} ${core("record raft placement metadata replica kafka-wire coordinator group transaction share-partition queue schedule tier")}`;
const DATA = `${PURE} ports ${server("concurrency storage")}`;
/** What queues, schedules, backup and recovery build on. None of the four imports another. */
const NODE = `${DATA} ${server("quorum replication coordinator tiering links operations lifecycle")}`;
const BROKER = `${NODE} ${server("controller queues schedules backup recovery access broker")}`;
const PROCESS = `${BROKER} adapters/system adapters api/kafka ${services("gateway registry")} api/grpc api/http`;
const API = `${COMMON} ${core("record metadata group transaction share-partition")} ports ${server("operations queues schedules backup access")}`;
/** The SDK is also a package of its own, which must not contain a broker's adapters. */
const CLIENT_ADAPTERS = "adapters/codecs adapters/system adapters/http2 adapters/tls";
const GRPC = "node: @grpc/grpc-js protobufjs";
const CODECS = "@node-rs/crc32 snappy lz4-napi";

/** From the bottom up: a module may import only modules that stand above it in this table. */
const LAYERS = {
  "core/base": layer(""),
  "core/model": layer("core/base"),
  "core/config": layer(core("base model")),
  "core/security": layer(core("base model")),
  "core/record": layer(COMMON),
  "core/raft": layer(COMMON),
  "core/placement": layer(core("base model")),
  "core/metadata": layer(`${COMMON} core/placement`),
  "core/replica": layer(`${COMMON} ${core("record metadata")}`),
  "core/kafka-wire": layer(`${COMMON} gen`),
  "core/coordinator": layer(`${COMMON} core/record`),
  "core/group": layer(`${COMMON} ${core("record kafka-wire coordinator")}`),
  "core/transaction": layer(`${COMMON} ${core("kafka-wire coordinator")}`),
  "core/share-partition": layer(COMMON),
  "core/queue": layer(`${COMMON} ${core("metadata group share-partition")}`),
  "core/schedule": layer(`${COMMON} ${core("record metadata")}`),
  "core/tier": layer(`${COMMON} ${core("record metadata replica")}`),
  "core/registry": layer(core("base model")),
  ports: layer(`${COMMON} ${core("record raft metadata replica queue tier")}`),
  "server/concurrency": layer("core/model ports"),
  "server/storage": layer(
    `${COMMON} ${core("record raft replica queue")} ports server/concurrency`,
  ),
  "server/quorum": layer(DATA),
  "server/replication": layer(DATA),
  "server/controller": layer(`${COMMON} core/metadata ports ${server("concurrency quorum")}`),
  "server/coordinator": layer(`${DATA} server/replication`),
  "server/tiering": layer(`${DATA} server/replication`),
  "server/links": layer(`${COMMON} core/metadata ports`),
  "server/operations": layer(
    `${DATA} core/registry ${server("quorum replication coordinator tiering links")}`,
  ),
  "server/lifecycle": layer(
    `${DATA} ${server("quorum replication controller coordinator tiering links operations")}`,
  ),
  "server/queues": layer(NODE),
  "server/schedules": layer(NODE),
  "server/backup": layer(`${NODE} core/registry`),
  "server/recovery": layer(NODE),
  "server/access": layer(`${DATA} ${server("coordinator operations queues schedules backup")}`),
  "server/broker": layer(`${NODE} ${server("controller queues schedules backup access")}`),
  "adapters/system": layer(`${COMMON} ports`, "node: @exodus/bytes"),
  "adapters/http2": layer(`${COMMON} adapters/system`, GRPC),
  "adapters/grpc": layer(`${COMMON} adapters/system adapters/http2`, GRPC),
  adapters: layer(
    `${COMMON} ${core("record raft metadata replica queue")} ports server/concurrency adapters/system adapters/http2 adapters/grpc gen`,
    `${GRPC} ${CODECS} level classic-level aws4fetch http-proxy-agent https-proxy-agent pino prom-client re2js jose openid-client`,
  ),
  schema: layer(
    "core/base core/model ports adapters/system adapters/workers",
    "node: avsc ajv ajv-formats protobufjs @bufbuild/protobuf lossless-json",
  ),
  client: layer(
    `${COMMON} ${core("record placement kafka-wire group transaction share-partition")} ports ${CLIENT_ADAPTERS} gen`,
    "@grpc/grpc-js",
  ),
  "client/schema": layer(`${COMMON} adapters/system client schema`, "node:"),
  streams: layer(
    `${COMMON} ${core("record kafka-wire group")} ports adapters/system adapters client client/schema`,
    "node:",
  ),
  "api/kafka": layer(`${API} server/concurrency core/kafka-wire`),
  mirror: layer(`${PURE} ports ${server("concurrency backup")} api/kafka`),
  "api/services/inspect": layer(`${COMMON} client`, "node:buffer"),
  "api/services/gateway": layer(
    `${API} server/concurrency adapters/system adapters gen schema client ${services("inspect")}`,
    "node: @marcbachmann/cel-js lossless-json re2js",
  ),
  "api/services/registry": layer(`${API} core/registry schema api/services/gateway`, "node:crypto"),
  "api/grpc": layer(
    `${API} server/concurrency adapters/system adapters/http2 adapters/grpc gen client ${services("inspect gateway")}`,
    `${GRPC} @grpc/reflection grpc-health-check`,
  ),
  resources: layer(
    `${COMMON} core/metadata adapters/system schema client client/schema`,
    "node: yaml zod",
  ),
  connect: layer(
    `${COMMON} ports adapters/system adapters schema client client/schema streams resources`,
    "node: zod pg pg-connection-string hyparquet-writer",
  ),
  "api/http": layer(
    `${API} core/registry server/concurrency adapters/system adapters schema client streams connect/status ${services("inspect gateway registry")}`,
    "node: zod",
  ),
  main: layer(`${PROCESS} adapters/grpc`, "node: @peculiar/x509 reflect-metadata"),
  testing: layer(`${PROCESS} client resources main`, "node:"),
  simulation: layer(
    `${BROKER} adapters/system adapters adapters/grpc gen schema client client/schema api/grpc api/http api/services/registry`,
    "node: @grpc/grpc-js",
  ),
  cli: layer(
    `${PROCESS} client schema client/schema streams mirror api/services/inspect resources connect main`,
    "node: commander cli-progress csv-parse string-width zod",
  ),
};

/** A file's path says what it may do. A folder named `core` is pure wherever it is. */
function kindOf(path: string): "pure" | "host" | "edge" {
  if (path.includes("/core/")) return "pure";
  return /^src\/(?:ports|server|mirror|api\/kafka)\//.test(path) ? "host" : "edge";
}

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
      violationsOf("core/raft", [
        { target: "../../server/storage/log-api.ts", module: "server/storage" },
      ]),
    ).toHaveLength(1);
    expect(violationsOf("server/storage", [{ target: "node:fs", module: undefined }])).toHaveLength(
      1,
    );
    expect(
      violationsOf("core/raft", [{ target: "../base/assert.ts", module: "core/base" }]),
    ).toHaveLength(0);
    const adapter = (file: string) => [{ target: `../adapters/${file}`, module: "adapters" }];
    expect(violationsOf("client", adapter("leveldb/level-stores.ts"))).toHaveLength(1);
    expect(violationsOf("client", adapter("tls/client-tls.ts"))).toHaveLength(0);
  });

  it("allows no import that points upward", () => {
    const order = ["gen", ...Object.keys(LAYERS)];
    const upward = Object.entries(LAYERS).flatMap(([name, { modules }]) =>
      modules
        .filter((other) => !order.slice(0, order.indexOf(name)).includes(moduleOf(`src/${other}`)))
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

  it("reads a file's kind from its path", () => {
    const paths = ["core/raft", "client/producer/core", "server/quorum", "adapters/disk"];
    const kinds = paths.map((path) => kindOf(`src/${path}/file.ts`));
    expect(kinds).toEqual(["pure", "pure", "host", "edge"]);
  });

  it("lets a pure module import only pure modules, and a host module no edge module", () => {
    const kindOfModule = (name: string) => kindOf(`src/${name}/`);
    const allowed = { pure: ["pure"], host: ["pure", "host"] };
    const found = Object.entries(LAYERS).flatMap(([name, { modules, outside }]) => {
      const kind = kindOfModule(name);
      if (kind === "edge") return [];
      const impure = modules.filter(
        (other) => other !== "gen" && !allowed[kind].includes(kindOfModule(other)),
      );
      return [...impure, ...outside].map((other) => `${name} -> ${other}`);
    });
    expect(found).toEqual([]);
  });

  it("lets no clock, chance or timer into the modules that the simulator runs", async () => {
    const { textOf } = await import("./source-files.ts");
    const found = files.flatMap((file) => {
      const kind = kindOf(file);
      if (kind === "edge") return [];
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
    // The table may allow one folder of a module.
    const isInFolder = (name: string) =>
      name !== other && moduleOf(`src/${name}`) === other && target.includes(`/${name}/`);
    return other === module || layer.modules.includes(other) || layer.modules.some(isInFolder)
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
