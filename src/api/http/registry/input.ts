/** Reads the registry's parameters and bodies. Unknown fields are ignored. */
import { z } from "zod";
import { toOttlaError } from "../../../core/model/errors.ts";
import { SCHEMA_TYPES } from "../../../core/model/schema-types.ts";
import { RegistryError, type RegistryProblem } from "../../../core/registry/errors.ts";
import { REGISTRY_LIMITS } from "../../../core/registry/limits.ts";
import { checkSubject } from "../../../core/registry/subjects.ts";
import {
  type ConfigChange,
  LEVELS,
  MODES,
  type Mode,
  type Submission,
  type VersionName,
} from "../../../core/registry/types.ts";
import { HttpError, invalid, shown } from "../errors.ts";
import type { Exchange } from "../exchange.ts";
import { bodyText, JSON_TYPE, parseBody, validated } from "../json-body.ts";
import { REGISTRY_TYPE } from "./errors.ts";

const MEDIA_TYPES = [
  REGISTRY_TYPE,
  "application/vnd.schemaregistry+json",
  JSON_TYPE,
  "application/octet-stream",
];

const optional = <Type extends z.ZodType>(type: Type) =>
  type.nullish().transform((value) => value ?? undefined);
const named = <const Names extends readonly [string, ...string[]]>(names: Names) =>
  z.preprocess(
    (value) => (typeof value === "string" ? value.toUpperCase() || undefined : value),
    z.enum(names).nullish(),
  );
/** Clients send 0 or -1 for "none". */
const positive = z
  .int32()
  .nullish()
  .transform((value) => (value && value > 0 ? value : undefined));
const object = z.record(z.string(), z.unknown());
const GUID = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/** Null stands for an absent field. */
const SUBMISSION = z.object({
  schema: optional(z.string()),
  schemaType: optional(named(SCHEMA_TYPES)),
  references: optional(
    z.array(z.object({ name: z.string(), subject: z.string(), version: z.int32() })),
  ),
  metadata: optional(object),
  ruleSet: optional(object),
  id: optional(z.int32()),
  version: positive,
  guid: z.unknown().optional(),
});

/** Null removes a field. */
const CONFIG = z.object({
  compatibility: named(LEVELS).optional(),
  compatibilityLevel: named(LEVELS).optional(),
  compatibilityPolicy: named(["STRICT", "LENIENT"]).optional(),
  compatibilityGroup: z.string().nullish(),
  normalize: z.boolean().nullish(),
  validateNewSchemas: z.boolean().nullish(),
  alias: z.string().nullish(),
  defaultMetadata: object.nullish(),
  overrideMetadata: object.nullish(),
  defaultRuleSet: object.nullish(),
  overrideRuleSet: object.nullish(),
  // These are stored for Confluent's tools, and have no effect.
  validateFields: z.boolean().nullish(),
  validateRules: z.boolean().nullish(),
  aliasForDeks: z.string().nullish(),
});

const MODE = z.object({ mode: z.string().toUpperCase().pipe(z.enum(MODES)) });

export async function readSubmission(
  exchange: Exchange,
  subject: string,
  isImporting: () => Promise<boolean> = async () => false,
): Promise<Submission> {
  checkSubject(subject);
  const {
    id: givenId = -1,
    references = [],
    schema,
    schemaType = "AVRO",
    ...rest
  } = await readBody(exchange, SUBMISSION, "invalidSchema");
  // Confluent's registry can hold the id 0, but clients also send 0 for "none".
  const isIdZero = givenId === 0 && rest.version !== undefined && (await isImporting());
  const id = givenId > 0 || isIdZero ? givenId : undefined;
  // An import keeps whatever fits in a record.
  const characters = id === undefined ? undefined : REGISTRY_LIMITS.recordBytes;
  checkSize("metadata", rest.metadata, characters);
  checkSize("ruleSet", rest.ruleSet, characters);
  checkSize("references", references, characters);
  // Clients send normalize=false by default, which does not override the subject's config.
  const normalize = flag(exchange, "normalize") || undefined;
  const guid = id === undefined ? undefined : guidIn(rest.guid);
  // Only Confluent's Java serializer changes how it counts messages when it asks for normalization.
  const { "confluent-client-version": client, "user-agent": agent } = exchange.request.headers;
  const skipsMapEntries = normalize && /\bjava\//i.test(`${client} ${agent}`);
  const content = {
    type: schemaType,
    schema: schema ?? "",
    hasEmptyText: schema === "",
    references,
  };
  return { ...rest, ...content, subject, id, normalize, skipsMapEntries, guid };
}

function guidIn(given: unknown): string | undefined {
  if (given === undefined || given === null || given === "") return undefined;
  if (typeof given === "string" && GUID.test(given.toLowerCase())) return given.toLowerCase();
  const message = `guid is ${shown(given)}; expected 32 hexadecimal digits in groups of 8-4-4-4-12`;
  throw new RegistryError("invalidSchema", message);
}

export async function readConfig(exchange: Exchange): Promise<ConfigChange> {
  const { compatibility, compatibilityLevel, ...rest } = await readBody(
    exchange,
    CONFIG,
    "invalidConfig",
  );
  const level =
    compatibilityLevel === undefined ? compatibility : (compatibility ?? compatibilityLevel);
  const config = { ...rest, compatibilityLevel: level };
  checkSize("the config", config);
  const given = Object.entries(config).filter(([, value]) => value !== undefined);
  if (given.length > 0) return Object.fromEntries(given);
  throw new RegistryError(
    "invalidConfig",
    `compatibility is missing; expected one of ${LEVELS.join(", ")}`,
  );
}

export async function readMode(exchange: Exchange): Promise<Mode> {
  return (await readBody(exchange, MODE, "invalidMode")).mode;
}

async function readBody<Type extends z.ZodType>(
  exchange: Exchange,
  type: Type,
  problem: RegistryProblem,
): Promise<z.output<Type>> {
  const { recordBytes } = REGISTRY_LIMITS;
  const tooLarge = () =>
    new RegistryError(
      "tooLarge",
      `the body has more than ${recordBytes} bytes, which is the limit`,
    );
  if (Number(exchange.request.headers["content-length"]) > recordBytes) throw tooLarge();
  const text = await bodyText(exchange, MEDIA_TYPES).catch((thrown: unknown) => {
    throw thrown instanceof HttpError && thrown.status === 413 ? tooLarge() : thrown;
  });
  if (Buffer.byteLength(text) > recordBytes) throw tooLarge();
  const body = await parseBody(exchange, text).catch((thrown: unknown) => {
    const isLimit = thrown instanceof HttpError && thrown.status === 413;
    throw isLimit ? new RegistryError("tooLarge", thrown.message) : thrown;
  });
  try {
    return validated(type, body);
  } catch (thrown) {
    throw new RegistryError(problem, toOttlaError(thrown).message);
  }
}

function checkSize(
  field: string,
  value: unknown,
  characters: number = REGISTRY_LIMITS.annotationCharacters,
): void {
  const { annotationDepth } = REGISTRY_LIMITS;
  if (isDeeper(value, annotationDepth) || (JSON.stringify(value) ?? "").length > characters) {
    const message = `${field} is too large; the limits are ${characters} characters and ${annotationDepth} levels`;
    throw new RegistryError("tooLarge", message);
  }
}

function isDeeper(value: unknown, levels: number): boolean {
  if (typeof value !== "object" || value === null) return false;
  return levels === 0 || Object.values(value).some((member) => isDeeper(member, levels - 1));
}

export function flag({ query }: Exchange, name: string): boolean {
  return query.get(name)?.toLowerCase() === "true";
}

export function versionName(given: string): VersionName {
  const text = given.trim();
  if (text.toLowerCase() === "latest" || text === "-1") return "latest";
  if (/^\+?\d+$/.test(text) && Number(text) >= 1 && Number(text) <= REGISTRY_LIMITS.highestId)
    return Number(text);
  const message = `the version is ${shown(text)}; expected 1 to ${REGISTRY_LIMITS.highestId}, latest or -1`;
  throw new RegistryError("invalidVersion", message);
}

/** Applies `offset` and `limit`. A negative limit means none. */
export function paged<Item>({ query }: Exchange, items: readonly Item[]): readonly Item[] {
  const [offset = 0, limit = -1] = ["offset", "limit"].map((name) => {
    const text = query.get(name);
    if (text !== null && !/^-?\d{1,10}$/.test(text))
      throw invalid(name, text, "expected an integer");
    return text === null ? undefined : Number(text);
  });
  const start = Math.max(0, offset);
  return items.slice(start, limit < 0 ? undefined : start + limit);
}
