/** An HTTP server whose answers a test scripts. */
import { once } from "node:events";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { onTestFinished } from "vitest";

export type Answer = readonly [status: number, body: unknown] | "hang" | "reset";

export interface FakeRegistry {
  readonly url: string;
  /** Such as `GET /subjects`. */
  readonly requests: string[];
  readonly received: { readonly headers: IncomingHttpHeaders; readonly body: string }[];
}

export const UNAVAILABLE: Answer = [500, { error_code: 50004, message: "no leader" }];

export async function fakeRegistry(answer: (request: string) => Answer): Promise<FakeRegistry> {
  const requests: string[] = [];
  const received: FakeRegistry["received"] = [];
  const server = createServer(async (request, response) => {
    received.push({ headers: request.headers, body: await text(request) });
    const line = `${request.method} ${request.url}`;
    requests.push(line);
    const result = answer(line);
    if (result === "reset") request.socket.destroy();
    if (typeof result === "string") return;
    const [status, body] = result;
    response.writeHead(status).end(typeof body === "string" ? body : JSON.stringify(body));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, requests, received };
}
