import { availableParallelism } from "node:os";
import { configDefaults, defineConfig } from "vitest/config";

export default defineConfig({
  test: {
    include: ["test/**/*.test.ts", "examples/**/*.test.ts"],
    exclude: [
      ...configDefaults.exclude,
      "test/console/**",
      "test/containers/**",
      "test/package/**",
      "test/seeds/**",
      "test/release/rolling/**",
    ],
    pool: "forks",
    // Tests of real brokers mostly wait for timeouts, so a small machine runs two workers per core.
    // The cap limits the memory that their clusters take.
    maxWorkers: Math.min(2 * availableParallelism(), 8),
    setupFiles: ["test/support/fixed-seed.ts", "test/support/own-environment.ts"],
    // These only stop a test that hangs. A slow machine must not fail a test.
    testTimeout: 600_000,
    hookTimeout: 600_000,
    expect: { poll: { timeout: 120_000 } },
    reporters: ["default"],
  },
});
