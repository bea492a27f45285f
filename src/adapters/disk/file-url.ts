import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { OttlaError } from "../../core/model/errors.ts";

/** The normalized path of a directory's `file:` URL. Throws INVALID_CONFIG for `field`. */
export function directoryOfUrl(url: string, field: string): string {
  try {
    if (/[#?]/.test(url)) throw new Error("it has a query or a fragment");
    // Without the slash, `D:` would be the current directory of that drive.
    return resolve(fileURLToPath(`${url}/`));
  } catch (cause) {
    const form = process.platform === "win32" ? "file:///C:/DIRECTORY" : "file:///DIRECTORY";
    const message = `${field}: ${url} names no directory (${(cause as Error).message}); expected ${form}, with %25 for "%", %23 for "#" and %3F for "?"`;
    throw new OttlaError("INVALID_CONFIG", message, { field, cause });
  }
}
