import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { nodeFiles } from "../../../src/adapters/disk/node-files.ts";
import type { Clients } from "../../../src/streams/runtime/clients.ts";
import { StateDirectory } from "../../../src/streams/runtime/state/state-directory.ts";

test("names that differ only in case never share a directory", async () => {
  const root = mkdtempSync(join(tmpdir(), "ottla-state-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, "Shop/stores/Counts-0"), { recursive: true });
  // A file system that ignores case finds that both directories exist.
  const making = vi.spyOn(nodeFiles, "makeDirectory").mockResolvedValue();
  onTestFinished(() => making.mockRestore());
  const clients = { environment: {}, warn: vi.fn() } as unknown as Clients;

  const locking = new StateDirectory(clients, root, "shop").lock();
  await expect(locking).rejects.toThrow("shop would share the directory of Shop");
  const directory = new StateDirectory(clients, root, "Shop");
  await expect(directory.open("counts-0")).rejects.toThrow("share the directory of Counts-0");
  await (await directory.open("Counts-0")).close();
});
