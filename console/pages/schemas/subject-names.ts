import { get } from "../../lib/api.ts";
import { servedBy } from "../../lib/connection.ts";
import type { SubjectPage } from "../../lib/contract.ts";
import { useResource } from "../../lib/resource.ts";

/** The subjects to offer for a topic: those named after it, and then the first of the others. */
export function useSubjectNames(topic: string): readonly string[] {
  const isServed = servedBy.value?.apis.includes("registry") === true;
  async function load(signal: AbortSignal): Promise<string[]> {
    const searches = isServed ? [topic, ""] : [];
    const pages = await Promise.all(
      searches.map((search) => get<SubjectPage>("/subjects", { search, limit: 500 }, signal)),
    );
    return [...new Set(pages.flatMap(({ subjects }) => subjects.map(({ name }) => name)))];
  }
  return useResource(`${isServed} ${topic}`, load, { everyMs: Infinity }).value ?? [];
}
