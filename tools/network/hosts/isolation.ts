/**
 * Runs a script in network, mount and process namespaces of its own. It has no route to anything
 * else, and the kernel kills all its descendants when it ends.
 */
import { type ChildProcess, type StdioOptions, spawn } from "node:child_process";
import { refusalOf } from "../../chaos/command.ts";

const MARK = "OTTLA_NETWORK_ISOLATED";

/** Each program, an option with which it only prints, and its Debian package unless that is too old. */
export type Program = readonly [name: string, option: string, debianPackage?: string];

const PROGRAMS: readonly Program[] = [
  ["cc", "--version"],
  ["ip", "-V", "iproute2"],
  ["mount", "--version", "mount"],
  ["nsenter", "--version", "util-linux"],
  ["setpriv", "--version", "util-linux"],
  ["ss", "-V", "iproute2"],
  ["unshare", "--version", "util-linux"],
];

const UNSHARE = [
  "unshare",
  ...(process.getuid?.() === 0 ? [] : ["--map-root-user"]),
  ...["--net", "--mount", "--pid", "--mount-proc", "--kill-child"],
];

/** Throws an error that says what to install or allow, if this machine cannot run the hosts. */
export function requireMachine(others: readonly Program[] = []): void {
  if (process.platform !== "linux") throw new Error("Network namespaces need Linux.");
  const missing = [...PROGRAMS, ...others].filter(([name, option]) => refusalOf([name, option]));
  if (missing.length > 0) {
    const names = missing.map(([name]) => name).join(", ");
    const packages = [...new Set(missing.flatMap(([, , debianPackage]) => debianPackage ?? []))];
    const hint =
      packages.length > 0 ? ` On Debian, run: apt-get install ${packages.join(" ")}` : "";
    throw new Error(`Not on the PATH: ${names}.${hint}`);
  }
  const refusal = refusalOf([...UNSHARE, "ip", "tuntap", "add", "mode", "tun"]);
  if (refusal !== undefined)
    throw new Error(`Cannot create a namespace with a TUN device (${refusal}). Run as root.`);
}

/**
 * Starts Node with `args` in new namespaces. The script ends when this process does, however that
 * happens. To end it earlier, kill the child with SIGKILL.
 */
export function spawnIsolated(
  args: readonly string[],
  stdio: StdioOptions = "inherit",
): ChildProcess {
  const words = ["--pdeathsig", "KILL", ...UNSHARE, process.execPath, ...args];
  return spawn("setpriv", words, { stdio, env: { ...process.env, [MARK]: "1" } });
}

/** Whether this is the script that `spawnIsolated` started. */
export function isIsolated(): boolean {
  return process.env[MARK] === "1" && process.pid === 1;
}
