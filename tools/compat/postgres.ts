/** A PostgreSQL server with logical decoding, on a free port and in a directory of its own. */
import { chownSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "../support/eventually.ts";
import { freePort } from "../support/free-port.ts";
import { LongRun, run } from "./programs.ts";

export interface Postgres extends AsyncDisposable {
  readonly port: number;
  /** Runs psql with these arguments, and returns its rows. */
  psql(...words: readonly string[]): Promise<string>;
}

/** The directory of the server's programs. Rejects if they are not installed. */
export async function findPostgres(): Promise<string> {
  const programs = (await run(["pg_config", "--bindir"])).stdout.trim();
  await run([join(programs, "postgres"), "--version"]);
  return programs;
}

export async function startPostgres(programs: string): Promise<Postgres> {
  const directory = mkdtempSync(join(tmpdir(), "ottla-postgres-"));
  process.once("exit", () => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }));
  // PostgreSQL does not run as root.
  const user = process.getuid?.() === 0 ? await accountOf("postgres") : undefined;
  if (user !== undefined) chownSync(directory, user.uid, user.gid);
  const options = { directory, ...(user && { user }) };
  await run([join(programs, "initdb"), "-D", ".", "-U", "postgres", "-A", "trust", "-N"], options);
  const port = await freePort();
  const settings = [
    "listen_addresses=127.0.0.1",
    "unix_socket_directories=",
    "wal_level=logical",
    "lc_messages=C",
  ];
  const flags = ["-D", ".", "-p", `${port}`, ...settings.flatMap((each) => ["-c", each])];
  const server = new LongRun([join(programs, "postgres"), ...flags], () => undefined, options);
  const url = `postgresql://postgres@127.0.0.1:${port}/postgres`;
  const psql = async (...words: readonly string[]): Promise<string> =>
    (await run([join(programs, "psql"), url, "-XqAt", "-v", "ON_ERROR_STOP=1", ...words])).stdout;
  // SIGINT does not wait for clients to disconnect.
  const stop = (): Promise<void> => server.stop("SIGINT");
  try {
    await eventually("PostgreSQL starts", () => server.stderr.includes("ready to accept"), 60_000);
  } catch (thrown) {
    await stop();
    throw new Error(`${thrown}. Its log ends:\n${server.stderr}`);
  }
  return { port, psql, [Symbol.asyncDispose]: stop };
}

async function accountOf(name: string): Promise<{ uid: number; gid: number }> {
  const id = async (flag: string): Promise<number> =>
    Number((await run(["id", flag, name])).stdout);
  return { uid: await id("-u"), gid: await id("-g") };
}
