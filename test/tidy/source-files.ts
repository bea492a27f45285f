/** The repository as the tidy tests see it: files, their modules, their imports. */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { dirname, join, relative, resolve, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { parseSync } from "oxc-parser";

export const ROOT: string = resolve(dirname(fileURLToPath(import.meta.url)), "../..");

/** With "/" on every system. */
export function fromRoot(path: string): string {
  return relative(ROOT, path).replaceAll(sep, "/");
}

/** Paths relative to the root, sorted, of all files below `folder` with that ending. */
export function filesBelow(folder: string, ending: string): string[] {
  const out: string[] = [];
  const walk = (path: string): void => {
    for (const name of readdirSync(path)) {
      const child = join(path, name);
      if (statSync(child).isDirectory()) {
        if (name !== "gen" && name !== "node_modules") walk(child);
      } else if (name.endsWith(ending)) out.push(fromRoot(child));
    }
  };
  walk(join(ROOT, folder));
  return out.sort((left, right) => (left < right ? -1 : 1));
}

export function textOf(path: string): string {
  return readFileSync(join(ROOT, path), "utf8");
}

/** The folders whose subfolders are modules, and the subfolders that are modules of their own. */
const MODULE =
  /^src\/((?:core|server|api\/services|api)\/[^/]+|adapters\/(?:grpc|http2|system)|client\/schema|[^/]+)/;

/** The module of a source file or folder, as a path below `src`. */
export function moduleOf(path: string): string {
  return MODULE.exec(path)?.[1] ?? path;
}

export interface Import {
  readonly target: string;
  /** The module, or undefined for something outside `src`. */
  readonly module: string | undefined;
}

/** Every static import, re-export and dynamic import of a file; a type import counts too. */
export function importsOf(path: string): Import[] {
  const source = textOf(path);
  // Reading `program` builds the whole syntax tree, which costs several times the parsing.
  const parsed = parseSync(path, source);
  const { errors, module } = parsed;
  if (errors.length > 0) throw new Error(`${path} does not parse: ${errors[0]?.message}`);
  const targets = [
    ...module.staticImports.map((each) => each.moduleRequest.value),
    ...module.staticExports.flatMap((each) =>
      each.entries.flatMap((entry) => (entry.moduleRequest ? [entry.moduleRequest.value] : [])),
    ),
    ...module.dynamicImports.map((each) => {
      const text = source.slice(each.moduleRequest.start, each.moduleRequest.end);
      return text.replace(/^["'`]|["'`]$/g, "");
    }),
  ];
  if (!module.hasModuleSyntax && parsed.program.body.length === 0)
    throw new Error(`${path} is empty`);
  return targets.map((target) => {
    if (!target.startsWith(".")) return { target, module: undefined };
    const resolved = fromRoot(resolve(ROOT, dirname(path), target));
    return { target, module: resolved.startsWith("src/") ? moduleOf(resolved) : resolved };
  });
}
