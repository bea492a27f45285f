/** The SDK pages and examples/ must type-check against the built package. */
import { spawnSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { expect, it } from "vitest";
import { ROOT, textOf } from "../tidy/source-files.ts";

/** Inside the package, so that snippets can import it by name. */
const DIRECTORY = join(ROOT, "dist-tools", `examples-${process.pid}`);
const PACKAGE = createRequire(import.meta.url).resolve("typescript/package.json");
/** Names that a snippet leaves to the reader or takes from an earlier snippet. */
const LEFT_OUT = `
declare const bootstrapServers: string;
declare const consumer: import("ottla").Consumer;
declare function bill(message: unknown): Promise<void>;
declare function alarm(...about: unknown[]): void;
declare function insertRows(messages: readonly unknown[]): Promise<void>;
declare const registry: {
  getLatestSchemaId(subject: string): Promise<number>;
  encode(id: number, value: unknown): Promise<Uint8Array>;
  
};
interface Order { item: string; quantity: number }
declare function flushState(partitions: unknown): void;
`;

function expectToCompile(project: string): void {
  const compiler = join(PACKAGE, "../bin/tsc");
  const result = spawnSync(process.execPath, [compiler, "-p", project], { encoding: "utf8" });
  expect([result.stdout, result.status]).toEqual(["", 0]);
}

it("the programs in examples/ type-check", () => {
  expectToCompile(join(ROOT, "examples"));
});

const PAGES = [
  "docs/sdk.md",
  "docs/sdk-consumer.md",
  "docs/sdk-observability.md",
  "docs/transactions.md",
];

it.each(PAGES)("the snippets in %s type-check", (page) => {
  const examples = [...textOf(page).matchAll(/^```ts\n(.*?)^```$/gms)].map(
    ([, example = ""]) => example,
  );
  expect(examples.length).toBeGreaterThanOrEqual(5);
  mkdirSync(DIRECTORY, { recursive: true });
  try {
    writeFileSync(join(DIRECTORY, "left-out.d.ts"), LEFT_OUT);
    for (const [index, example] of examples.entries()) {
      writeFileSync(join(DIRECTORY, `example-${index}.ts`), `${example}export {};\n`);
    }
    const compilerOptions = { noUnusedLocals: false };
    const config = { extends: "../../tsconfig.json", compilerOptions, include: ["."] };
    writeFileSync(join(DIRECTORY, "tsconfig.json"), JSON.stringify(config));
    expectToCompile(DIRECTORY);
  } finally {
    rmSync(DIRECTORY, { recursive: true });
  }
});
