/** A Kafka client's properties file, in Java's form or librdkafka's. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { savedText } from "../../../adapters/system/saved-text.ts";
import { count } from "../../../core/base/text.ts";
import { splitList } from "../../../core/config/definitions.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { decodeProperties, parseProperties } from "../../../main/properties.ts";

const KEY_SHAPE = /^(?:acks|retries|debug|partitioner|log_level|topics?|[a-z]+\.[a-z][\w.-]*)$/;
const LIBRDKAFKA_KEY =
  /^\s*(?:sasl\.(?:username|mechanisms|oauthbearer\.method)|ssl\.(?:ca|key)\.location)\s*=/m;
const JAVA_KEY = /^\s*(?:sasl\.jaas|ssl\.truststore)\./m;
const SECURITY_SETTING = /(?:security\.protocol|(?:sasl|ssl)\.[a-z.]+)\s*=/;
/** `${provider:key}` or `${provider:path:key}`. */
const REFERENCE = /\$\{([^:}]+):(?:([^}]*):)?([^:}]+)\}/g;
const PROVIDER_CLASS = /\.(Env|File|Directory)(?:Var)?ConfigProvider$/;

/** Remembers which keys were read, so that the others can be reported. */
export class ClientProperties {
  readonly #values: ReadonlyMap<string, string>;
  readonly #read = new Set<string>();

  constructor(values: ReadonlyMap<string, string>) {
    this.#values = values;
  }

  /** Returns the first value that is not empty. The keys are names of the same setting. */
  get(...keys: readonly string[]): string | undefined {
    const values = keys.map((key) => {
      this.#read.add(key);
      return this.#values
        .get(key)
        ?.replace(
          REFERENCE,
          (written, provider, path, name) => this.#provided(key, provider, path, name) ?? written,
        );
    });
    return values.find((value) => value?.trim())?.trim();
  }

  has(key: string): boolean {
    return this.#values.has(key);
  }

  /** Ignores case. The error quotes only a first word, because a secret may follow it. */
  choice<Choice extends string>(
    keys: readonly string[],
    choices: readonly Choice[],
  ): Choice | undefined {
    const value = this.get(...keys);
    const choice = choices.find((each) => each.toLowerCase() === value?.toLowerCase());
    if (value === undefined || choice !== undefined) return choice;
    const shown = JSON.stringify(value.replace(/[\s=:].*/s, "..."));
    throw invalid(
      keys.find((key) => this.has(key)) ?? "",
      `is ${shown}; supported: ${choices.join(", ")}`,
    );
  }

  unreadKeys(): string[] {
    return [...this.#values.keys()].filter((key) => !this.#read.has(key));
  }

  isEmpty(key: string): boolean {
    return !this.#values.get(key)?.trim();
  }

  /** Undefined if no provider has this name. `env` and `file` need no declaration. */
  #provided(
    key: string,
    provider: string,
    path: string | undefined,
    name: string,
  ): string | undefined {
    const classKey = `config.providers.${provider}.class`;
    this.#read.add("config.providers").add(classKey);
    const isDeclared = splitList(this.#values.get("config.providers") ?? "").includes(provider);
    if (!isDeclared && provider !== "env" && provider !== "file") return undefined;
    const className = this.#values.get(classKey)?.trim();
    const kind = className ? PROVIDER_CLASS.exec(className)?.[1]?.toLowerCase() : provider;
    if (kind === "directory") return readText(key, join(path ?? "", name)).trim();
    if (kind !== "env" && kind !== "file") {
      throw invalid(
        classKey,
        "must be Kafka's EnvVarConfigProvider, FileConfigProvider or DirectoryConfigProvider",
      );
    }
    const value = kind === "env" ? process.env[name] : readSecrets(key, path ?? name).get(name);
    if (value !== undefined) return value;
    throw invalid(key, `refers to ${name}, which ${path || "the environment"} does not set`);
  }
}

export function readClientProperties(path: string): ClientProperties {
  const text = decodeProperties(readBytes("--source-config", path), path);
  // librdkafka's files have no escapes.
  const isLiteral = LIBRDKAFKA_KEY.test(text) && !JAVA_KEY.test(text);
  const values = parse(isLiteral ? text.replaceAll("\\", "\\\\") : text, path);
  for (const [key, value] of values) {
    // Such a setting would be lost, and an error could quote it. JAAS has `ssl.*` options of its own.
    if (key.endsWith("jaas.config") || !SECURITY_SETTING.test(value)) continue;
    throw invalid(
      "--source-config",
      `${path} has a security setting inside the value of ${formatKeys([key])}; give it its own line, with no "\\" at the end of the line before`,
    );
  }
  return new ClientProperties(values);
}

/** An unusual key is only counted. It may be an application's own, or the rest of a wrapped secret. */
export function formatKeys(keys: readonly string[]): string {
  const usual = keys.filter((key) => KEY_SHAPE.test(key));
  const othersCount = keys.length - usual.length;
  return [...usual, ...(othersCount > 0 ? [count(othersCount, "non-Kafka key")] : [])].join(", ");
}

function readSecrets(key: string, path: string): ReadonlyMap<string, string> {
  return parse(decodeProperties(readBytes(key, path), path), path);
}

function parse(text: string, path: string): ReadonlyMap<string, string> {
  return parseProperties(text, path, undefined, {
    keyShape: /./,
    // The line is not quoted, because it may be a password or a token.
    noValue: () => 'expected key=value, or "\\" at the end of the line before',
  });
}

export function readText(key: string, path: string): string {
  return savedText(readBytes(key, path), { name: path, code: "INVALID_CONFIG", field: key });
}

function readBytes(key: string, path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (thrown) {
    throw invalid(
      key,
      `names ${path}, which cannot be read (${(thrown as NodeJS.ErrnoException).code})`,
    );
  }
}

export function invalid(field: string, problem: string): OttlaError {
  return new OttlaError("INVALID_CONFIG", `${field} ${problem}`, { field });
}
