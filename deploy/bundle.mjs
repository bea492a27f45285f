/** Bundles the compiler's output: one bundle for the command, and one for the entry points. */
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, isAbsolute, join, posix, relative } from "node:path";
import { rolldown } from "rolldown";

const PARTS = "dist/cli/parts";
const LIBRARY = "dist/cjs";

export const MANIFEST = JSON.parse(readFileSync("package.json", "utf8"));
/** The `exports` of package.json are the only list of entry points. */
const ENTRY_POINTS = Object.values(MANIFEST.exports).filter((entry) => entry.import);
export const BUNDLE_OPTIONS = { platform: "node", external: isPackage };

/** What most starts load, and the packages that have no CommonJS form. Their imports come along. */
const IN_COMMAND = new Set([
  ...["@grpc/grpc-js", "classic-level", "cli-progress", "commander", "lossless-json", "pino"],
  ...["prom-client", "protobufjs", "string-width", "zod", "@marcbachmann/cel-js", "jose"],
  ...["http-proxy-agent", "https-proxy-agent", "@peculiar/x509", "level", "openid-client"],
  "@exodus/bytes",
]);
/** What every client loads, and a package that has no CommonJS form. */
const IN_LIBRARY = new Set(["@grpc/grpc-js", "protobufjs", "@exodus/bytes"]);
/**
 * What the entry points get in place of these packages. The index of grpc-js also loads its server and
 * every load balancer. 64-bit integers are numbers (proto/int64.mjs).
 */
const SUBSTITUTES = {
  "@grpc/grpc-js": `
    export { CallCredentials } from "@grpc/grpc-js/build/src/call-credentials.js";
    import "@grpc/grpc-js/build/src/channel.js";
    export { ChannelCredentials } from "@grpc/grpc-js/build/src/channel-credentials.js";
    export { Client } from "@grpc/grpc-js/build/src/client.js";
    export { Status as status } from "@grpc/grpc-js/build/src/constants.js";
    export { Metadata } from "@grpc/grpc-js/build/src/metadata.js";
    import { setup as setUpBalancer } from "@grpc/grpc-js/build/src/load-balancer-pick-first.js";
    import { setup as setUpResolver } from "@grpc/grpc-js/build/src/resolver-ip.js";
    setUpBalancer();
    setUpResolver();`,
  long: "module.exports = null;",
};
/**
 * The main entry point's parts. Each takes the modules that match, with their imports, unless an earlier
 * part has them. The classes of the last part load `deferred` when they first use it.
 */
const SDK_PARTS = [
  {
    name: "base",
    test: /dist.client.(?:producer.producer|serializers|shapes|consumer.(?:headers|core.messages))\.js$/,
  },
  {
    name: "deferred",
    test: /dist.client.(?:admin|consumer|queue).(?!(?:admin|consumer|queue-consumer|admin.queue-admin)\.js$)/,
  },
  { name: "classes", test: /dist.client.index\.js$/ },
];
/** Imports of those packages that stay installed files: the way to each, from this package. */
const LEFT_INSTALLED = [
  { importer: /classic-level.[\w-]+\.js$/, name: "./binding", way: ["classic-level"] },
  { importer: /grpc-js/, name: "@grpc/proto-loader", way: ["@grpc/grpc-js"] },
];
/** Optional imports of those packages, for features that Ottla does not use. */
const NOT_INSTALLED = ["kerberos", "supports-color"];
const INSTALLED = "\0installed:";
const SUBSTITUTE = "\0substitute:";
const SDK_MODULE = /^dist.(?:client|streams)\b/;

/**
 * Finding, opening and compiling hundreds of modules would take half of a start. The parts are
 * CommonJS, so that src/cli/load-parts.ts can cache their compiled code.
 */
export async function bundleCommand() {
  const bundle = await rolldown({
    platform: "node",
    external: NOT_INSTALLED,
    input: ["dist/cli/ottla.cjs", "dist/cli/main.js"],
    plugins: [
      ...including(IN_COMMAND),
      {
        name: "loaded-packages",
        transform: { filter: { id: /(?:level-package|text-width)\.js$/ }, handler: withRequire },
      },
      {
        name: "reflection",
        transform: { filter: { id: /tsyringe.dist.cjs.index\.js$/ }, handler: withReflection },
      },
    ],
  });
  const { output } = await bundle.generate({
    format: "cjs",
    strict: true,
    entryFileNames: "[name].cjs",
    chunkFileNames: "[name].cjs",
    dynamicImportInCjs: false,
    // Comments are about a third of the text that a starting broker would have to scan.
    comments: false,
  });
  mkdirSync(PARTS, { recursive: true });
  for (const { fileName, code } of output) {
    writeFileSync(join(PARTS, fileName), withPlainExports(code).replace(/^#!.*\n/, ""));
  }
  writeFileSync(join(PARTS, "LICENSES.txt"), licenses(output.flatMap((part) => part.moduleIds)));
  // The certificate library lacks peer dependencies, without which Yarn does not load it.
  const file = "dist/main/security/prepare-local-script.js";
  const script = await rolldown({ platform: "node", input: file });
  await script.write({ file, codeSplitting: false });
  const loader = await rolldown({ ...BUNDLE_OPTIONS, input: "dist/cli/load-parts.js" });
  await loader.write({ file: "dist/cli/load-parts.cjs", format: "cjs", strict: true });
  // These replace the compiler's output, so the command keeps its paths.
  writeFileSync(
    "dist/cli/ottla.cjs",
    `#!/usr/bin/env node
const root = require("node:path").join(__dirname, "../..");
require("./load-parts.cjs").loadParts(root, "${PARTS}/ottla.cjs");
`,
  );
  writeFileSync(
    "dist/cli/main.js",
    `#!/usr/bin/env node
import { fileURLToPath } from "node:url";
import { loadParts } from "./load-parts.js";
loadParts(fileURLToPath(new URL("../..", import.meta.url)), "${PARTS}/main.cjs");
`,
  );
}

/** The bundler also asks about resolved paths, which begin with a letter on Windows. */
function isPackage(name) {
  return !/^[.\0]/.test(name) && !isAbsolute(name);
}

/** The certificate library needs this loaded first, and any part may be the first to load. */
function withReflection(code) {
  return `require("reflect-metadata");\n${code}`;
}

/** Lets the bundler follow the packages that a file keeps out of applications' bundles. */
function withRequire(code) {
  return code.replaceAll("loadPackage(", "require(");
}

/** The plugins that put these packages and their imports into a bundle, and leave all others out. */
function including(packages) {
  const resolveId = (name, importer) => resolveDependency(name, importer, packages);
  return [
    { name: "dependencies", resolveId, load: loadInstalled },
    { name: "grpc-files", transform: { filter: { id: /grpc-js/ }, handler: withGrpcDirectory } },
  ];
}

function resolveDependency(name, importer, packages) {
  if (importer === undefined) return null;
  const index = LEFT_INSTALLED.findIndex((one) => one.name === name && one.importer.test(importer));
  if (index >= 0) return `${INSTALLED}${index}`;
  if (!isPackage(name) || packageDirectoryOf(importer) !== undefined) return null;
  return packages.has(/^(@[^/]+\/)?[^/]+/.exec(name)[0]) ? null : { id: name, external: true };
}

/** A package manager may show a package only to the one that depends on it. */
function loadInstalled(id) {
  if (!id.startsWith(INSTALLED)) return null;
  const { name, way } = LEFT_INSTALLED[id.slice(INSTALLED.length)];
  return `const { createRequire } = require("node:module");
    const step = (from, name) => createRequire(from.resolve(name));
    module.exports = ${JSON.stringify(way)}.reduce(step, createRequire(__filename))("${name}");`;
}

/** grpc-js finds the .proto files of its load balancers from its own directory. */
function withGrpcDirectory(code) {
  const main = 'require("node:module").createRequire(__filename).resolve("@grpc/grpc-js")';
  if (!code.includes("__dirname")) return null;
  return code.replaceAll("__dirname", `require("node:path").dirname(${main})`);
}

/** Rolldown exports through getters, which would slow every call into another part. */
function withPlainExports(code) {
  const declarations = /^(?:const|(?:async )?function\*?|var(?= \S+ = class\b)) ([\w$]+)/gm;
  const constants = new Set([...code.matchAll(declarations)].map(([, name]) => name));
  const getters =
    /^Object\.defineProperty\(exports, "([\w$]+)", \{\s+enumerable: true,\s+get: function\(\) \{\s+return ([\w$]+);\s+\}\s+\}\);/gm;
  return code.replace(getters, (getter, name, local) =>
    constants.has(local) ? `exports.${name} = ${local};` : getter,
  );
}

/** Moves the `require` of that part to each use of it. A process that only produces never loads it. */
function withDeferredPart(code) {
  const [declaration, name, call] = /^const (\w+) = (require\("\.\/deferred\.cjs"\));$/m.exec(code);
  return code
    .replace(declaration, `let ${name};`)
    .replace(new RegExp(`\\b${name}\\.`, "g"), `(${name} ??= ${call}).`);
}

/** One other character would make V8 decode the whole file, and keep it at two bytes a character. */
function asAscii(code) {
  const hexOf = (unit) => unit.charCodeAt(0).toString(16).padStart(4, "0");
  return code.replace(/[\u0080-\uffff]/g, (unit) => `\\u${hexOf(unit)}`);
}

function packageDirectoryOf(file) {
  return /^.*node_modules[\\/](@[^\\/]+[\\/])?[^\\/]+/.exec(file)?.[0];
}

/** The licences and notices of the packages that these files belong to. */
export function licenses(files) {
  const directories = new Set(files.flatMap((file) => packageDirectoryOf(file) ?? []));
  const texts = [...directories].map((directory) => {
    const read = (name) => readFileSync(join(directory, name), "utf8");
    const { name, version, license } = JSON.parse(read("package.json"));
    const notices = readdirSync(directory).filter((file) => /^(licen[cs]e|notice)/i.test(file));
    return [`===== ${name} ${version} (${license}) =====`, ...notices.sort().map(read)].join(
      "\n\n",
    );
  });
  return `${texts.sort((left, right) => (left < right ? -1 : 1)).join("\n\n")}\n`;
}

/**
 * Writes the entry points as CommonJS, which also suits loaders that cannot `require` an ES module,
 * such as Jest's. The ES modules only export from there, so both formats have the same classes.
 */
export async function bundleLibrary() {
  const nameOf = (entry) => basename(entry.require.default, ".cjs");
  const bundle = await rolldown({
    platform: "node",
    input: Object.fromEntries(ENTRY_POINTS.map((entry) => [nameOf(entry), entry.import.default])),
    plugins: [
      {
        name: "substitutes",
        resolveId: (name) => (Object.hasOwn(SUBSTITUTES, name) ? `${SUBSTITUTE}${name}` : null),
        load: (id) => (id.startsWith(SUBSTITUTE) ? SUBSTITUTES[id.slice(SUBSTITUTE.length)] : null),
      },
      ...including(IN_LIBRARY),
    ],
    // Rolldown would read `__filename` instead, which an application's ES module bundle lacks.
    transform: { define: { "import.meta.url": "undefined" } },
  });
  const { output } = await bundle.generate({
    format: "cjs",
    strict: true,
    comments: false,
    entryFileNames: "[name].cjs",
    // The simulation recognises the SDK in a stack trace by its path.
    chunkFileNames: ({ moduleIds }) =>
      `${moduleIds.some((id) => SDK_MODULE.test(relative(".", id))) ? "client" : "parts"}/[name].cjs`,
    codeSplitting: { groups: SDK_PARTS },
    // Jest's default mode cannot run `import()`.
    dynamicImportInCjs: false,
  });
  for (const { code, fileName, name } of output) {
    const loading = name === "classes" ? withDeferredPart(code) : code;
    mkdirSync(dirname(join(LIBRARY, fileName)), { recursive: true });
    writeFileSync(join(LIBRARY, fileName), asAscii(withPlainExports(loading)));
  }
  writeFileSync(join(LIBRARY, "LICENSES.txt"), licenses(output.flatMap((part) => part.moduleIds)));
  for (const entry of ENTRY_POINTS) {
    const { exports } = output.find((part) => part.isEntry && part.name === nameOf(entry));
    const from = posix.relative(posix.dirname(entry.import.default), entry.require.default);
    writeFileSync(entry.import.default, `export { ${exports.join(", ")} } from "${from}";\n`);
    copyDeclarations(entry.import.types, join(LIBRARY, "types"));
  }
  // TypeScript takes the module format of a declaration file from the nearest package.json.
  writeFileSync(join(LIBRARY, "types/package.json"), '{ "type": "commonjs" }\n');
}

/** Copies a declaration file in `dist`, and all that it imports, to the same places in `folder`. */
export function copyDeclarations(file, folder) {
  const copy = join(folder, relative("dist", file));
  if (existsSync(copy)) return;
  cpSync(file, copy);
  const imports = readFileSync(file, "utf8").matchAll(/(?:from |import\()"(\.[^"]*)\.[jt]s"/g);
  for (const [, target] of imports) copyDeclarations(join(dirname(file), `${target}.d.ts`), folder);
}
