/** Runs `ottla login` while a test plays the person at the browser. */
import { once } from "node:events";
import { type CommandOptions, type CommandResult, spawnCommand } from "./cli.ts";

export async function runLogin(
  words: readonly string[],
  options: CommandOptions,
  visit: (url: string) => Promise<unknown>,
): Promise<CommandResult> {
  const child = spawnCommand([...words, "--no-browser"], options);
  const output = { stdout: "", stderr: "" };
  let visited: Promise<unknown> | undefined;
  child.stdout?.on("data", (chunk: Buffer) => {
    output.stdout += chunk;
  });
  child.stderr?.on("data", (chunk: Buffer) => {
    output.stderr += chunk;
    const url = /^ {2}(http\S+)\n/m.exec(output.stderr)?.[1];
    if (url === undefined || visited !== undefined) return;
    visited = visit(url);
    visited.catch(() => child.kill());
  });
  const [code] = await once(child, "close");
  await visited;
  return { code, ...output };
}
