/** The text and references of one version. */
import { callRegistry } from "../../lib/api.ts";
import type { SubjectVersion } from "../../lib/contract.ts";
import { indentedJson, isJson } from "../../lib/json-text.ts";
import { segmentOf } from "./names.ts";

export interface Reference {
  readonly name: string;
  readonly subject: string;
  readonly version: number;
}

export interface StoredSchema {
  /** Indented, because the registry stores JSON on one line. */
  readonly text: string;
  readonly references: readonly Reference[];
}

export async function loadSchema(
  subject: string,
  { version }: Pick<SubjectVersion, "version">,
): Promise<StoredSchema> {
  const { schema, references = [] } = await callRegistry<{
    schema: string;
    references?: Reference[];
  }>("GET", `/subjects/${segmentOf(subject)}/versions/${version}?deleted=true`);
  const tokens = isJson(schema) ? indentedJson(schema) : [{ text: schema.trimEnd() }];
  return { text: tokens.map(({ text }) => text).join(""), references };
}

export const referenceLine = ({ name, subject, version }: Reference): string =>
  `${name}=${subject}:${version}`;

/** Reads one `name=subject:version` per line. */
export function parseReferences(text: string): Reference[] {
  const lines = text.split("\n").map((line) => line.trim());
  return lines.filter(Boolean).map((line) => {
    const [, name = "", subject = "", version] = /^([^=]+)=(.+):(\d+)$/.exec(line) ?? [];
    if (version !== undefined) return { name, subject, version: Number(version) };
    throw new Error(`The reference "${line}" is not of the form name=subject:version.`);
  });
}
