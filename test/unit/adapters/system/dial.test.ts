import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { dial } from "../../../../src/adapters/system/dial.ts";
import { nameServer, OTHER } from "../../../support/hosts.ts";

const PATIENT = { timeoutMs: 120_000 };

/** Says its address to each client, or nothing. */
async function host(address: string, speaks: boolean, port = 0) {
  const open = new Set<Socket>();
  const seen = { count: 0 };
  const server = createServer((socket) => {
    seen.count++;
    open.add(socket.resume().on("error", () => undefined));
    socket.on("close", () => open.delete(socket));
    if (speaks) socket.write(address);
  });
  await once(server.listen(port, address), "listening");
  onTestFinished(() => {
    for (const socket of open) socket.destroy();
    server.close();
  });
  return { port: (server.address() as AddressInfo).port, open, seen };
}

const greet = async (socket: Socket): Promise<string> => String((await once(socket, "data"))[0]);

test("a host that accepts and stays silent is given up, and its connection is closed", async () => {
  const { open, port, seen } = await host("127.0.0.1", false);
  await expect(dial({ host: "127.0.0.1", port }, greet, { timeoutMs: 500 })).rejects.toMatchObject({
    code: "ETIMEDOUT",
    message: expect.stringContaining(`127.0.0.1:${port} after 500 ms`),
  });
  await expect.poll(() => [seen.count, open.size]).toEqual([1, 0]);
});

test("the deadline covers a lookup that hangs, and attempts share that lookup", async () => {
  let answer = (_addresses: string[]): void => undefined;
  const lookup = nameServer(() => new Promise((resolve) => (answer = resolve)));
  onTestFinished(() => answer([]));
  for (let attempt = 0; attempt < 3; attempt++) {
    await expect(dial({ host: "hangs.test", port: 1 }, greet, { timeoutMs: 10 })).rejects.toThrow(
      "the name lookup has not finished",
    );
  }
  expect(lookup).toHaveBeenCalledOnce();
});

test("each attempt looks the name up again", async () => {
  const { port } = await host("127.0.0.1", true);
  const answers = [[OTHER], ["127.0.0.1"]];
  nameServer(() => answers.shift() ?? []);
  await expect(dial({ host: "moves.test", port }, greet, PATIENT)).rejects.toThrow(OTHER);
  expect(await dial({ host: "moves.test", port }, greet, PATIENT)).toBe("127.0.0.1");
});

test("a silent address does not hide the next one", async () => {
  const silent = await host(OTHER, false);
  await host("127.0.0.1", true, silent.port);
  nameServer(() => [OTHER, "127.0.0.1"]);
  expect(await dial({ host: "two.test", port: silent.port }, greet, PATIENT)).toBe("127.0.0.1");
  await expect.poll(() => [silent.seen.count, silent.open.size]).toEqual([1, 0]);
});

test("a waiting attempt follows the name to a new address", async () => {
  const silent = await host(OTHER, false);
  await host("127.0.0.1", true, silent.port);
  nameServer(() => [silent.seen.count === 0 ? OTHER : "127.0.0.1"]);
  expect(await dial({ host: "moves.test", port: silent.port }, greet, PATIENT)).toBe("127.0.0.1");
});

test("a failed greeting is reported, and not a later address on which nothing listens", async () => {
  const { port } = await host("127.0.0.1", true);
  nameServer(() => ["127.0.0.1", OTHER]);
  const refuse = () => Promise.reject(new Error("not trusted"));
  await expect(dial({ host: "two.test", port }, refuse, PATIENT)).rejects.toThrow("not trusted");
});

test("a name that does not exist fails with the lookup's error", async () => {
  nameServer(() => Promise.reject(new Error("getaddrinfo ENOTFOUND gone.test")));
  await expect(dial({ host: "gone.test", port: 1 }, greet, PATIENT)).rejects.toThrow("ENOTFOUND");
});

test.each([
  ["fails", () => Promise.reject(Object.assign(new Error("no answer"), { code: "EAI_AGAIN" }))],
  ["hangs", () => new Promise<string[]>(() => undefined)],
])("while the name server %s, a name keeps its last addresses", async (how, fault) => {
  const { port } = await host("127.0.0.1", true);
  const lookup = nameServer(() => (lookup.mock.calls.length === 1 ? ["127.0.0.1"] : fault()));
  const now = vi.spyOn(performance, "now").mockReturnValue(performance.now());
  onTestFinished(() => now.mockRestore());
  for (let attempt = 0; attempt < 4; attempt++) {
    expect(await dial({ host: `dns-${how}.test`, port }, greet, PATIENT)).toBe("127.0.0.1");
  }
  expect(lookup).toHaveBeenCalledTimes(2);
});

test("a name that was removed loses its addresses, and is looked up again later", async () => {
  const { port } = await host("127.0.0.1", true);
  const gone = Object.assign(new Error("getaddrinfo ENOTFOUND"), { code: "ENOTFOUND" });
  const lookup = nameServer(() =>
    lookup.mock.calls.length === 2 ? Promise.reject(gone) : ["127.0.0.1"],
  );
  const attempt = () => dial({ host: "removed.test", port }, greet, PATIENT);
  await attempt();
  await expect(attempt()).rejects.toBe(gone);
  await expect.poll(attempt).toBe("127.0.0.1");
});

test("a signal ends the attempt, but not a connection that was made", async () => {
  const [silent, speaking] = [await host("127.0.0.1", false), await host("127.0.0.1", true)];
  const aborter = new AbortController();
  const options = { ...PATIENT, signal: aborter.signal };
  const waiting = dial({ host: "127.0.0.1", port: silent.port }, greet, options);
  const made = await dial({ host: "127.0.0.1", port: speaking.port }, async (one) => one, options);
  await expect.poll(() => silent.open.size).toBe(1);
  aborter.abort(new Error("closed"));
  await expect(waiting).rejects.toThrow("closed");
  await expect.poll(() => silent.open.size).toBe(0);
  expect(made.destroyed).toBe(false);
});
