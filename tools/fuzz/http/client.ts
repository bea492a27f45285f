/** Sends HTTP requests, each on a connection of its own, and names their outcomes. */
import { request as send } from "node:http";
import { connect, type Socket } from "node:net";

export const JSON_TYPE = "application/json";

export interface HttpRequest {
  /** The method and the path. */
  readonly line: string;
  readonly body?: string | Buffer | undefined;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface HttpAnswer {
  /** The status, or "disconnected". */
  readonly outcome: string;
  /** The beginning of the body. */
  readonly text: string;
}

const KEPT_BYTES = 256 * 1024;

export function ask(port: number, { body, headers, line }: HttpRequest): Promise<HttpAnswer> {
  const [method, path] = line.split(" ");
  const all = { ...(body !== undefined && { "content-type": JSON_TYPE }), ...headers };
  return new Promise((resolve) => {
    const options = { host: "127.0.0.1", port, method, path, headers: all, agent: false };
    let isAnswered = false;
    const request = send(options, (response) => {
      isAnswered = true;
      let text = "";
      response.on("data", (bytes: Buffer) => {
        if (text.length < KEPT_BYTES) text += bytes;
      });
      response.on("error", () => undefined);
      response.on("close", () => resolve({ outcome: String(response.statusCode), text }));
    });
    request.on("error", () => isAnswered || resolve({ outcome: "disconnected", text: "" }));
    request.end(body);
  });
}

/** Rejects unless the request succeeds. */
export async function must(port: number, request: HttpRequest): Promise<string> {
  const { outcome, text } = await ask(port, request);
  if (!outcome.startsWith("2")) throw new Error(`${request.line}: ${outcome} ${text}`);
  return text;
}

/** A connection that sends `bytes`, and reads nothing. */
export function stalled(port: number, ...bytes: readonly (string | Buffer)[]): Socket {
  const socket = connect(port, "127.0.0.1").pause();
  socket.on("error", () => undefined);
  for (const each of bytes) socket.write(each);
  return socket;
}

export function head(line: string, ...headers: readonly string[]): string {
  return [`${line} HTTP/1.1`, "host: localhost", ...headers, "", ""].join("\r\n");
}
