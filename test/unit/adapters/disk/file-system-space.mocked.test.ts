import { statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, test, vi } from "vitest";
import { spaceOf } from "../../../../src/adapters/disk/file-system-space.ts";

const reported = vi.hoisted(() => ({ fields: {} }));

vi.mock("node:fs/promises", async (original) => {
  const actual = await original<typeof import("node:fs/promises")>();
  const statfs = async (path) => ({ ...(await actual.statfs(path)), ...reported.fields });
  return { ...actual, statfs };
});

const { blocks, bsize } = statfsSync(tmpdir());

test.runIf(process.platform === "linux").each([
  ["reports", bsize],
  ["does not report", undefined],
])("a large transfer size adds no space, if Node %s the block size", async (_, frsize) => {
  reported.fields = { bsize: 256 * bsize, frsize };
  expect((await spaceOf(tmpdir())).totalBytes).toBe(blocks * bsize);
});

test("a missing path has the space of the directory above it", async () => {
  reported.fields = {};
  expect((await spaceOf(`${tmpdir()}/no/such/path`)).totalBytes).toBe(blocks * bsize);
});
