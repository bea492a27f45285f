import { createHash } from "node:crypto";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";

/** One line for each file and folder. It leaves out `.lock`, which holds no data. */
export function snapshot(directory: string): readonly string[] {
  const names = readdirSync(directory, { recursive: true, encoding: "utf8" });
  return names
    .filter((name) => !name.startsWith(".lock"))
    .map((name) => {
      const path = join(directory, name);
      const stats = statSync(path);
      if (!stats.isFile()) return `${name} ${stats.mode}`;
      const hash = createHash("sha256").update(readFileSync(path)).digest("hex");
      return `${name} ${stats.mode} ${stats.mtimeMs} ${hash}`;
    });
}
