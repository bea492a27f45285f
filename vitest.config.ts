import { availableParallelism } from "node:os";
import { configDefaults, defineConfig } from "vitest/config";

const OWN_ENVIRONMENT = "test/support/own-environment.ts";

/** Timeouts only stop a test that hangs. A slow machine must not fail a test. */
const timeouts = (testMs: number, pollMs: number) => ({
  testTimeout: testMs,
  hookTimeout: testMs,
  expect: { poll: { timeout: pollMs } },
});

/** Each has a script, `npm run test:NAME`, because it is slow or needs more than Node. */
const separate = [
  {
    name: "seeds",
    include: ["test/seeds/**/*.test.ts"],
    // The simulator never waits, so every core gets one worker.
    maxWorkers: availableParallelism(),
    testTimeout: 900_000,
  },
  {
    // Needs git and a registry, to build the releases.
    name: "release",
    include: ["test/release/rolling/**/*.test.ts"],
    globalSetup: "test/release/rolling/build-releases.ts",
    // The scenarios spend much of their time waiting.
    maxWorkers: 2,
    // The steps of a scenario depend on each other.
    bail: 1,
    ...timeouts(600_000, 120_000),
  },
  {
    // Needs git and a registry, to install the packages into empty projects.
    name: "package",
    include: ["test/package/**/*.test.ts"],
    maxWorkers: 2,
    setupFiles: [OWN_ENVIRONMENT],
    ...timeouts(480_000, 60_000),
  },
  {
    // Needs Chromium. One cluster and one browser keep two cores busy.
    name: "console",
    include: ["test/console/**/*.test.ts"],
    fileParallelism: false,
    setupFiles: [OWN_ENVIRONMENT],
    ...timeouts(180_000, 60_000),
  },
  {
    // Needs micromamba and curl, to run an S3 server. The files share its ports.
    name: "s3",
    include: ["test/s3/**/*.test.ts"],
    fileParallelism: false,
    setupFiles: [OWN_ENVIRONMENT],
    ...timeouts(300_000, 60_000),
  },
  {
    // Needs Docker. One composed cluster keeps two cores busy.
    name: "containers",
    include: ["test/containers/**/*.test.ts"],
    fileParallelism: false,
    testTimeout: 900_000,
    hookTimeout: 900_000,
  },
];

const common = {
  // Tests of real brokers mostly wait for timeouts, so a small machine runs two workers per core.
  // The cap limits the memory that their clusters take.
  maxWorkers: Math.min(2 * availableParallelism(), 8),
  // With this variable, each Node process that a test starts would first parse all root certificates.
  env: { NODE_EXTRA_CA_CERTS: "" },
  setupFiles: ["test/support/fixed-seed.ts", OWN_ENVIRONMENT],
  ...timeouts(600_000, 120_000),
};

/**
 * Loading the source takes longer than most of these files' tests, so they share their workers. They
 * must not leave a global changed. A file that mocks a module is named `*.mocked.test.ts`.
 */
const pure = {
  ...common,
  name: "pure",
  isolate: false,
  include: [
    "test/{golden,history}/**/*.test.ts",
    "test/unit/{config,core,server}/**/!(*.mocked).test.ts",
  ],
};

const main = {
  ...common,
  name: "main",
  include: ["test/**/*.test.ts", "examples/**/*.test.ts"],
  exclude: [...configDefaults.exclude, ...[pure, ...separate].flatMap(({ include }) => include)],
};

/** A plain `vitest run` must not start containers or a browser, so the others need `--project`. */
const groups = process.argv.some((word) => word.startsWith("--project"))
  ? [[main, pure], ...separate.map((project) => [project])]
  : [[main, pure]];

export default defineConfig({
  test: {
    reporters: ["default"],
    // Groups that run together take turns, because each one fills the machine.
    projects: groups.flatMap((projects, groupOrder) =>
      projects.map((test) => ({ test: { ...test, sequence: { groupOrder } } })),
    ),
  },
});
