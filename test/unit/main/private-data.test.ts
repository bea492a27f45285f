import { chmodSync, mkdirSync, mkdtempSync, rmSync, statSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { makeDataPrivate } from "../../../src/main/private-data.ts";

test.skipIf(process.platform === "win32")(
  "an entry that cannot be changed gives one warning, and the others still become private",
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "ottla-private-"));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const aside = join(directory, "raft-before-recovery-7");
    mkdirSync(aside);
    chmodSync(aside, 0o755);
    // A link to itself fails for root too.
    symlinkSync("logs", join(directory, "logs"));
    const logger = { info: vi.fn(), warn: vi.fn() };
    await makeDataPrivate([join(directory, "missing"), directory], logger);
    expect(statSync(aside).mode & 0o777).toBe(0o750);
    expect(logger.warn.mock.calls).toEqual([
      [expect.any(String), expect.objectContaining({ directory })],
    ]);
  },
);
