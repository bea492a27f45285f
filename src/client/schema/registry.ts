/** A client of Confluent's Schema Registry API. */

import { OttlaError } from "../../core/model/errors.ts";
import { SCHEMA_TYPES } from "../../core/model/schema-types.ts";
import { checkObject, checkString, invalidArgument } from "../arguments.ts";
import { SchemaRegistryError } from "./errors.ts";
import { HttpClient, type Method } from "./http-client.ts";
import { checkedInteger, registrySettings, type SchemaRegistryOptions } from "./options.ts";
import type {
  CompatibilityLevel,
  CompatibilityResult,
  RegisterOptions,
  RegistryMode,
  Schema,
  SchemaVersion,
} from "./types.ts";

type Version = number | "latest";

interface Deleted {
  /** Also find what is soft-deleted. */
  readonly deleted?: boolean | undefined;
}

interface Permanent {
  /** Delete for good what is already soft-deleted. */
  readonly permanent?: boolean | undefined;
}

const SUBJECT_NOT_FOUND = 40401;

/**
 * Every method sends a request; only serializers and deserializers cache. Methods reject with
 * SCHEMA_NOT_FOUND, INVALID_SCHEMA, INCOMPATIBLE_SCHEMA, SCHEMA_REGISTRY_REFUSED or
 * SCHEMA_REGISTRY_UNAVAILABLE. Idle connections do not keep the process alive.
 */
export class SchemaRegistry {
  readonly cacheCapacity: number;
  readonly onOutage: SchemaRegistryOptions["onOutage"];
  readonly #http: HttpClient;

  constructor(options: SchemaRegistryOptions) {
    const settings = registrySettings(options);
    this.cacheCapacity = settings.cacheCapacity;
    this.onOutage = options.onOutage;
    this.#http = new HttpClient(settings);
  }

  async subjects(
    options: Deleted & { readonly prefix?: string | undefined } = {},
  ): Promise<string[]> {
    const path = `/subjects${query({ deleted: options.deleted, subjectPrefix: options.prefix })}`;
    return checkedList(await this.request("GET", path));
  }

  async versions(subject: string, { deleted }: Deleted = {}): Promise<number[]> {
    const path = `${subjectPath(subject)}/versions${query({ deleted })}`;
    return checkedList(await this.request("GET", path));
  }

  async getVersion(
    subject: string,
    version: Version = "latest",
    { deleted }: Deleted = {},
  ): Promise<SchemaVersion> {
    const path = `${versionPath(subject, version)}${query({ deleted })}`;
    return checkedSchema(await this.request("GET", path));
  }

  /** Each context has its own ids. `subject` selects the context, and need not name it. */
  async getById(
    id: number,
    { subject }: { readonly subject?: string | undefined } = {},
  ): Promise<Schema> {
    const path = `/schemas/ids/${checkedInteger("id", id, 0)}${query({ subject })}`;
    return checkedSchema(await this.request("GET", path));
  }

  async getByGuid(guid: string): Promise<Schema> {
    return checkedSchema(await this.request("GET", `/schemas/guids/${segment("guid", guid)}`));
  }

  /** Returns the schema's id. Registering a schema again adds no version. */
  async register(subject: string, schema: Schema, options: RegisterOptions = {}): Promise<number> {
    const { guid, id, normalize, version } = options;
    const path = `${subjectPath(subject)}/versions${query({ normalize })}`;
    const result = await this.request<{ id?: unknown } | null>("POST", path, {
      ...bodyOf(schema),
      id,
      version,
      guid,
    });
    if (typeof result?.id !== "number") throw unexpected("an id");
    return result.id;
  }

  /** Finds the version of a subject that has this schema. */
  async lookUp(
    subject: string,
    schema: Schema,
    { deleted, normalize }: Pick<RegisterOptions, "normalize"> & Deleted = {},
  ): Promise<SchemaVersion> {
    const path = `${subjectPath(subject)}${query({ normalize, deleted })}`;
    return checkedSchema(await this.request("POST", path, bodyOf(schema)));
  }

  /** Tests the schema as `register` would, or against one version. It registers nothing. */
  async checkCompatibility(
    subject: string,
    schema: Schema,
    options: Pick<RegisterOptions, "normalize"> & { readonly version?: Version | undefined } = {},
  ): Promise<CompatibilityResult> {
    const { normalize, version } = options;
    const target =
      version === undefined ? `${subjectPath(subject)}/versions` : versionPath(subject, version);
    const path = `/compatibility${target}${query({ normalize, verbose: true })}`;
    try {
      const result = await this.request<{ is_compatible: boolean; messages?: string[] }>(
        "POST",
        path,
        bodyOf(schema),
      );
      return { isCompatible: result.is_compatible === true, messages: result.messages ?? [] };
    } catch (thrown) {
      const isNew =
        thrown instanceof SchemaRegistryError && thrown.registryCode === SUBJECT_NOT_FOUND;
      if (isNew && version === undefined) return { isCompatible: true, messages: [] };
      throw thrown;
    }
  }

  /** Returns the deleted versions. */
  async deleteSubject(subject: string, { permanent }: Permanent = {}): Promise<number[]> {
    return checkedList(await this.request("DELETE", subjectPath(subject) + query({ permanent })));
  }

  /** Returns the deleted version. */
  async deleteVersion(
    subject: string,
    version: Version,
    { permanent }: Permanent = {},
  ): Promise<number> {
    return await this.request("DELETE", versionPath(subject, version) + query({ permanent }));
  }

  /** The level that applies to a subject, or without a subject the registry's default. */
  async getCompatibility(subject?: string): Promise<CompatibilityLevel> {
    const path = `${settingPath("config", subject)}?defaultToGlobal=true`;
    const config = await this.request<{ compatibilityLevel?: CompatibilityLevel }>("GET", path);
    // A subject can have other settings without a level of its own.
    if (config.compatibilityLevel !== undefined) return config.compatibilityLevel;
    if (subject === undefined) throw unexpected("a compatibility level");
    return await this.getCompatibility();
  }

  /** Null removes the subject's settings, so that the default applies. */
  async setCompatibility(level: CompatibilityLevel | null, subject?: string): Promise<void> {
    const path = settingPath("config", subject);
    if (level === null) await this.request("DELETE", path);
    else await this.request("PUT", path, { compatibility: level });
  }

  async getMode(subject?: string): Promise<RegistryMode> {
    const path = `${settingPath("mode", subject)}?defaultToGlobal=true`;
    return (await this.request<{ mode: RegistryMode }>("GET", path)).mode;
  }

  /** Null removes the subject's mode. `force` allows IMPORT although schemas exist. */
  async setMode(
    mode: RegistryMode | null,
    subject?: string,
    { force }: { readonly force?: boolean | undefined } = {},
  ): Promise<void> {
    const path = settingPath("mode", subject);
    if (mode === null) await this.request("DELETE", path);
    else await this.request("PUT", path + query({ force }), { mode });
  }

  /** Calls any route of the API, with failover and retries. `path` must be percent-encoded. */
  async request<Result = unknown>(method: Method, path: string, body?: object): Promise<Result> {
    if (typeof path !== "string" || !/^\/[!-~]*$/.test(path)) {
      throw invalidArgument("path", path, "a percent-encoded path that starts with /");
    }
    return (await this.#http.request(method, path, body)) as Result;
  }
}

function segment(field: string, text: string): string {
  if (typeof text === "string" && text !== "" && !/\p{Cs}/u.test(text))
    return encodeURIComponent(text);
  throw invalidArgument(field, text, "text that is not empty");
}

export function subjectPath(subject: string): string {
  return `/subjects/${segment("subject", subject)}`;
}

function versionPath(subject: string, version: Version): string {
  const name = version === "latest" ? version : checkedInteger("version", version, -1);
  return `${subjectPath(subject)}/versions/${name}`;
}

function settingPath(setting: "config" | "mode", subject: string | undefined): string {
  return subject === undefined ? `/${setting}` : `/${setting}/${segment("subject", subject)}`;
}

function query(values: Readonly<Record<string, string | boolean | undefined>>): string {
  const given = Object.entries(values).filter(([, value]) => value);
  const pairs = given.map(([name, value]) => `${name}=${segment(name, String(value))}`);
  return pairs.length === 0 ? "" : `?${pairs.join("&")}`;
}

function bodyOf(given: Schema): Schema {
  checkObject("schema", given, "an object with schemaType and schema");
  const { metadata, references, ruleSet, schema, schemaType } = given;
  if (!SCHEMA_TYPES.includes(schemaType)) {
    throw invalidArgument("schemaType", schemaType, `one of ${SCHEMA_TYPES.join(", ")}`);
  }
  checkString("schema.schema", schema);
  return { schemaType, schema, references, metadata, ruleSet };
}

function checkedList<Item>(json: unknown): Item[] {
  if (!Array.isArray(json)) throw unexpected("a list");
  return json;
}

function checkedSchema<Result extends Schema>(json: unknown): Result {
  const result = json as (Result & Partial<SchemaVersion>) | null;
  // Confluent's registry omits empty text.
  const schema = result?.schema ?? (Number.isInteger(result?.id) && result?.subject ? "" : null);
  if (!result || typeof schema !== "string") throw unexpected("a schema");
  return {
    ...result,
    schema,
    schemaType: result.schemaType ?? "AVRO",
    references: result.references ?? [],
  };
}

function unexpected(what: string): OttlaError {
  return new OttlaError("SCHEMA_REGISTRY_REFUSED", `the registry's response is not ${what}`);
}
