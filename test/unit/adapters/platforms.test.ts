/** What Windows and macOS need, as far as any system can show it. */
import { once } from "node:events";
import * as fs from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { retryWhileBusy } from "../../../src/adapters/disk/busy-files.ts";
import { levelPath } from "../../../src/adapters/leveldb/level-path.ts";
import { wouldSharePort } from "../../../src/adapters/network/shared-ports.ts";
import { freePorts } from "../../../src/main/local-cluster.ts";
import { formatLogDirs, pathOfLogDir } from "../../../src/main/log-dirs.ts";
import { newReplicaPath } from "../../../src/server/storage/directory/replica-names.ts";
import { HAS_LINKS } from "../../support/platform.ts";

test.each([
  ["0.0.0.0", "127.0.0.1"],
  ["127.0.0.1", "0.0.0.0"],
])("a listener on %s keeps its port from one on %s", async (first, host) => {
  const [port] = await freePorts(1);
  const server = createServer((socket) => socket.destroy()).listen(port, first);
  await once(server, "listening");
  expect(await wouldSharePort({ host, port }, "darwin")).toBe(true);
  await once(server.close(), "close");
  expect(await wouldSharePort({ host, port }, "darwin")).toBe(false);
});

test("only a busy file is retried, and not forever", async () => {
  await retryWhileBusy(vi.fn().mockRejectedValueOnce({ code: "EBUSY" }), [0]);
  for (const [code, count] of Object.entries({ EPERM: 3, ENOENT: 1 })) {
    const change = vi.fn().mockRejectedValue({ code });
    await expect(retryWhileBusy(change, [0, 0])).rejects.toEqual({ code });
    expect(change).toHaveBeenCalledTimes(count);
  }
});

test.runIf(HAS_LINKS).each(["x".repeat(250), "app.", "aux"])(
  "LevelDB gets a link to a directory that it cannot reach on Windows (%#)",
  async (name) => {
    const root = fs.mkdtempSync(join(tmpdir(), "ottla-path-"));
    onTestFinished(() => fs.rmSync(root, { recursive: true }));
    expect((await levelPath(root, "win32")).location).toBe(root);
    fs.mkdirSync(join(root, name));
    const { location, release } = await levelPath(join(root, name), "win32");
    fs.writeFileSync(`${location}/CURRENT`, "");
    await release();
    expect(fs.existsSync(location)).toBe(false);
    expect(fs.readdirSync(join(root, name))).toEqual(["CURRENT"]);
  },
);

test("a replica's directory has as much of the topic's name as fits", () => {
  const replica = { topic: "x".repeat(249), partition: 7, topicId: "id" };
  const paths = [undefined, 100, 10].map((pathCharactersMax) =>
    newReplicaPath({ pathCharactersMax }, "/d", replica),
  );
  expect(paths).toEqual([200, 47, 16].map((count) => `/d/logs/${"x".repeat(count)}-7.id`));
});

test("log.dirs can name any directory", () => {
  const paths = ["Acme, Inc", "José's #1, 100%2C", "100% #1"].map((name) => resolve(name));
  expect(formatLogDirs(paths).split(",").map(pathOfLogDir)).toEqual(paths);
  for (const url of ["file:///C:/100%", "file:///C:/a#b"]) {
    expect(() => pathOfLogDir(url)).toThrow(`log.dirs: ${url} names no directory`);
  }
});
