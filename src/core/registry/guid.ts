/** A schema's GUID, by which a record's header can name it. It is an MD5 of the content. */

import { isObject } from "../base/is-object.ts";
import { compareText } from "../base/text.ts";
import { formatGuid } from "../model/schema-frames.ts";
import { annotationsText } from "./identity.ts";
import type { Content, Hash, JsonObject } from "./types.ts";

type Part = string | Uint8Array;

const PRESENT = Uint8Array.of(1);

/** The GUID that Confluent's registry gives this content. */
export function guidOf(content: Content, hash: Hash): string {
  const { metadata, ruleSet } = content;
  return digest(content, hash, [
    ...(metadata === undefined ? [] : [PRESENT, ...metadataParts(metadata)]),
    ...(ruleSet === undefined ? [] : [PRESENT, ...ruleSetParts(ruleSet)]),
  ]);
}

/** An earlier release hashed metadata and rules as JSON, and records may carry that GUID. */
export function formerGuidOf(content: Content, hash: Hash): string {
  return digest(content, hash, [annotationsText(content)]);
}

function digest({ references, schema }: Content, hash: Hash, annotations: Part[]): string {
  const named = references.flatMap(({ name, subject, version }) => [
    name,
    subject,
    Uint8Array.of(version >>> 24, version >>> 16, version >>> 8, version),
  ]);
  return formatGuid(hash("md5", [schema, ...named, ...annotations]));
}

function metadataParts({ properties, sensitive, tags }: JsonObject): Part[] {
  return [tags, properties, sensitive].flatMap(textsOf);
}

function ruleSetParts(ruleSet: JsonObject): Part[] {
  const { domainRules, enableAt, enableOnlyAt, encodingRules, migrationRules } = ruleSet;
  const rules = [migrationRules, domainRules, encodingRules].flat().filter(isObject);
  return [...rules.flatMap(ruleParts), ...textsOf(enableOnlyAt ?? enableAt)];
}

function ruleParts(rule: JsonObject): Part[] {
  const { disabled, doc, expr, kind, mode, name, onFailure, onSuccess, params, tags, type } = rule;
  const head = [name, doc, kind ?? "TRANSFORM", mode ?? "WRITEREAD", type];
  const texts = [...head, tags, params, expr, onSuccess, onFailure].flatMap(textsOf);
  return disabled === true ? [...texts, PRESENT] : texts;
}

/** Confluent keeps lists as sorted sets, and objects as sorted maps. */
function textsOf(value: unknown): string[] {
  if (value === undefined || value === null) return [];
  if (Array.isArray(value)) return [...new Set(value.flatMap(textsOf))].sort(compareText);
  if (!isObject(value)) return [String(value)];
  return Object.keys(value)
    .sort(compareText)
    .flatMap((key) => [key, ...textsOf(value[key])]);
}
