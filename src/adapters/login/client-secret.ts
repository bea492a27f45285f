import { readFileSync } from "node:fs";
import { onlyLine } from "../../core/base/only-line.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { savedText } from "../system/saved-text.ts";

/** Throws INVALID_CONFIG. The message omits the path, in case the secret was given in its place. */
export function readClientSecret(path: string | undefined, field: string): string | undefined {
  if (path === undefined) return undefined;
  const source = { name: `the file of ${field}`, code: "INVALID_CONFIG", field } as const;
  let problem = "must hold one line with the client secret";
  try {
    const secret = onlyLine(savedText(readFileSync(path), source));
    if (secret) return secret;
  } catch (thrown) {
    if (thrown instanceof OttlaError) throw thrown;
    problem = `cannot be read (${(thrown as NodeJS.ErrnoException).code})`;
  }
  throw new OttlaError("INVALID_CONFIG", `${source.name} ${problem}`, { field });
}
