/** Posts with `node:http`, because the CPU of `fetch` would hide part of the gateway's. */
import { type IncomingMessage, request } from "node:http";
import { text } from "node:stream/consumers";

export async function postJson<Result>(url: string, body: string): Promise<Result> {
  const options = { method: "POST", headers: { "content-type": "application/json" } };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(url, options, resolve).on("error", reject).end(body);
  });
  const answer = await text(response);
  if (response.statusCode !== 200) throw new Error(answer);
  return JSON.parse(answer) as Result;
}
