import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { openCheckedStore } from "../../../../src/main/check-store.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { type Answer, answer, mockServer, s3Error } from "./mock-server.ts";

beforeEach(() => {
  vi.stubEnv("AWS_ACCESS_KEY_ID", "id");
  vi.stubEnv("AWS_SECRET_ACCESS_KEY", "secret");
});
afterEach(() => vi.unstubAllEnvs());

async function check(response: Answer, { hasData = false, url = "" } = {}) {
  const { ports, world } = createMemoryPorts({ auto: false });
  const { endpoint, seen } = await mockServer(response);
  const warn = vi.fn();
  const logger = { ...ports.logger, warn };
  const meta = JSON.stringify({ version: 1, brokerId: 1, directoryId: "d", clusterId: "c" });
  const files = { ...ports.files, read: async () => (hasData ? Buffer.from(meta) : undefined) };
  const opened = openCheckedStore(
    { ...ports, files, logger },
    url || `s3://bucket?endpoint=${endpoint}`,
    { logDirs: ["/data"] },
  );
  return { opened, seen, warn, world };
}

it.each([
  [s3Error(403, "SignatureDoesNotMatch"), "the secret access key is wrong"],
  [s3Error(404, "NoSuchBucket"), "create the bucket"],
])(
  "stops a new broker whose settings the store refuses, and stores nothing",
  async (refusal, advice) => {
    const { opened, seen } = await check(refusal);
    await expect(opened).rejects.toMatchObject({
      code: "INVALID_CONFIG",
      field: "remote.log.storage.url",
      message: expect.stringContaining(advice),
    });
    expect(seen.map(({ method }) => method)).toEqual(["GET"]);
  },
);

it("lets a broker start while the store fails", async () => {
  const { opened, warn } = await check(s3Error(500, "InternalError"));
  await opened;
  expect(warn.mock.calls[0]?.[1].reason).toContain("InternalError");
});

it("lets a broker start while the store is silent", async () => {
  const { opened, seen, warn, world } = await check(() => {});
  await vi.waitUntil(() => seen.length > 0, { timeout: 30_000 });
  await world.runFor(5_000);
  await opened;
  expect(warn.mock.calls[0]?.[1].reason).toBe("no answer within 5000 ms");
});

it.each<[string, Answer, string?]>([
  ["AccessDenied", s3Error(403, "AccessDenied")],
  ["HTTP 404", answer(404)],
  ["HTTP 407", answer(407)],
  ["HTTP 302", answer(302)],
  ["is no listing", answer(200, "<html>")],
  ["create or mount it", answer(500), new URL("unmounted", import.meta.url).href],
])("lets a broker with data start, and warns: %s", async (reason, response, url = "") => {
  const { opened, warn } = await check(response, { hasData: true, url });
  await opened;
  await expect.poll(() => warn.mock.calls[0]?.[1].reason, { timeout: 30_000 }).toContain(reason);
});

it("lets a broker with data start without credentials, and uses them once they exist", async () => {
  vi.stubEnv("AWS_SECRET_ACCESS_KEY", "");
  const { opened } = await check(s3Error(404, "NoSuchKey"), { hasData: true });
  const store = await opened;
  await expect(store.get("k")).rejects.toThrow("no credentials");
  vi.stubEnv("AWS_SECRET_ACCESS_KEY", "secret");
  expect(await store.get("k")).toBeUndefined();
});
