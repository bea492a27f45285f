import { fileURLToPath } from "node:url";

/** A bundler that writes CommonJS leaves `import.meta` empty. */
const url: string | undefined = import.meta.url;

/** The path of the file that holds this code: a source file, a built file or an application's bundle. */
export const CODE_FILE: string = url?.startsWith("file:") ? fileURLToPath(url) : bundleFile();

function bundleFile(): string {
  return typeof __filename === "string" ? __filename : process.execPath;
}
