/** HTTPS requests that trust a test's own authority. */
import { readFileSync } from "node:fs";
import { get } from "node:https";

export function httpsStatus(
  url: string,
  caFile: string,
  login?: { readonly username: string; readonly password: string },
): Promise<number | undefined> {
  const auth = login && `${login.username}:${login.password}`;
  return new Promise((resolve, reject) => {
    get(url, { ca: readFileSync(caFile), auth, agent: false }, (response) => {
      response.resume();
      resolve(response.statusCode);
    }).on("error", reject);
  });
}
