/** Reads a password or a token from a file or the terminal. */
import { createReadStream } from "node:fs";
import { createInterface } from "node:readline";
import { Writable } from "node:stream";
import { readUpTo } from "../adapters/system/read-up-to.ts";
import { savedText } from "../adapters/system/saved-text.ts";
import { onlyLine } from "../core/base/only-line.ts";
import { UsageError } from "./output.ts";

const MAX_SECRET_BYTES = 64 * 1024;

/** Drops a byte order mark, line breaks and blank lines. */
export async function readSecretFile(path: string, what: string): Promise<string> {
  return await readSecret(createReadStream(path), `the ${what} file`);
}

/** Messages omit the path, in case the secret itself was given in its place. */
export async function readSecret(input: AsyncIterable<Buffer>, name: string): Promise<string> {
  const text = await readUpTo(input, MAX_SECRET_BYTES)
    .then((bytes) => onlyLine(savedText(bytes, { name: "it" })))
    .catch((thrown: Error) => {
      // Node's message has the path after a comma.
      const reason = "path" in thrown ? thrown.message.split(",")[0] : thrown.message;
      throw new UsageError(`${name} cannot be read: ${reason}`);
    });
  if (text === undefined) throw new UsageError(`${name} has several lines; expected one`);
  if (text === "") throw new UsageError(`${name} is empty`);
  return text;
}

/** Asks without echo. `otherwise` is the advice for a script, which has no terminal. */
export async function promptSecret(question: string, otherwise: string): Promise<string> {
  if (!process.stdin.isTTY) {
    throw new UsageError(`a password is needed, and there is no terminal to ask on; ${otherwise}`);
  }
  const output = new Writable({ write: (_chunk, _encoding, done) => done() });
  const lines = createInterface({ input: process.stdin, output, terminal: true, historySize: 0 });
  process.stderr.write(`${question}: `);
  try {
    return await new Promise((resolve, reject) => {
      lines.once("line", resolve);
      lines.once("close", () => reject(new UsageError("no password was entered")));
    });
  } finally {
    lines.close();
    process.stderr.write("\n");
  }
}
