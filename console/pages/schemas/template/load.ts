import { get } from "../../../lib/api.ts";
import type { Subject } from "../../../lib/contract.ts";
import { segmentOf } from "../names.ts";
import { loadSchema } from "../stored-schema.ts";
import { templateOf } from "./template.ts";

/** The fields of types from further references are left out. */
const MAX_REFERENCES = 50;

/** A template for the latest version of a subject. */
export async function loadTemplate(subject: string): Promise<unknown> {
  const { latest } = await get<Subject>(`/subjects/${segmentOf(subject)}`);
  const { text, references } = await loadSchema(subject, latest);
  const referenced = new Map<string, string>();
  const wanted = [...references];
  for (const reference of wanted) {
    if (referenced.has(reference.name) || referenced.size >= MAX_REFERENCES) continue;
    const schema = await loadSchema(reference.subject, reference);
    referenced.set(reference.name, schema.text);
    wanted.push(...schema.references);
  }
  return templateOf(latest.type, text, referenced, Date.now());
}
