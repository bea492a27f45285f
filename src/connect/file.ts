/** Reads the file of `ottla connect`. */
import { dirname } from "node:path";
import { OttlaError } from "../core/model/errors.ts";
import { refuseIfAny } from "../resources/core/mistakes.ts";
import { Budget } from "../resources/files/budget.ts";
import { parseDocuments } from "../resources/files/documents.ts";
import { fields, list } from "../resources/files/fields.ts";
import { readText } from "../resources/files/sources.ts";
import type { Connector } from "./connector.ts";
import { FilesSink } from "./sink/files/sink.ts";
import { TO_FILES, TO_POSTGRES } from "./sink/format.ts";
import { PostgresSink } from "./sink/postgres/sink.ts";
import { FROM_POSTGRES } from "./source/format.ts";
import { PostgresSource } from "./source/source.ts";

const DOCUMENT = fields({
  fromPostgres: list(FROM_POSTGRES).optional(),
  toPostgres: list(TO_POSTGRES).optional(),
  toFiles: list(TO_FILES).optional(),
});

/**
 * Throws `Mistakes`. With `only`, the result has just those connectors, and the secrets of the others
 * are not needed.
 */
export function readConnectors(path: string, only: readonly string[] = []): Connector[] {
  const budget = new Budget();
  const source = { name: path, text: readText(path, budget) };
  const directory = dirname(path);
  const mistakes: string[] = [];
  const names = new Set<string>();
  const connectors: Connector[] = [];
  for (const { at, content } of parseDocuments(source, DOCUMENT, budget, mistakes)) {
    const add = <Entry extends { readonly name: string }>(
      key: string,
      entries: readonly Entry[] | undefined,
      Kind: new (entry: Entry, directory: string) => Connector,
    ): void => {
      for (const [index, entry] of (entries ?? []).entries()) {
        const refuse = (message: string) => mistakes.push(`${at([key, index])}: ${message}`);
        if (names.has(entry.name)) refuse(`the name ${entry.name} is given twice`);
        names.add(entry.name);
        if (only.length > 0 && !only.includes(entry.name)) continue;
        try {
          connectors.push(new Kind(entry, directory));
        } catch (thrown) {
          if (!(thrown instanceof OttlaError)) throw thrown;
          refuse(thrown.message);
        }
      }
    };
    add("fromPostgres", content.fromPostgres, PostgresSource);
    add("toPostgres", content.toPostgres, PostgresSink);
    add("toFiles", content.toFiles, FilesSink);
  }
  refuseIfAny("INVALID_ARGUMENT", mistakes);
  if (names.size === 0)
    mistakes.push(`${path} has no connector; expected ${Object.keys(DOCUMENT.shape).join(" or ")}`);
  for (const name of only.filter((each) => !names.has(each)))
    mistakes.push(`${path} has no connector named ${name}; it has ${[...names].join(", ")}`);
  refuseIfAny("INVALID_ARGUMENT", mistakes);
  return connectors;
}
