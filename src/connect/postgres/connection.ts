/** Connections to PostgreSQL, and the fields of the file that describe one. */
import { addAbortListener } from "node:events";
import { resolve } from "node:path";
import { unescape as unescapeUrl } from "node:querystring";
import { Client, DatabaseError, escapeIdentifier } from "pg";
import { parse, toClientConfig } from "pg-connection-string";
import { isLoopback } from "../../client/security.ts";
import { passing, refuse, text } from "../../resources/files/fields.ts";
import { readPassword } from "../../resources/files/sources.ts";
import { stopped } from "../connector.ts";

const URL_FORM = "postgresql://USER@HOST:PORT/DATABASE";
const CONNECT_TIMEOUT_MS = 10_000;

/** The messages leave the values out, because a password may have been written there. */
export const DATABASE_FIELDS = {
  url: passing(text, (url) => {
    if (!isUrl(url)) refuse(`url is not of the form ${URL_FORM}`);
    if (/^[^/]*\/\/[^/?]*:[^/?]*@|[?&]password=/.test(url))
      refuse(
        "url has a password; give it in passwordEnv or passwordFile, or the whole URL in urlEnv",
      );
  }).optional(),
  urlEnv: variable("urlEnv").optional(),
  passwordEnv: variable("passwordEnv").optional(),
  passwordFile: text.optional(),
};

function variable(field: string): typeof text {
  return passing(text, (name) => {
    if (!/^[A-Za-z_]\w*$/.test(name))
      refuse(`${field} must be the name of an environment variable, without a $`);
  });
}

function isUrl(url: string): boolean {
  return /^postgres(?:ql)?:\/\//.test(url) && URL.canParse(url.replace("@/", "@socket/"));
}

export interface Database {
  readonly url: string;
  /** It is called for each connection, so that a file can change. */
  readonly password: () => string | undefined;
}

/** Throws INVALID_ARGUMENT. `directory` is that of the file. */
export function databaseOf(
  given: { readonly [Field in keyof typeof DATABASE_FIELDS]?: string | undefined },
  directory: string,
): Database {
  const { passwordEnv, passwordFile, urlEnv } = given;
  if ((given.url === undefined) === (urlEnv === undefined)) refuse("give one of url and urlEnv");
  if (passwordEnv && passwordFile) refuse("give only one of passwordEnv and passwordFile");
  const read = (field: string, name: string): string =>
    process.env[name] || refuse(`the environment variable that ${field} names is not set`);
  const url = given.url ?? read("urlEnv", urlEnv!).trim();
  if (!isUrl(url)) refuse(`${urlEnv} is not of the form ${URL_FORM}`);
  const password = (): string | undefined => {
    if (passwordFile) return readPassword(resolve(directory, passwordFile));
    return passwordEnv && read("passwordEnv", passwordEnv);
  };
  password();
  return { url: withPaths(url, directory), password };
}

/** A certificate's path is relative to the file. libpq's `system` stands for the usual authorities. */
function withPaths(url: string, directory: string): string {
  return url.replace(
    /(?<=[?&])(sslrootcert|sslcert|sslkey)=([^&]*)/g,
    (_, name: string, path: string) =>
      path === "system"
        ? "ssl=true"
        : `${name}=${encodeURIComponent(resolve(directory, unescapeUrl(path)))}`,
  );
}

/** With these, a value has one text, and a commit is durable, whatever the defaults of the server and the user are. */
const SESSION = `SELECT set_config(name, value, false) FROM (VALUES
  ('DateStyle', 'ISO, YMD'), ('TimeZone', 'UTC'), ('IntervalStyle', 'iso_8601'), ('lc_monetary', 'C'),
  ('extra_float_digits', '3'), ('bytea_output', 'hex'), ('standard_conforming_strings', 'on'),
  ('row_security', 'off'), ('statement_timeout', '0'), ('transaction_timeout', '0'),
  ('idle_session_timeout', '0'), ('idle_in_transaction_session_timeout', '0'), ('lock_timeout', '0'),
  ('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'local'))
) AS wanted (name, value) JOIN pg_settings USING (name)`;

export interface ConnectOptions {
  /** The connector's. */
  readonly name: string;
  /** Closes the connection, and fails its queries. */
  readonly signal: AbortSignal;
  readonly isReplication?: boolean;
  /** Sends each query at once, without waiting for the answer to the one before. */
  readonly isPipelined?: boolean;
  /** Default: none. */
  readonly queryTimeoutMs?: number;
}

/** A server on another machine must have a valid certificate, unless the URL has an `sslmode`. */
export async function connect(database: Database, options: ConnectOptions): Promise<Client> {
  const { isPipelined, isReplication, name, queryTimeoutMs, signal } = options;
  signal.throwIfAborted();
  const config = configOf(database);
  const client = new Client({
    ...config,
    application_name: `ottla connect ${name}`,
    connectionTimeoutMillis: CONNECT_TIMEOUT_MS,
    query_timeout: queryTimeoutMs,
    pipeline: isPipelined,
    keepAlive: true,
    keepAliveInitialDelayMillis: CONNECT_TIMEOUT_MS,
    ...(isReplication && { replication: "database" }),
  });
  // The next query reports it.
  client.on("error", () => undefined);
  const closing = addAbortListener(signal, () => {
    client.end().catch(() => undefined);
    client.connection.stream.destroy();
  });
  client.once("end", () => closing[Symbol.dispose]());
  try {
    await client.connect();
  } catch (thrown) {
    const { code = "", message } = thrown as NodeJS.ErrnoException;
    const said = `cannot connect to PostgreSQL at ${client.host}:${client.port}: ${message || code}`;
    if (code === "ERR_TLS_CERT_ALTNAME_INVALID")
      throw stopped(`${said}. Use a name that the certificate has`);
    if (/does not support SSL/.test(message) || /CERT|_SIGNATURE/.test(code))
      throw stopped(
        `${said}. Add sslrootcert=FILE to the URL, or sslmode=disable if the network is private`,
      );
    throw isRefusal(thrown) || message.startsWith("SASL") ? stopped(said) : new Error(said);
  }
  await client.query(SESSION);
  return client;
}

function configOf(database: Database): ReturnType<typeof toClientConfig> {
  let config: ReturnType<typeof toClientConfig>;
  try {
    config = toClientConfig(parse(database.url, { useLibpqCompat: true }));
  } catch (thrown) {
    throw stopped(`the database's URL cannot be used: ${(thrown as Error).message}`);
  }
  const host = config.host || process.env["PGHOST"] || "localhost";
  const isLocal = host.startsWith("/") || isLoopback(host);
  const password = database.password();
  return { ssl: !isLocal, ...config, ...(password && { password }) };
}

/** A wrong login, a missing database or a missing right. */
export function isRefusal(thrown: unknown): boolean {
  return thrown instanceof DatabaseError && /^(?:28|3D|42501)/.test(thrown.code ?? "");
}

export interface TableName {
  readonly schema: string;
  readonly name: string;
}

/** `TABLE` or `SCHEMA.TABLE`, with each name as the catalog has it. A name with a dot needs double quotes. */
export function parseTableName(written: string): TableName {
  const [, first, second] =
    /^("(?:[^"]|"")+"|[^".]+)(?:\.("(?:[^"]|"")+"|[^".]+))?$/.exec(written) ?? [];
  if (first === undefined)
    refuse(`the table is ${JSON.stringify(written)}; expected TABLE or SCHEMA.TABLE`);
  const plain = (part: string): string =>
    part.startsWith('"') ? part.slice(1, -1).replaceAll('""', '"') : part;
  return second === undefined
    ? { schema: "public", name: plain(first) }
    : { schema: plain(first), name: plain(second) };
}

export function quoteTable({ name, schema }: TableName): string {
  return `${escapeIdentifier(schema)}.${escapeIdentifier(name)}`;
}
