/** S3's credentials, from the one source that the URL names. No other source is ever probed. */
import { readFile } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";
import {
  amazonEndpoint,
  type RoleSource,
  type S3Location,
} from "../../../core/config/remote/store-url.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { loadPackage } from "../../system/load-package.ts";
import { savedText } from "../../system/saved-text.ts";
import { CallLimit } from "../call-limit.ts";
import { routeTo } from "./route.ts";

export interface Keys {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
  readonly expiration?: Date | undefined;
}

type Provider = (options: object) => () => Promise<Keys>;

const PROVIDERS = "@aws-sdk/credential-providers";
const PROVIDER_OF: Readonly<Record<RoleSource, string>> = {
  "web-identity": "fromTokenFile",
  container: "fromHttp",
  instance: "fromInstanceMetadata",
};
/** Keys are asked for again after this time, which picks up a rotated file. */
const CHECK_MS = 60_000;
/** Keys that expire are kept until this long before they do. */
const EXPIRY_MARGIN_MS = 300_000;
const TIMEOUT_MS = 15_000;

export class Credentials {
  readonly #fetch: () => Promise<Keys>;
  #keys: Keys | undefined;
  #dueMs = 0;
  #fetching: Promise<Keys> | undefined;

  constructor({ credentials, region }: S3Location, environment: NodeJS.ProcessEnv) {
    this.#fetch =
      credentials === "static" ? () => staticKeys(environment) : roleKeys(credentials, region);
  }

  /** Rejects with INVALID_CONFIG, or for a role with REMOTE_STORAGE_UNAVAILABLE. */
  async get(): Promise<Keys> {
    if (this.#keys !== undefined && Date.now() < this.#dueMs) return this.#keys;
    this.#fetching ??= this.#refresh().finally(() => {
      this.#fetching = undefined;
    });
    return this.#fetching;
  }

  /** The store has refused the keys. */
  forget(): void {
    this.#keys = undefined;
  }

  async #refresh(): Promise<Keys> {
    try {
      this.#keys = await this.#fetch();
    } catch (thrown) {
      // Keys that are still valid bridge an outage of their source.
      if (this.#keys === undefined || !(Number(this.#keys.expiration) > Date.now())) throw thrown;
    }
    const expiresMs = this.#keys.expiration?.getTime() ?? 0;
    this.#dueMs = Math.max(Date.now() + CHECK_MS, expiresMs - EXPIRY_MARGIN_MS);
    return this.#keys;
  }
}

async function staticKeys(environment: NodeJS.ProcessEnv): Promise<Keys> {
  const { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret } = environment;
  if (id || secret) {
    if (id && secret) return keysOf(id, secret, environment.AWS_SESSION_TOKEN);
    throw wrong(`${id ? "AWS_SECRET_ACCESS_KEY" : "AWS_ACCESS_KEY_ID"} is not set`);
  }
  const path = environment.AWS_SHARED_CREDENTIALS_FILE || join(homedir(), ".aws", "credentials");
  const name = environment.AWS_PROFILE || "default";
  const bytes = await readFile(path).catch(({ code }: NodeJS.ErrnoException) => {
    throw wrong(
      `AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY are not set, and ${path} cannot be read (${code}). For a role, add credentials=web-identity, container or instance to the URL`,
    );
  });
  const profile = profileOf(savedText(bytes, { name: path, code: "INVALID_CONFIG" }), name);
  const [fileId, fileSecret] = [
    profile.get("aws_access_key_id"),
    profile.get("aws_secret_access_key"),
  ];
  if (fileId && fileSecret) return keysOf(fileId, fileSecret, profile.get("aws_session_token"));
  throw wrong(`${path} has no aws_access_key_id and aws_secret_access_key under [${name}]`);
}

/** A secret that was made from a file often ends with a line break. */
function keysOf(id: string, secret: string, token: string | undefined): Keys {
  const [accessKeyId, sessionToken] = [id.trim(), token?.trim() || undefined];
  if (!/^[!-~]+$/.test(accessKeyId + (sessionToken ?? ""))) {
    throw wrong("the access key id or the session token has a space or a character outside ASCII");
  }
  return { accessKeyId, secretAccessKey: secret.trim(), sessionToken };
}

function profileOf(text: string, name: string): ReadonlyMap<string, string> {
  const values = new Map<string, string>();
  let section: string | undefined;
  for (const line of text.split("\n")) {
    const content = line.replace(/(^|\s)[#;].*/, "").trim();
    section = /^\[(.*)\]$/.exec(content)?.[1]?.trim() ?? section;
    const [, key, value] = /^(\w+)\s*=\s*(.*)$/.exec(content) ?? [];
    if (section === name && key !== undefined) values.set(key.toLowerCase(), value as string);
  }
  return values;
}

/** AWS's providers read their own settings from `process.env`. */
function roleKeys(source: RoleSource, region: string): () => Promise<Keys> {
  const calls = new CallLimit(2);
  const late = () => new Error(`no answer within ${TIMEOUT_MS} ms`);
  return async () => {
    const provider = providerOf(source);
    // The other sources are local to the machine, and never use a proxy.
    const options = {
      clientConfig: source === "web-identity" ? await stsConfig(region) : { region },
    };
    try {
      // A provider caches its answer, so each refresh takes a new one.
      return await calls.run(async () => provider(options)(), TIMEOUT_MS, late);
    } catch (cause) {
      const message = `no credentials from the source ${source}: ${(cause as Error).message}`;
      throw new OttlaError("REMOTE_STORAGE_UNAVAILABLE", message, { cause });
    }
  };
}

function providerOf(source: RoleSource): Provider {
  try {
    return loadPackage<Record<string, Provider>>(PROVIDERS)[PROVIDER_OF[source]] as Provider;
  } catch (cause) {
    const message = `credentials=${source} needs the package ${PROVIDERS}: install it beside ottla`;
    throw new OttlaError("INVALID_CONFIG", message, { cause });
  }
}

async function stsConfig(region: string): Promise<object> {
  const endpoint = process.env.AWS_ENDPOINT_URL_STS;
  if (endpoint && !URL.canParse(endpoint)) throw wrong("AWS_ENDPOINT_URL_STS is not a URL");
  const target = new URL(endpoint || amazonEndpoint("sts", region));
  const { agent, proxy } = await routeTo(target, process.env);
  const requestHandler = { httpAgent: agent, httpsAgent: agent };
  return { region, ...(endpoint && { endpoint }), ...(proxy && { requestHandler }) };
}

function wrong(problem: string): OttlaError {
  return new OttlaError("INVALID_CONFIG", `no credentials for the object store: ${problem}`);
}
