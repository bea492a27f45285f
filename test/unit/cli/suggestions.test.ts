import { execSync } from "node:child_process";
import { expect, it } from "vitest";
import { adaptAdvice, adaptExamples, ownCommand, userShell } from "../../../src/cli/suggestions.ts";
import { quoteWord } from "../../../src/core/base/shell-words.ts";

const LINK = "/app/node_modules/.bin/ottla";
const FILE = "/node_modules/ottla/dist/cli/ottla.cjs";
const WINDOWS_FILE = FILE.replaceAll("/", "\\");
const POWERSHELL = { PSModulePath: "C:\\Users\\a\\Dokumente\\PowerShell\\Modules;C:\\Windows" };

const by = (manager: string) => ({ npm_config_user_agent: `${manager}/4.0.0 npm/? node/v22.0.0` });

function started(script: string, environment: NodeJS.ProcessEnv) {
  const [platform, directory] = script.startsWith("/") ? ["linux", "/app"] : ["win32", "C:\\app"];
  return { script, root: script, environment, platform, directory };
}

it.each([
  [LINK, { npm_command: "exec" }, "npx ottla"],
  [LINK, by("bun"), "bunx ottla"],
  [LINK, { PATH: "/app/node_modules/.bin" }, "node node_modules/.bin/ottla"],
  [`/app${FILE}`, { ...by("pnpm"), npm_command: "exec" }, "pnpm ottla"],
  [`/cache/pnpm/dlx/1${FILE}`, by("pnpm"), `node /cache/pnpm/dlx/1${FILE}`],
  [`/cache/_npx/1${FILE}`, by("npm"), `node /cache/_npx/1${FILE}`],
  [
    `/dlx-7/.yarn/unplugged/a${FILE}`,
    by("yarn"),
    `node --require /dlx-7/.pnp.cjs /dlx-7/.yarn/unplugged/a${FILE}`,
  ],
  [`/cache/ottla.zip${FILE}`, by("yarn"), "yarn ottla"],
  ["/usr/bin/ottla", { PATH: "/usr/bin" }, "ottla"],
  ["/app/dist/cli/ottla.cjs", by("npm"), "node dist/cli/ottla.cjs"],
  ["/my tools/ottla", {}, "node '/my tools/ottla'"],
  [`C:\\app${WINDOWS_FILE}`, by("npm"), "npx ottla"],
  [`C:\\npm${WINDOWS_FILE}`, { PATH: "C:\\Windows;c:\\NPM\\" }, "ottla"],
  ["C:\\app\\dist\\main.js", {}, "node dist\\main.js"],
  ["C:\\app\\dist\\main.js", { MSYSTEM: "MINGW64" }, "node 'dist\\main.js'"],
  ["D:\\José's tools\\main.js", {}, `node "D:\\José's tools\\main.js"`],
  ["D:\\$it's\\main.js", POWERSHELL, "node 'D:\\$it''s\\main.js'"],
  ["D:\\a%b\\main.js", {}, 'node "D:\\a"^%"b\\main.js"'],
])("hints for %s with %j begin with %s", (script, environment, expected) => {
  expect(ownCommand(started(script, environment))).toBe(expected);
});

it("hints begin with npx in a clone, which npx links into its cache", () => {
  expect(ownCommand({ ...started(`/_npx/1${FILE}`, by("npm")), root: "/app" })).toBe("npx ottla");
});

it("this system's shell passes quoted words on unchanged", () => {
  const shell = userShell({ ...started(LINK, {}), platform: process.platform });
  const words = ["a b", "it's", "a,b", "#1", "$HOME", "a&b", '{"a":"b c"}', "C:\\a b\\", "*", ""];
  const line = ["-p", "JSON.stringify(process.argv.slice(1))", ...words]
    .map((word) => quoteWord(word, shell))
    .join(" ");
  expect(JSON.parse(execSync(`node ${line}`, { encoding: "utf8" }))).toEqual(words);
});

it("examples and advice name the package manager, and suit the shell", () => {
  const invocation = started(`C:\\app${WINDOWS_FILE}`, by("yarn"));
  expect(adaptExamples("'ottla'\n  $ echo 'a b' | ottla produce --key 'c d'", invocation)).toBe(
    `'ottla'\n  $ echo a b| yarn ottla produce --key "c d"`,
  );
  expect(adaptExamples("  $ A=1 ottla broker <(ottla a)", invocation)).toBe(
    "  $ A=1 yarn ottla broker <(yarn ottla a)",
  );
  expect(adaptAdvice("a; ottla acl shows it", invocation)).toBe("a; yarn ottla acl shows it");
  expect(adaptAdvice("topic ottla is missing; run ottla topic list", invocation)).toBe(
    "topic ottla is missing; run yarn ottla topic list",
  );
});
