import { get } from "../../lib/api.ts";
import { servedBy } from "../../lib/connection.ts";
import type { SubjectPage } from "../../lib/contract.ts";
import { type Resource, useResource } from "../../lib/resource.ts";

/** The subjects named after a topic, and then the first of the others. */
export function useSubjects(topic: string, { others = true } = {}): Resource<readonly string[]> {
  const isServed = servedBy.value?.apis.includes("registry") === true;
  async function load(signal: AbortSignal): Promise<string[]> {
    const searches = isServed ? [topic, ...(others ? [""] : [])] : [];
    const pages = await Promise.all(
      searches.map((search) => get<SubjectPage>("/subjects", { search, limit: 500 }, signal)),
    );
    return [...new Set(pages.flatMap(({ subjects }) => subjects.map(({ name }) => name)))];
  }
  return useResource(`${isServed} ${topic}`, load, { everyMs: Infinity });
}
