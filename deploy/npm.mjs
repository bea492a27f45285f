import { basename, dirname, join } from "node:path";

/** The program and the arguments that start npm without a shell. On Windows, `npm` is a batch file. */
export function npmCommand(...words) {
  if (process.platform !== "win32") return ["npm", ...words];
  const { npm_execpath: running = "" } = process.env;
  const bundled = join(dirname(process.execPath), "node_modules/npm/bin/npm-cli.js");
  return [process.execPath, basename(running) === "npm-cli.js" ? running : bundled, ...words];
}
