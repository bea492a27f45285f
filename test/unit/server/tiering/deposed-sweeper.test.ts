import { expect, test, vi } from "vitest";
import { systemTimers } from "../../../../src/adapters/system/system-timers.ts";
import { EMPTY_IMAGE } from "../../../../src/core/metadata/image.ts";
import { LOWEST_METADATA_VERSION } from "../../../../src/core/model/metadata-version.ts";
import { tokensFolder } from "../../../../src/core/tier/keys.ts";
import { Sweeper } from "../../../../src/server/tiering/sweep/sweeper.ts";

test("a deposed controller does not report its successor as another cluster", async () => {
  let image = { ...EMPTY_IMAGE, index: 0, metadataVersion: LOWEST_METADATA_VERSION };
  const stored: string[] = [];
  const error = vi.fn();
  const ports = {
    timers: systemTimers,
    clock: { wallMs: () => 0 },
    random: { bytes: (length) => new Uint8Array(length) },
    meter: { onCollect: () => undefined },
    logger: { error },
    fatal: error,
  };
  const bucket = {
    clusterId: "cluster",
    store: { folders: async () => ["topic"], delete: async () => undefined },
    names: async (folder) => (folder === tokensFolder("cluster") ? [...stored] : []),
    // The successor stores a token after each of this controller's. Only the next commit shows it.
    writeDocument: async () => stored.push(`successor-${stored.length}`),
  };
  const sweeper = new Sweeper(ports, {
    taskIntervalMs: 1,
    properties: new Map(),
    bucket: () => bucket,
    watch: { image: () => image, until: async () => image },
    isActive: () => true,
    isBackupRunning: () => false,
    addToken: async (token) => {
      image = { ...image, remoteTokens: [...stored, token] };
    },
  });
  await expect.poll(() => stored.length).toBeGreaterThan(2);
  sweeper.close();
  expect(error).not.toHaveBeenCalled();
});
