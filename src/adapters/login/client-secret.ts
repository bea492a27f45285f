import { readFileSync } from "node:fs";
import { onlyLine, savedText } from "../../core/base/saved-text.ts";
import { OttlaError } from "../../core/model/errors.ts";

/** Throws INVALID_CONFIG. The message omits the path, in case the secret was given in its place. */
export function readClientSecret(path: string | undefined, field: string): string | undefined {
  if (path === undefined) return undefined;
  let problem = "must hold one line with the client secret";
  try {
    const secret = onlyLine(savedText(readFileSync(path)));
    if (secret) return secret;
  } catch (thrown) {
    problem = `cannot be read (${(thrown as NodeJS.ErrnoException).code})`;
  }
  throw new OttlaError("INVALID_CONFIG", `the file of ${field} ${problem}`, { field });
}
