/** Checks that an installation has the files that a broker loads only at their first use. */
import { expect } from "vitest";
import { callApi } from "./http-api.ts";

/** `origin` is an HTTP listener with every API enabled. */
export async function expectConsoleAndApi(origin: string): Promise<void> {
  const page = await fetch(`${origin}/`);
  expect([page.status, page.url]).toEqual([200, `${origin}/console/`]);
  const assets = (await page.text()).match(/\/console\/assets\/[\w.-]+/g) ?? [];
  expect(assets.join()).toMatch(/\.js\b/);
  for (const asset of assets) {
    const response = await fetch(origin + asset);
    expect([response.status, (await response.text()) === ""], asset).toEqual([200, false]);
  }
  expect((await callApi(origin, "POST /topics", { name: "served" })).status).toBe(201);
  const path = "/topics/served/records";
  const records = [{ value: { n: 1 } }, { value: { n: 2 } }];
  expect((await callApi(origin, `POST ${path}`, records)).status).toBe(200);
  // A filter runs in a worker thread, which has a file of its own.
  const filtered = await callApi(origin, `GET ${path}?filter=${encodeURIComponent("value.n > 1")}`);
  expect(filtered.json).toMatchObject({ records: [{ value: { n: 2 } }] });
  expect(await (await fetch(`${origin}/topics`)).json()).toContain("served");
}
