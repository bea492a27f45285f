/** Serves the built console at `/console/`. Its assets have hashed names and are precompressed. */
import { readFile } from "node:fs/promises";
import { extname, join } from "node:path";
import { HttpError, shown } from "./errors.ts";
import type { Exchange } from "./exchange.ts";

const ROOT = "/console/";
const SIGN_ON = /^\/console\/sign-on(?:\/callback)?$/;
/** One plain file name, so that no path can leave the directory. */
const ASSET = /^assets\/\w[\w.-]{0,200}$/;

const TYPES: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".json": "application/json; charset=utf-8",
  ".svg": "image/svg+xml",
  ".png": "image/png",
  ".woff2": "font/woff2",
};

const ENCODINGS = [
  { name: "br", ending: ".br" },
  { name: "gzip", ending: ".gz" },
] as const;

export async function serve(exchange: Exchange): Promise<void> {
  const { context, method, path, request, response } = exchange;
  exchange.route = "GET /console/";
  if (method !== "GET" && method !== "HEAD") {
    response.setHeader("allow", "GET, HEAD");
    throw new HttpError(405, "INVALID_REQUEST", `the method is ${method}; expected GET or HEAD`);
  }
  if (!path.startsWith(ROOT)) return await exchange.send(302, { location: ROOT }, "");
  const signOn = context.login?.signOn;
  if (signOn !== undefined && SIGN_ON.test(path)) {
    return await (await import("./sign-on/sign-on.ts")).serveSignOn(exchange, signOn);
  }
  const rest = path.slice(ROOT.length);
  // Every page of the console has its own URL, and the script in index.html renders it.
  const isAsset = rest.startsWith("assets/");
  const name = isAsset ? rest : "index.html";
  const accepted = acceptedEncodings(request.headers["accept-encoding"]);
  const variants = [...ENCODINGS.filter(({ name }) => accepted.includes(name)), undefined];
  for (const variant of isAsset && !ASSET.test(name) ? [] : variants) {
    const bytes = await readIfPresent(
      join(context.consoleDirectory, name + (variant?.ending ?? "")),
    );
    if (bytes === undefined) continue;
    const headers = {
      "content-type": TYPES[extname(name)] ?? "application/octet-stream",
      "cache-control": isAsset ? "public, max-age=31536000, immutable" : "no-cache",
      vary: "accept-encoding",
      ...(variant !== undefined && { "content-encoding": variant.name }),
    };
    return await exchange.send(200, headers, bytes);
  }
  const message = isAsset
    ? `the console has no file ${shown(name)}; reload the page`
    : "this installation has no console; run npm run build";
  throw new HttpError(404, "INVALID_REQUEST", message, "path");
}

function acceptedEncodings(header: string | string[] | undefined): readonly string[] {
  const parts = String(header ?? "")
    .toLowerCase()
    .split(",");
  return parts
    .filter((part) => !/q=0(?:\.0*)?\s*$/.test(part))
    .map((part) => part.replace(/;.*/, "").trim());
}

async function readIfPresent(file: string): Promise<Buffer | undefined> {
  try {
    return await readFile(file);
  } catch (thrown) {
    const { code } = thrown as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "EISDIR") return undefined;
    throw thrown;
  }
}
