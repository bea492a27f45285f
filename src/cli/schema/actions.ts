/** What the subcommands of `ottla schema` do. Each takes the registry, its options and its arguments. */

import { SchemaRegistryError } from "../../client/schema/errors.ts";
import type {
  CompatibilityLevel,
  RegistryMode,
  Schema,
  SchemaReference,
  SchemaRegistry,
  SchemaVersion,
} from "../../client/schema/index.ts";
import { compareText } from "../../core/base/text.ts";
import type { SchemaType } from "../../core/model/schema-types.ts";
import { EXIT } from "../../main/exit-codes.ts";
import type { OutputOptions } from "../common.ts";
import {
  count,
  formatTable,
  note,
  printable,
  UsageError,
  writeJson,
  writeLine,
} from "../output.ts";
import { terminalText } from "../records/terminal-text.ts";
import { openRegistry } from "./connection.ts";
import { importSchemas } from "./import/import.ts";
import { readSchemaFile } from "./schema-file.ts";

type Options<Own> = OutputOptions & Readonly<Partial<Own>>;
type FileOptions = Options<{
  type: SchemaType;
  reference: readonly SchemaReference[];
  normalize: boolean;
  against: string;
}>;

/** The subject has no settings, or no mode, of its own. */
const NO_SETTING = [40408, 40409];
const PROGRESS_MS = 1_000;

export async function list(
  registry: SchemaRegistry,
  { deleted, output }: Options<{ deleted: boolean }>,
  subject: string | undefined,
): Promise<void> {
  const lookups =
    subject === undefined
      ? (await registry.subjects({ deleted }))
          .sort(compareText)
          .map((each) => latestOf(registry, each, deleted))
      : (await registry.versions(subject, { deleted })).map((version) =>
          unlessNotFound(registry.getVersion(subject, version, { deleted })),
        );
  // Another client may delete a subject after it is listed.
  const found = (await Promise.all(lookups)).filter((each) => each !== undefined);
  const rows = found.map(({ id, schemaType, subject, version }) => ({
    subject,
    version,
    id,
    schemaType,
  }));
  if (output === "json") for (const row of rows) await writeJson(row);
  else await writeLine(formatTable(["SUBJECT", "VERSION", "ID", "TYPE"], rows.map(Object.values)));
}

async function latestOf(
  registry: SchemaRegistry,
  subject: string,
  deleted: boolean | undefined,
): Promise<SchemaVersion | undefined> {
  const live = await unlessNotFound(registry.getVersion(subject));
  if (live !== undefined || deleted !== true) return live;
  const versions = await unlessNotFound(registry.versions(subject, { deleted }));
  return versions && (await registry.getVersion(subject, versions.at(-1), { deleted }));
}

export async function get(
  registry: SchemaRegistry,
  { deleted, id, output }: Options<{ deleted: boolean; id: number }>,
  subject: string | undefined,
  version: string | undefined,
): Promise<void> {
  if (id === undefined && subject === undefined) throw new UsageError("give a subject or --id");
  if (id !== undefined && version !== undefined) throw new UsageError("give a version or --id");
  const found =
    id === undefined
      ? await registry.getVersion(subject as string, versionOf(version), { deleted })
      : { id, ...(await registry.getById(id, { subject })) };
  if (output === "json") return await writeJson(found);
  const text = found.schemaType === "PROTOBUF" ? found.schema.trimEnd() : indented(found.schema);
  const shown = (line: string) => Buffer.from(terminalText(Buffer.from(line))).toString();
  await writeLine(process.stdout.isTTY ? text.split("\n").map(shown).join("\n") : text);
  for (const { name, subject, version } of found.references ?? []) {
    note(`reference: ${name}=${subject}:${version}`);
  }
}

/** Indents JSON without parsing it, so that every digit and the order of keys stay. */
function indented(json: string): string {
  let depth = 0;
  const newLine = (change: number): string => {
    depth = Math.max(0, depth + change);
    return `\n${"  ".repeat(depth)}`;
  };
  return json.replace(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    if (token === "{" || token === "[") return token + newLine(1);
    if (token === "}" || token === "]") return newLine(-1) + token;
    if (token === ",") return token + newLine(0);
    return token === ":" ? ": " : token.trim();
  });
}

export async function register(
  registry: SchemaRegistry,
  options: FileOptions,
  subject: string,
  file: string,
): Promise<void> {
  const schema = await schemaOf(file, options);
  const { normalize } = options;
  const before = await unlessNotFound(registry.versions(subject));
  const id = await registry.register(subject, schema, { normalize });
  // A subject's default metadata or rules can make the stored schema differ from the given one.
  const { version } =
    (await unlessNotFound(registry.lookUp(subject, schema, { normalize }))) ??
    (await registry.getVersion(subject));
  const created = before?.includes(version) !== true;
  const text = created
    ? `registered ${subject} version ${version} with id ${id}`
    : `${subject} already has this schema as version ${version} with id ${id}`;
  await report(options, { subject, version, id, created }, text);
}

export async function check(
  registry: SchemaRegistry,
  options: FileOptions,
  subject: string,
  file: string,
): Promise<void> {
  const version = options.against === undefined ? undefined : versionOf(options.against);
  const schema = await schemaOf(file, options);
  const { normalize } = options;
  const { isCompatible, messages } = await registry.checkCompatibility(subject, schema, {
    normalize,
    version,
  });
  const level = await registry.getCompatibility(subject);
  if (!isCompatible) process.exitCode = EXIT.REFUSED;
  const verdict = `${isCompatible ? "compatible" : "not compatible"} with ${subject} (${level})`;
  await report(
    options,
    { subject, compatible: isCompatible, compatibility: level, messages },
    verdict,
    ...messages.map((message) => `  ${message}`),
  );
  if (isCompatible && (await unlessNotFound(registry.versions(subject))) === undefined) {
    note(`warning: ${subject} has no versions, so every valid schema is compatible`);
  }
}

export async function remove(
  registry: SchemaRegistry,
  options: Options<{ permanent: boolean }>,
  subject: string,
  given: string | undefined,
): Promise<void> {
  const permanent = options.permanent === true;
  let version = given === undefined ? undefined : versionOf(given);
  // After the soft deletion, "latest" would mean the version before.
  if (version === "latest") version = (await registry.getVersion(subject)).version;
  const send = async (permanent: boolean): Promise<readonly number[]> =>
    version === undefined
      ? await registry.deleteSubject(subject, { permanent })
      : [await registry.deleteVersion(subject, version, { permanent })];
  // The API deletes permanently only what is soft-deleted.
  if (permanent) await unlessNotFound(send(false));
  const versions = await send(permanent);
  const what = `${subject} ${versions.length === 1 ? "version" : "versions"} ${versions.join(", ")}`;
  const text = `${permanent ? "permanently deleted" : "soft-deleted"} ${what}`;
  await report(options, { subject, versions, permanent }, text);
}

export async function compatibility(
  registry: SchemaRegistry,
  options: Options<{ set: CompatibilityLevel; reset: boolean }>,
  subject: string | undefined,
): Promise<void> {
  if (options.set !== undefined) await registry.setCompatibility(options.set, subject);
  if (options.reset === true) await unlessNotFound(registry.setCompatibility(null, subject));
  const level = await registry.getCompatibility(subject);
  await report(options, { subject: subject ?? null, compatibility: level }, level);
}

export async function mode(
  registry: SchemaRegistry,
  options: Options<{ set: RegistryMode; reset: boolean; force: boolean }>,
  subject: string | undefined,
): Promise<void> {
  if (options.set !== undefined) await registry.setMode(options.set, subject, options);
  if (options.reset === true) await unlessNotFound(registry.setMode(null, subject));
  const current = await registry.getMode(subject);
  await report(options, { subject: subject ?? null, mode: current }, current);
}

export async function importFrom(
  registry: SchemaRegistry,
  options: OutputOptions & { readonly timeoutMs: number },
  url: readonly string[],
): Promise<void> {
  const source = await openRegistry(url, options.timeoutMs);
  let shownMs = performance.now();
  const result = await importSchemas(source, registry, {
    failure: (message) => note(`error: ${message}`),
    warning: (message) => note(`warning: ${message}`),
    progress: (phase, done, total) => {
      if (done < total && performance.now() - shownMs < PROGRESS_MS) return;
      shownMs = performance.now();
      note(`${phase}: ${done} of ${total}`);
    },
  }).catch((thrown: unknown) => {
    note("the import is not complete; run it again to resume");
    throw thrown;
  });
  const { differences, failed, imported, mode, present, subjects } = result;
  if (failed > 0 || differences.some((each) => !each.onlyInTarget)) process.exitCode = EXIT.REFUSED;
  await report(
    options,
    result,
    `imported ${count(imported, "version")} of ${count(subjects, "subject")}; ${present} already present, ${failed} failed`,
    `compared source and target: ${count(differences.length, "difference")}`,
    ...differences.map(({ message, name }) => `  ${name}: ${message}`),
  );
  if (mode !== undefined && mode !== "READWRITE") {
    note(
      `warning: the registry's mode is ${mode}; to let clients register, run: ottla schema mode --set READWRITE`,
    );
  }
}

export async function adopt(registry: SchemaRegistry, options: OutputOptions): Promise<void> {
  const { subjects, versions } = await registry.request<{ subjects: number; versions: number }>(
    "POST",
    "/registry/adopt",
  );
  const text = `adopted ${count(versions, "version")} of ${count(subjects, "subject")}`;
  await report(options, { subjects, versions }, text);
}

async function unlessNotFound<Result>(work: Promise<Result>): Promise<Result | undefined> {
  try {
    return await work;
  } catch (thrown) {
    if (!(thrown instanceof SchemaRegistryError)) throw thrown;
    if (thrown.code === "SCHEMA_NOT_FOUND" || NO_SETTING.includes(thrown.registryCode ?? 0)) {
      return undefined;
    }
    throw thrown;
  }
}

async function schemaOf(file: string, { reference, type }: FileOptions): Promise<Schema> {
  return { ...(await readSchemaFile(file, type)), references: reference };
}

function versionOf(text = "latest"): number | "latest" {
  if (text === "latest") return text;
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  throw new UsageError(`the version is "${text}"; expected a number from 1, or latest`);
}

function report({ output }: OutputOptions, json: object, ...lines: string[]): Promise<void> {
  return output === "json" ? writeJson(json) : writeLine(lines.map(printable).join("\n"));
}
