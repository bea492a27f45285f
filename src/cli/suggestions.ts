/** Writes the commands that Ottla suggests for the user's shell and package manager. */
import { posix, win32 } from "node:path";
import { PACKAGE_ROOT } from "../adapters/system/package-root.ts";
import { pipedLine, quoteWord, type Shell } from "../core/base/shell-words.ts";

export interface Invocation {
  /** The path that Node was given. */
  readonly script: string;
  /** The folder of the package, with links resolved. */
  readonly root: string;
  readonly directory: string;
  readonly environment: NodeJS.ProcessEnv;
  readonly platform: string;
}

const THIS_PROCESS: Invocation = {
  script: process.argv[1] ?? "ottla",
  root: PACKAGE_ROOT,
  get directory(): string {
    return process.cwd();
  },
  environment: process.env,
  platform: process.platform,
};

/** npm links the command on Unix. Elsewhere a shim starts the package's file. */
const INSTALLED = /(?:^|[\\/])ottla$|[\\/]node_modules[\\/]ottla[\\/]dist[\\/]cli[\\/]ottla\.cjs$/;
/** A package that was installed for one run. Its name may mean nothing, or another package, in the registry. */
const FETCHED = /[\\/](?:_npx|dlx|dlx-\d+|bunx-[^\\/]*)[\\/]/;

export function userShell({ environment, platform }: Invocation = THIS_PROCESS): Shell {
  const { MSYSTEM: gitBash, PSModulePath: modules = "", SHELL: shell = "" } = environment;
  if (/pwsh|powershell/i.test(shell)) return "powershell";
  if (platform !== "win32" || gitBash || /sh(\.exe)?$/.test(shell)) return "posix";
  // The variable is always set, and PowerShell adds a folder of the user's to it.
  return /\\(Users|Documents)\\/i.test(modules) ? "powershell" : "cmd";
}

export function shellWord(text: string): string {
  return quoteWord(text, userShell());
}

/** How the user can run this command in another terminal. */
export function ownCommand(invocation: Invocation = THIS_PROCESS): string {
  const { directory, platform, script } = invocation;
  const near = (platform === "win32" ? win32 : posix).relative(directory, script);
  const path = quoteWord(near.startsWith("..") ? script : near, userShell(invocation));
  // Yarn's packages find their dependencies only through its loader.
  const loader = script.replace(/\.yarn[\\/]unplugged[\\/].*/, ".pnp.cjs");
  const flags = loader === script ? "" : `--require ${quoteWord(loader, userShell(invocation))} `;
  return throughManager(invocation) ?? (isOnPath(invocation) ? "ottla" : `node ${flags}${path}`);
}

/** Like `ownCommand`, but never a path, which would be too long to repeat in every line. */
export function shortCommand(invocation: Invocation = THIS_PROCESS): string {
  return throughManager(invocation) ?? "ottla";
}

/** Names the package manager in the commands of a message, such as "run ottla topic list". */
export function adaptAdvice(text: string, invocation: Invocation = THIS_PROCESS): string {
  const start = /(?<=[:;] {1,3}|["`]|\b(?:[Rr]un|[Ss]ee|with) )ottla(?= [a-z])/g;
  return text.replace(start, shortCommand(invocation));
}

/** Rewrites the examples of a help text, which begin with "$" and are written for a POSIX shell. */
export function adaptExamples(help: string, invocation: Invocation = THIS_PROCESS): string {
  const shell = userShell(invocation);
  return help.replace(/^ +\$ .*/gm, (line) => {
    const named = line.replace(/(?<=[$|] |<\(|=\S+ )ottla(?= )/g, shortCommand(invocation));
    if (shell === "posix") return named;
    return named.replace(/echo '([^']*)' \||'([^']*)'/g, (_, input?: string, word = "") =>
      input === undefined ? quoteWord(word, shell) : pipedLine(input, shell),
    );
  });
}

function throughManager(invocation: Invocation): string | undefined {
  const { environment, root, script } = invocation;
  if (!INSTALLED.test(script) || FETCHED.test(root)) return undefined;
  const [manager] = (environment["npm_config_user_agent"] ?? "").split("/");
  if (manager === "yarn" || manager === "pnpm") return `${manager} ottla`;
  if (manager === "bun") return "bunx ottla";
  return manager === "npm" || environment["npm_command"] === "exec" ? "npx ottla" : undefined;
}

function isOnPath({ environment, platform, script }: Invocation): boolean {
  const { basename, delimiter, relative } = platform === "win32" ? win32 : posix;
  // On Windows, the shim of a global package lies beside node_modules.
  const folder = script.replace(INSTALLED, "");
  // A package manager puts node_modules/.bin on the PATH only while it runs a script.
  if (folder === script || basename(folder) === ".bin") return false;
  const entries = (environment["PATH"] ?? "").split(delimiter);
  return entries.some((entry) => entry.length > 1 && relative(entry, folder) === "");
}
