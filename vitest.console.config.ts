import { defineConfig } from "vitest/config";

/** Tests of the console in Chromium; `npm test` needs Node alone. */
export default defineConfig({
  test: {
    include: ["test/console/**/*.test.ts"],
    pool: "forks",
    // A cluster and a browser keep two cores busy.
    fileParallelism: false,
    setupFiles: ["test/support/own-environment.ts"],
    testTimeout: 180_000,
    hookTimeout: 180_000,
    expect: { poll: { timeout: 60_000 } },
    reporters: ["verbose"],
  },
});
