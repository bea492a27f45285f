/** `npm run playground [-- DIRECTORY]` builds the page, by default into dist-playground. */
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { licenses } from "../deploy/bundle.mjs";
import { usedCalls } from "./used-calls.mjs";

const OUT = process.argv[2] ?? "dist-playground";
const DOWNLOADS = ["index.html", "logo.svg", "main.js", "styles.css"];
const SHARED = { bundle: true, minify: true, metafile: true, target: "es2023" };

/** Source files that need Node, and their shims. Any other import of Node fails the build. */
const SHIMS = new Map(
  Object.entries({
    "src/simulation/world/platform.ts": "platform.ts",
    "src/client/environment.ts": "client-defaults.ts",
    "src/adapters/system/system-diagnostics.ts": "client-defaults.ts",
    "src/adapters/system/stream-caller.ts": "client-defaults.ts",
    "src/adapters/tls/client-tls.ts": "client-defaults.ts",
  }).map(([file, shim]) => [resolve(file), { path: resolve("playground/shims", shim) }]),
);

/** The descriptions of settings and metrics and the remedies for errors, by file. The page shows none. */
const DESCRIPTIONS = [
  [/core.config.keys.[\w-]+\.ts$/, /(?<= \| (?:yes|no) \| ).+$/gm],
  [/core.model.metrics\.ts$/, /(?<=help: ")[^"\\]+(?=")/g],
  [/core.model.errors\.ts$/, /(?<=(?:true|false),\s+"[A-Z_]+",\s+")[^"\\]+(?=")/g],
];

/** The page has no second cluster, object store or repair. The functions that these files export throw. */
const UNREACHABLE =
  /(?:decide.(?:mirrors|mirror-cuts|restore|repair.decide-repair)|admin.(?:mirror|restore)-batches|groups.mirror-group|rejoin.rejoin(?:er)?|sweep.sweep(?:er)?|tiering.store-gate|upload.partition-uploader|read.remote-partition|backup.(?:verify|make-point|standby-cut))\.ts$/;

function refusals(source) {
  const names = source.match(/(?<=^export (?:(?:async )?function|class) )\w+/gm);
  return `function refuse() { throw new Error("the playground has no mirrors, backups or repairs"); }
    export { ${names.map((name) => `refuse as ${name}`)} };`;
}

const worker = await build({
  ...SHARED,
  entryPoints: ["playground/worker.ts"],
  write: false,
  inject: ["playground/shims/globals.ts"],
  alias: {
    "@grpc/grpc-js": "./playground/shims/grpc.ts",
    "node:buffer": "buffer",
    "node:events": "./playground/shims/events.ts",
  },
  plugins: [
    {
      name: "shims",
      setup: ({ onResolve }) =>
        onResolve({ filter: /\.ts$/ }, (each) => SHIMS.get(resolve(each.resolveDir, each.path))),
    },
    {
      name: "without-mirrors-and-backups",
      setup: ({ onLoad }) =>
        onLoad({ filter: UNREACHABLE }, ({ path }) => ({
          contents: refusals(readFileSync(path, "utf8")),
        })),
    },
    usedCalls(),
    {
      name: "without-descriptions",
      setup({ onLoad }) {
        for (const [filter, description] of DESCRIPTIONS) {
          onLoad({ filter }, ({ path }) => ({
            contents: readFileSync(path, "utf8").replace(description, "-"),
            loader: "ts",
          }));
        }
      },
    },
  ],
});

const page = await build({
  ...SHARED,
  entryPoints: ["playground/page/main.tsx", "playground/page/styles.css"],
  outdir: OUT,
  tsconfig: "console/tsconfig.json",
  define: {
    VERSION: JSON.stringify(JSON.parse(readFileSync("package.json", "utf8")).version),
    // A page that is opened from the disk may not load a worker from a file.
    WORKER_SOURCE: JSON.stringify(worker.outputFiles[0].text),
  },
});

copyFileSync("playground/index.html", join(OUT, "index.html"));
copyFileSync("console/logo.svg", join(OUT, "logo.svg"));
const sources = [worker, page].flatMap(({ metafile }) => Object.keys(metafile.inputs));
writeFileSync(join(OUT, "LICENSES.txt"), licenses(sources));

const sizes = DOWNLOADS.map((name) => gzipSync(readFileSync(join(OUT, name))).length);
const kilobytes = Math.ceil(sizes.reduce((sum, size) => sum + size) / 1000);
console.log(`Open ${pathToFileURL(join(OUT, "index.html"))} (${kilobytes} KB with gzip)`);
