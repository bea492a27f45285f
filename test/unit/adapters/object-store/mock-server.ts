/** An HTTP server on loopback whose answers a test scripts. */
import { once } from "node:events";
import { createServer, type IncomingHttpHeaders, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { onTestFinished } from "vitest";

export interface Seen {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export type Answer = (response: ServerResponse, request: Seen) => void;

export function answer(status: number, body = "", headers: Record<string, string> = {}): Answer {
  return (response) => response.writeHead(status, headers).end(body);
}

export function s3Error(status: number, code: string, more = ""): Answer {
  return answer(status, `<?xml version="1.0"?><Error><Code>${code}</Code>${more}</Error>`);
}

export const STORED = answer(200, "", { etag: '"e"' });

export function object(body: string): Answer {
  return answer(200, body, { etag: '"e"', "content-type": "application/octet-stream" });
}

/** The last answer repeats. */
export async function mockServer(...answers: readonly Answer[]) {
  const seen: Seen[] = [];
  const server = createServer((incoming, response) => {
    const chunks: Buffer[] = [];
    incoming.on("data", (chunk) => chunks.push(chunk));
    incoming.on("end", () => {
      const { method = "", url = "", headers } = incoming;
      const request = { method, url, headers, body: Buffer.concat(chunks) };
      answers[Math.min(seen.push(request), answers.length) - 1]?.(response, request);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => {
    server.close().closeAllConnections();
  });
  return { seen, server, endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}
