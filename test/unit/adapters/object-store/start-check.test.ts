import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { openCheckedStore } from "../../../../src/main/check-store.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { type Answer, mockServer, s3Error } from "./mock-server.ts";

beforeEach(() => {
  vi.stubEnv("AWS_ACCESS_KEY_ID", "id");
  vi.stubEnv("AWS_SECRET_ACCESS_KEY", "secret");
});
afterEach(() => vi.unstubAllEnvs());

async function check(answer: Answer) {
  const { ports, world } = createMemoryPorts({ auto: false });
  const { endpoint, seen } = await mockServer(answer);
  const warn = vi.fn();
  const logger = { ...ports.logger, warn };
  const opened = openCheckedStore({ ...ports, logger }, `s3://bucket?endpoint=${endpoint}`);
  return { opened, seen, warn, world };
}

it.each([
  [s3Error(403, "SignatureDoesNotMatch"), "the secret access key is wrong"],
  [s3Error(404, "NoSuchBucket"), "create the bucket"],
])(
  "stops a broker whose settings the store refuses, and stores nothing",
  async (answer, advice) => {
    const { opened, seen } = await check(answer);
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
