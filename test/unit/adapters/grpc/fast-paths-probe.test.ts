import { createServer, Socket } from "node:net";
import { afterEach, expect, it, vi } from "vitest";
import { DirectWriter } from "../../../../src/adapters/grpc/direct-writer.ts";
import { fastPaths } from "../../../../src/adapters/grpc/fast-paths.ts";
import { probeFastPaths } from "../../../../src/adapters/grpc/fast-paths-probe.ts";
import { useReadBuffers } from "../../../../src/adapters/grpc/read-buffers.ts";

/** The class of Node that has `useUserBuffer`, for sockets. */
function streamPrototype(): { useUserBuffer(): void } {
  const server = createServer().listen(0);
  let owner = Reflect.get(server, "_handle");
  while (!Object.hasOwn(owner, "useUserBuffer")) owner = Object.getPrototypeOf(owner);
  server.close();
  return owner;
}

afterEach(() => {
  vi.restoreAllMocks();
  fastPaths.isEnabled = true;
});

it("keeps the fast paths on this Node, and leaves no handler behind", async () => {
  const before = process.listenerCount("uncaughtException");
  expect([await probeFastPaths(), fastPaths.isEnabled]).toEqual([undefined, true]);
  expect(process.listenerCount("uncaughtException")).toBe(before);
});

it("turns them off if an internal keeps its name and does nothing", async () => {
  vi.spyOn(streamPrototype(), "useUserBuffer").mockReturnValue();
  expect(await probeFastPaths()).toMatch(/changed/);
  const buffers = { buffer: () => new Uint8Array(1), callback: () => true };
  expect([useReadBuffers(new Socket(), buffers), fastPaths.isEnabled]).toEqual([false, false]);
});

it("turns them off if a message is lost", async () => {
  vi.spyOn(DirectWriter.prototype, "write").mockReturnValue();
  expect([await probeFastPaths(), fastPaths.isEnabled]).toEqual([
    "the message did not come back",
    false,
  ]);
});
