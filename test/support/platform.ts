/** What a test may need from the system. CI has all of it, and fails if a test is skipped. */
import { existsSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** Files have owners and modes, and can be changed while they are open. */
export const IS_POSIX = process.platform !== "win32";

/** Links to directories. Windows has junctions, but Wine does not. */
export const HAS_LINKS = IS_POSIX || hasJunctions();

function hasJunctions(): boolean {
  const root = mkdtempSync(join(tmpdir(), "ottla-link-"));
  try {
    symlinkSync(mkdtempSync(join(root, "target-")), join(root, "link"), "junction");
    return existsSync(join(root, "link"));
  } catch {
    return false;
  } finally {
    rmSync(root, { recursive: true });
  }
}
