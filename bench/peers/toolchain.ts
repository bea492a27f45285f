/** Finds or builds the load generators and the peers. Paths are relative to the repository root. */
import { execFileSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync } from "node:fs";
import { homedir } from "node:os";
import { join, resolve } from "node:path";

const KLOAD_SOURCE = "bench/peers/generators/kload.c";
const LAUNCHERS = { kafka: "KAFKA_PEER", nats: "NATS_PEER" } as const;

/** A program that the benchmark needs is missing. The message says what to install. */
export class MissingProgram extends Error {}

/** Holds the peers' programs, data, logs and pids. */
export function peersHome(): string {
  const cache = process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache");
  return process.env["PEERS_HOME"] ?? join(cache, "peers");
}

/** The path of kload, which is compiled once for each version of its source. */
export function kloadProgram(): string {
  const given = overrideOf("KLOAD");
  if (given !== undefined) return given;
  const hash = createHash("sha256").update(readFileSync(KLOAD_SOURCE)).digest("hex").slice(0, 12);
  const program = join(peersHome(), "bin", `kload-${hash}`);
  if (existsSync(program)) return program;
  mkdirSync(join(peersHome(), "bin"), { recursive: true });
  const compiler = process.env["CC"] ?? "cc";
  const output = `${program}.${process.pid}`;
  const flags = ["-std=c23", "-O2", "-o", output, KLOAD_SOURCE, "-lrdkafka", "-lpthread"];
  const { error, status, stderr } = spawnSync(compiler, flags, { encoding: "utf8" });
  if (error !== undefined) {
    throw new MissingProgram(
      `kload needs a C compiler for C23, such as GCC 16, and ${compiler} was not found`,
    );
  }
  if (status !== 0) {
    throw new MissingProgram(
      `cannot compile kload, which needs librdkafka and its headers (Debian: librdkafka-dev):\n${stderr.trim()}`,
    );
  }
  renameSync(output, program);
  return program;
}

/** The path of a peer's launcher, after it has downloaded or built the peer. */
export function launcherOf(peer: keyof typeof LAUNCHERS): string {
  const given = overrideOf(LAUNCHERS[peer]);
  if (given !== undefined) return given;
  const script = resolve("bench/peers/launchers", peer);
  try {
    execFileSync(script, ["install"], { stdio: ["ignore", "ignore", "pipe"] });
  } catch (thrown) {
    throw new MissingProgram(String((thrown as { stderr?: Buffer }).stderr ?? thrown).trim());
  }
  return script;
}

function overrideOf(variable: string): string | undefined {
  const path = process.env[variable];
  if (path === undefined || path === "") return undefined;
  if (!existsSync(path)) throw new MissingProgram(`${variable} is ${path}, which does not exist`);
  return resolve(path);
}
