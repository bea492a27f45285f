import { expect, test, vi } from "vitest";

/** A fresh copy of the module, with the state that a new process would have. */
async function allocator(): Promise<(count: number) => Promise<readonly number[]>> {
  vi.resetModules();
  return (await import("../../../src/main/local-cluster.ts")).freePorts;
}

test("two processes never get the same port, even while neither listens on it", async () => {
  // Both start their search at the same block and the same port.
  const random = vi.spyOn(Math, "random").mockReturnValue(0.5);
  const first = await (await allocator())(100);
  const second = await (await allocator())(100);
  random.mockRestore();
  expect(new Set([...first, ...second]).size).toBe(200);
});

test("concurrent calls in one process get different ports", async () => {
  const freePorts = await allocator();
  const lists = await Promise.all([freePorts(50), freePorts(50), freePorts(50)]);
  expect(new Set(lists.flat()).size).toBe(150);
});

test("a request for more ports than one block holds is served", async () => {
  const ports = await (await allocator())(1_200);
  expect(new Set(ports).size).toBe(1_200);
});

test("the port that `fetch` refuses is never returned", async () => {
  const random = vi.spyOn(Math, "random").mockReturnValue(0);
  const ports = await (await allocator())(100);
  random.mockRestore();
  expect(ports).not.toContain(10_080);
});
