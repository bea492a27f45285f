/**
 * LevelDB opens its files without close-on-exec, so on Linux a child process gets those that are open
 * when it starts. They would keep their disk space after their deletion.
 */
import { closeSync, readdirSync, readlinkSync } from "node:fs";

const DESCRIPTORS = "/proc/self/fd";
const LEVEL_FILE =
  /\/(\d+\.(log|ldb|sst|dbtmp)|MANIFEST-\d+|CURRENT|LOCK|LOG(\.old)?)( \(deleted\))?$/;
const STANDARD_STREAMS_COUNT = 3;

/** For a process that opens no database itself. */
export function closeInheritedFiles(): void {
  for (const name of unlessGone(() => readdirSync(DESCRIPTORS)) ?? []) {
    const path = unlessGone(() => readlinkSync(`${DESCRIPTORS}/${name}`)) ?? "";
    if (Number(name) >= STANDARD_STREAMS_COUNT && LEVEL_FILE.test(path)) closeSync(Number(name));
  }
}

/** Other systems have no /proc, and the list names its own descriptor, which is closed by then. */
function unlessGone<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
