import { fileURLToPath } from "node:url";
import util from "node:util";

/** A bundler that writes CommonJS leaves `import.meta` empty. */
const url: string | undefined = import.meta.url;

/** The path of the file that holds this code: a source file, a built file or an application's bundle. */
export const CODE_FILE: string = url?.startsWith("file:") ? fileURLToPath(url) : bundleFile();

function bundleFile(): string {
  if (typeof __filename === "string") return __filename;
  // The built SDK is CommonJS. Inside an application's ES module, only the stack names its file.
  const script = util.getCallSites(1, { sourceMap: false })[0]?.scriptName;
  return script?.startsWith("file:") ? fileURLToPath(script) : process.execPath;
}
