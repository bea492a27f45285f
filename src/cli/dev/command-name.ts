/** How the user can run this command in another terminal. */
import { basename, delimiter, dirname, relative } from "node:path";

export interface Invocation {
  /** The path that Node was given. */
  readonly script: string;
  readonly directory: string;
  readonly environment: NodeJS.ProcessEnv;
}

export function commandName({ directory, environment, script }: Invocation): string {
  if (basename(script) === "ottla") {
    if (environment["npm_command"] === "exec") return "npx ottla";
    const isOnPath = (environment["PATH"] ?? "").split(delimiter).includes(dirname(script));
    // A package manager puts node_modules/.bin on the PATH only while it runs a script.
    if (isOnPath && basename(dirname(script)) !== ".bin") return "ottla";
  }
  const near = relative(directory, script);
  const path = shellWord(near.startsWith("..") ? script : near);
  return `node ${path}`;
}

export function ownCommand(): string {
  const script = process.argv[1] ?? "ottla";
  return commandName({ script, directory: process.cwd(), environment: process.env });
}

export function shellWord(text: string): string {
  return /^[\w./@:+-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
