/** The design pages cite source files by their path from the root, so that a move fails a test. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { filesBelow, moduleOf, ROOT, textOf } from "./source-files.ts";

const PAGES = ["ARCHITECTURE.md", ...filesBelow("docs/internals", ".md")];

/** The code spans that start with a folder of the repository or name a TypeScript file. */
function citedPaths(text: string): string[] {
  return [...text.matchAll(/`([^`\s]+)`/g)]
    .map(([, span = ""]) => span)
    .filter((span) => /^(?:bench|deploy|docs|examples|proto|src|test|tools)\/|\.c?ts$/.test(span));
}

function missingPaths(text: string): string[] {
  return citedPaths(text).filter((path) => !existsSync(join(ROOT, path)));
}

it("reports a missing file, and a path that does not start at the root", () => {
  const text =
    "`src/core/raft`, `src/core/raft/gone.ts`, `core/raft/raft.ts`, `ottla/testing` and `acks=all`";
  expect(missingPaths(text)).toEqual(["src/core/raft/gone.ts", "core/raft/raft.ts"]);
});

it.each(PAGES)("every path cited in %s exists", (page) => {
  expect(citedPaths(textOf(page)).length).toBeGreaterThan(0);
  expect(missingPaths(textOf(page))).toEqual([]);
});

it("ARCHITECTURE.md names every module and links to every page of docs/internals", () => {
  const text = textOf("ARCHITECTURE.md");
  const modules = new Set(filesBelow("src", ".ts").map((file) => `src/${moduleOf(file)}`));
  expect([...modules].filter((module) => !citedPaths(text).includes(module))).toEqual([]);
  expect(PAGES.slice(1).filter((page) => !text.includes(`](${page})`))).toEqual([]);
});
