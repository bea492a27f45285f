/** Builds the console into dist/console: index.html, and hashed assets with compressed copies. */
import { createHash } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { brotliCompress, constants, gzip } from "node:zlib";
import { rolldown } from "rolldown";

const OUT = "dist/console";
const BASE = "/console/";
/** The highest quality takes several times as long and saves a few per cent. */
const BROTLI = { params: { [constants.BROTLI_PARAM_QUALITY]: 10 } };

const files = new Map();
const tags = [
  `<link rel="icon" type="image/svg+xml" href="${addAsset("logo", "svg", read("console/logo.svg"))}" />`,
  `<link rel="stylesheet" href="${addAsset("console", "css", styleSheet())}" />`,
  ...(await addScripts()),
];
files.set("index.html", read("console/index.html").replace("<!-- assets -->", tags.join("\n    ")));
rmSync(OUT, { recursive: true, force: true });
await Promise.all([...files].map(([name, text]) => write(join(OUT, name), text)));

function read(path) {
  return readFileSync(path, "utf8");
}

/** Returns the asset's URL. */
function addAsset(name, ending, text) {
  const hash = createHash("sha256").update(text).digest("base64url").slice(0, 8);
  const path = `assets/${name}-${hash}.${ending}`;
  files.set(path, text);
  return BASE + path;
}

/** Every file in console/styles. Cascade layers make their order irrelevant. */
function styleSheet() {
  const chart = read(createRequire(import.meta.url).resolve("uplot/dist/uPlot.min.css"));
  const own = readdirSync("console/styles")
    .sort()
    .map((name) => read(`console/styles/${name}`));
  return ["@layer library, base, components;", `@layer library{${chart}}`, ...own]
    .join("\n")
    .replace(/\/\*.*?\*\//gs, "")
    .replace(/\n\s*/g, "\n");
}

/** Returns the tags that load the entry point and its imports. Pages load on demand. */
async function addScripts() {
  const bundle = await rolldown({
    input: "console/main.tsx",
    platform: "browser",
    tsconfig: false,
    transform: { target: "es2023", jsx: { runtime: "automatic", importSource: "preact" } },
  });
  const { output } = await bundle.generate({
    minify: true,
    entryFileNames: "assets/[name]-[hash].js",
    chunkFileNames: "assets/[name]-[hash].js",
    // A browser opens six connections to a host, so one shared file loads sooner than many.
    codeSplitting: { groups: [{ name: "shared", minShareCount: 3 }] },
  });
  for (const chunk of output) files.set(chunk.fileName, chunk.code);
  const entry = output.find((chunk) => chunk.isEntry);
  return [
    ...entry.imports.map((name) => `<link rel="modulepreload" href="${BASE}${name}" />`),
    `<script type="module" src="${BASE}${entry.fileName}"></script>`,
  ];
}

async function write(path, text) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  writeFileSync(`${path}.br`, await promisify(brotliCompress)(text, BROTLI));
  writeFileSync(`${path}.gz`, await promisify(gzip)(text, { level: 9 }));
}
