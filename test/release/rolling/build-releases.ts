import { buildRelease, RELEASES } from "../builds.ts";

/** Vitest calls this before it starts the test files, which would otherwise each build a release. */
export async function setup(): Promise<void> {
  await Promise.all(RELEASES.map(buildRelease));
}
