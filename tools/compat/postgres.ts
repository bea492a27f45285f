/** A PostgreSQL server with logical decoding, on a free port and in a directory of its own. */
import { chownSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "../support/eventually.ts";
import { freePort } from "../support/free-port.ts";
import { LongRun, run } from "./programs.ts";

export interface Postgres extends AsyncDisposable {
  readonly port: number;
  /** Of the database `postgres`, as its superuser. */
  readonly url: string;
  readonly directory: string;
  /** The directory of `psql`, `pgbench` and the server. */
  readonly programs: string;
  /** Runs psql with these arguments, and returns its rows. */
  psql(...words: readonly string[]): Promise<string>;
  /** SIGINT is a clean shutdown that does not wait for clients. After SIGKILL, a start recovers from the WAL. */
  stop(signal?: "SIGINT" | "SIGKILL"): Promise<void>;
  start(): Promise<void>;
}

/** The directory of the server's programs: `POSTGRES_BIN`, or else what `pg_config` says. Rejects if they are not installed. */
export async function findPostgres(): Promise<string> {
  const programs =
    process.env["POSTGRES_BIN"] ?? (await run(["pg_config", "--bindir"])).stdout.trim();
  await run([join(programs, "postgres"), "--version"]);
  return programs;
}

/** `settings` are of the form `name=value`, and override the defaults. */
export async function startPostgres(
  programs: string,
  settings: readonly string[] = [],
): Promise<Postgres> {
  const directory = mkdtempSync(join(tmpdir(), "ottla-postgres-"));
  const remove = () => rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  process.once("exit", remove);
  // PostgreSQL does not run as root.
  const user = process.getuid?.() === 0 ? await accountOf("nobody") : undefined;
  if (user !== undefined) chownSync(directory, user.uid, user.gid);
  const options = { directory, ...(user && { user }) };
  const locale = ["-E", "UTF8", "--locale=C"];
  await run(
    [join(programs, "initdb"), "-D", ".", "-U", "postgres", "-A", "trust", "-N", ...locale],
    options,
  );
  const port = await freePort();
  const all = [
    "listen_addresses=127.0.0.1",
    "unix_socket_directories=",
    "wal_level=logical",
    ...settings,
  ];
  const flags = ["-D", ".", "-p", `${port}`, ...all.flatMap((each) => ["-c", each])];
  const url = `postgresql://postgres@127.0.0.1:${port}/postgres`;
  const psql = async (...words: readonly string[]): Promise<string> =>
    (await run([join(programs, "psql"), url, "-XqAt", "-v", "ON_ERROR_STOP=1", ...words])).stdout;
  let server: LongRun | undefined;
  const stop = async (signal: NodeJS.Signals = "SIGINT"): Promise<void> =>
    await server?.stop(signal);
  const start = async (): Promise<void> => {
    server = new LongRun([join(programs, "postgres"), ...flags], () => undefined, options);
    const isUp = () =>
      psql("-c", "SELECT").then(
        () => true,
        () => false,
      );
    try {
      await eventually("PostgreSQL starts", isUp, 60_000);
    } catch (thrown) {
      await stop();
      throw new Error(`${thrown}. Its log ends:\n${server.stderr}`);
    }
  };
  await start();
  const dispose = async (): Promise<void> => {
    await stop();
    remove();
    process.off("exit", remove);
  };
  return { port, url, directory, programs, psql, stop, start, [Symbol.asyncDispose]: dispose };
}

async function accountOf(name: string): Promise<{ uid: number; gid: number }> {
  const id = async (flag: string): Promise<number> =>
    Number((await run(["id", flag, name])).stdout);
  return { uid: await id("-u"), gid: await id("-g") };
}
