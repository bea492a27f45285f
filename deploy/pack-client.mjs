/**
 * `npm run pack:client [-- DIRECTORY]` writes the tarball of `@ottla/client`: the files of `dist`
 * that the SDK's entry points import, at the same paths as in `ottla`.
 */
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { tmpdir } from "node:os";
import { isAbsolute, join, relative, resolve } from "node:path";
import { rolldown } from "rolldown";
import { BUNDLE_OPTIONS, copyDeclarations, MANIFEST } from "./bundle.mjs";
import { npmCommand } from "./npm.mjs";

const EXPORTS = pick(MANIFEST.exports, [".", "./schema", "./streams"]);
/** Loaded on first use. The application installs those that it needs. */
const ON_DEMAND = [
  ...["snappy", "lz4-napi"],
  ...["avsc", "ajv", "ajv-draft-04", "ajv-formats", "@bufbuild/protobuf"],
];
/** Only streams need LevelDB. The adapter relies on the internals of this exact version. */
const PINNED_ON_DEMAND = ["classic-level"];
/** Every batch has a checksum, so the native one is installed wherever it has a binary. */
const WITH_FALLBACK = ["@node-rs/crc32"];
const OTHER_FILES = ["dist/cjs/LICENSES.txt", "dist/cjs/types/package.json"];

const destination = resolve(process.argv[2] ?? ".");
const root = mkdtempSync(join(tmpdir(), "ottla-client-"));
try {
  const entryPoints = Object.values(EXPORTS);
  const { files, packages } = await followImports(entryPoints.map((entry) => entry.import.default));
  for (const file of [...files, ...OTHER_FILES]) cpSync(file, join(root, file));
  for (const entry of entryPoints) {
    for (const types of ["dist", "dist/cjs/types"])
      copyDeclarations(entry.import.types, join(root, types));
  }
  cpSync("LICENSE", join(root, "LICENSE"));
  cpSync("deploy/client/README.md", join(root, "README.md"));
  writeFileSync(join(root, "package.json"), `${JSON.stringify(manifestOf(packages), null, 2)}\n`);
  mkdirSync(destination, { recursive: true });
  const [npm, ...words] = npmCommand("pack", "--silent", "--pack-destination", destination);
  const name = execFileSync(npm, words, { cwd: root, encoding: "utf8" }).trim();
  console.log(join(destination, name));
} finally {
  rmSync(root, { recursive: true, force: true });
}

/** Returns the files that the entry points reach, and the other packages that those files name. */
async function followImports(input) {
  const files = [];
  const packages = new Set();
  const moduleParsed = ({ id, importedIds }) => {
    if (!isAbsolute(id)) return;
    files.push(relative(".", id));
    for (const target of importedIds) {
      if (!isAbsolute(target) && !isBuiltin(target))
        packages.add(/^(?:@[^/]+\/)?[^/]+/.exec(target)[0]);
    }
  };
  const plugins = [{ name: "follow-imports", moduleParsed }];
  await (await rolldown({ ...BUNDLE_OPTIONS, input, plugins })).generate();
  const required = [...packages].filter((name) => !ON_DEMAND.includes(name));
  return { files, packages: required.sort((left, right) => left.localeCompare(right)) };
}

function manifestOf(packages) {
  const ranges = Object.entries(pick(MANIFEST.dependencies, ON_DEMAND));
  const peerDependencies = {
    ...MANIFEST.peerDependencies,
    ...pick(MANIFEST.dependencies, PINNED_ON_DEMAND),
    ...Object.fromEntries(ranges.map(([name, version]) => [name, `^${version}`])),
  };
  return {
    name: "@ottla/client",
    description: "The Node SDK of Ottla, without the broker.",
    ...pick(MANIFEST, ["version", "license", "type", "engines", "main", "types"]),
    typesVersions: { "*": pick(MANIFEST.typesVersions["*"], ["schema", "streams"]) },
    exports: { ...EXPORTS, "./package.json": "./package.json" },
    dependencies: pick(MANIFEST.dependencies, packages),
    optionalDependencies: pick(MANIFEST.dependencies, WITH_FALLBACK),
    peerDependencies,
    peerDependenciesMeta: Object.fromEntries(
      Object.keys(peerDependencies).map((name) => [name, { optional: true }]),
    ),
  };
}

function pick(object, keys) {
  const missing = keys.filter((key) => !(key in object));
  if (missing.length > 0) throw new Error(`package.json lacks ${missing.join(", ")}`);
  return Object.fromEntries(keys.map((key) => [key, object[key]]));
}
