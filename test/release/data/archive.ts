/** Packs and unpacks the directories of fixtures. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { basename, join } from "node:path";
import type { MixedCluster } from "../mixed-cluster.ts";

/** Needs GNU tar. */
export function archive(
  cluster: MixedCluster,
  data: string,
  target: string,
  expectedFiles: readonly RegExp[],
): void {
  const localPaths = [cluster.directory, `${homedir()}/`];
  const files = readdirSync(data, { recursive: true, encoding: "utf8" }).filter((file) =>
    statSync(join(data, file)).isFile(),
  );
  for (const file of files) {
    // LevelDB's diagnostic logs hold paths, and are never read. Nor is the reserve.
    if (/^(LOG(\.old)?|reserve)$/.test(basename(file))) rmSync(join(data, file));
    else {
      const bytes = readFileSync(join(data, file));
      assert.ok(!localPaths.some((path) => bytes.includes(path)), `${file} holds a local path`);
    }
  }
  for (const expected of expectedFiles) {
    assert.ok(
      files.some((file) => expected.test(file)),
      `no file matches ${expected}`,
    );
  }
  const anonymous = ["--owner=0", "--group=0", "--numeric-owner", "--mtime=@0", "--sort=name"];
  execFileSync("tar", [...anonymous, "-czf", target, "-C", data, "."]);
}

export function extract(file: string, directory: string): void {
  mkdirSync(directory, { recursive: true });
  execFileSync("tar", ["-xzf", file, "-C", directory]);
}
