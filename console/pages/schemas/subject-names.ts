import { get } from "../../lib/api.ts";
import { servedBy } from "../../lib/connection.ts";
import type { SubjectPage } from "../../lib/contract.ts";
import { useResource } from "../../lib/resource.ts";

/** The subjects named after a topic, and then the first of the others. Undefined until loaded. */
export function useSubjectNames(
  topic: string,
  { others = true } = {},
): readonly string[] | undefined {
  const isServed = servedBy.value?.apis.includes("registry") === true;
  async function load(signal: AbortSignal): Promise<string[]> {
    const searches = isServed ? [topic, ...(others ? [""] : [])] : [];
    const pages = await Promise.all(
      searches.map((search) => get<SubjectPage>("/subjects", { search, limit: 500 }, signal)),
    );
    return [...new Set(pages.flatMap(({ subjects }) => subjects.map(({ name }) => name)))];
  }
  return useResource(`${isServed} ${topic}`, load, { everyMs: Infinity }).value;
}
