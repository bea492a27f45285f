/** No file imports itself, directly or through others. Type imports count too. */
import { dirname, join } from "node:path/posix";
import { expect, it } from "vitest";
import { filesBelow, importsOf } from "./source-files.ts";

function cyclesOf(graph: ReadonlyMap<string, readonly string[]>): string[] {
  const cycles: string[] = [];
  const visited = new Set<string>();
  const visit = (file: string, path: readonly string[]) => {
    if (path.includes(file)) cycles.push([...path.slice(path.indexOf(file)), file].join(" -> "));
    if (visited.has(file)) return;
    visited.add(file);
    for (const next of graph.get(file) ?? []) visit(next, [...path, file]);
  };
  for (const file of graph.keys()) visit(file, []);
  return cycles;
}

it("finds a planted cycle", () => {
  const graph = new Map(Object.entries({ a: ["b", "c"], b: ["c"], c: ["d"], d: ["b"] }));
  expect(cyclesOf(graph)).toEqual(["b -> c -> d -> b"]);
});

it("the source and the tools have no import cycle", () => {
  const files = ["src", "tools", "bench"].flatMap((folder) => filesBelow(folder, ".ts"));
  const targetsOf = (file: string) =>
    importsOf(file)
      .filter(({ target }) => target.startsWith("."))
      .map(({ target }) => join(dirname(file), target));
  const graph = new Map(files.map((file) => [file, targetsOf(file)]));
  expect(graph.get("src/server/broker/broker.ts")).toContain("src/server/lifecycle/lifecycle.ts");
  expect(cyclesOf(graph)).toEqual([]);
});
