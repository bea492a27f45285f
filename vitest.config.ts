import { availableParallelism } from "node:os";
import { configDefaults, defineConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { compiledSource } from "./test/support/compiled-source.ts";
import { playFlags } from "./tools/sim/runner/node-flags.ts";

const OWN_ENVIRONMENT = "test/support/own-environment.ts";

/** Timeouts only stop a test that hangs. A slow machine must not fail a test. */
const timeouts = (testMs: number, pollMs: number) => ({
  testTimeout: testMs,
  hookTimeout: testMs,
  expect: { poll: { timeout: pollMs } },
});

/** Node loads the source and the built packages itself, which is much faster than Vitest's loader. */
const compiled = {
  plugins: [compiledSource],
  globalSetup: "test/support/compiled-source.ts",
  server: { deps: { external: [/\/dist(-tools)?\/.*\.c?js$/] } },
};

/** With this variable, each Node process that a test starts would first parse all root certificates. */
const offline = { env: { NODE_EXTRA_CA_CERTS: "" } };

/** For tests that only compute, mostly in the simulator. */
const computing = { execArgv: [...playFlags()] };

/** Each has a script, `npm run test:NAME`, because it is slow or needs more than Node. */
const separate = [
  {
    name: "seeds",
    ...compiled,
    ...computing,
    include: ["test/seeds/**/*.test.ts"],
    // The simulator never waits, so every core gets one worker.
    maxWorkers: availableParallelism(),
    testTimeout: 900_000,
  },
  {
    // Needs git and a registry, to build the releases.
    name: "release",
    ...compiled,
    ...offline,
    include: ["test/release/rolling/**/*.test.ts"],
    // The scenarios spend much of their time waiting.
    maxWorkers: 2,
    // The steps of a scenario depend on each other.
    bail: 1,
    ...timeouts(600_000, 120_000),
  },
  {
    // Needs git and a registry, to install the packages into empty projects.
    name: "package",
    ...compiled,
    include: ["test/package/**/*.test.ts"],
    maxWorkers: 2,
    setupFiles: [OWN_ENVIRONMENT],
    ...timeouts(900_000, 60_000),
  },
  {
    // Needs Chromium. One cluster and one browser keep two cores busy.
    name: "console",
    ...compiled,
    ...offline,
    include: ["test/console/**/*.test.ts"],
    fileParallelism: false,
    setupFiles: [OWN_ENVIRONMENT],
    ...timeouts(180_000, 60_000),
  },
  {
    // Needs Chromium, Maven and Java. CI does not run it.
    name: "keycloak",
    ...compiled,
    include: ["test/keycloak/**/*.test.ts"],
    setupFiles: [OWN_ENVIRONMENT],
    ...timeouts(900_000, 60_000),
  },
  {
    // Needs micromamba and curl, to run an S3 server. The files share its ports.
    name: "s3",
    ...compiled,
    include: ["test/s3/**/*.test.ts"],
    fileParallelism: false,
    setupFiles: [OWN_ENVIRONMENT],
    ...timeouts(300_000, 60_000),
  },
  {
    // Needs PostgreSQL's programs. The tests start their own servers.
    name: "connect",
    ...compiled,
    ...offline,
    include: ["test/connect/**/*.test.ts"],
    maxWorkers: 2,
    setupFiles: [OWN_ENVIRONMENT],
    ...timeouts(300_000, 90_000),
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
  ...offline,
  setupFiles: ["test/support/fixed-seed.ts", OWN_ENVIRONMENT],
  ...timeouts(600_000, 120_000),
};

/** These files share their workers, and so load the source once. They must not leave a global changed. */
const shared = { ...common, ...compiled, isolate: false };

/**
 * A file belongs to the first project that includes it. `npm test` runs the projects `quick-*`, and
 * `npm run test:slow` the projects `slow-*`. The last one takes all other files, so none is left out.
 */
const standard = [
  // Only Vitest's own loader can mock a module.
  { ...common, name: "quick-mocked", include: ["test/**/*.mocked.test.ts"] },
  // These use the simulator without `simulate`.
  {
    ...common,
    ...compiled,
    ...computing,
    name: "slow-simulated",
    include: [
      "test/simulation/mirror-*.test.ts",
      "test/simulation/streams-{deployments,faults,held,starts}.test.ts",
    ],
  },
  // `simulate` replaces globals, and tells Ottla's stack frames from the test's by their folder.
  {
    ...common,
    ...computing,
    name: "slow-sandbox",
    include: ["test/{simulation,release/workers}/**/*.test.ts"],
  },
  {
    ...shared,
    ...computing,
    name: "slow-shared",
    include: ["test/{chaos,differential,property,sim}/**/*.test.ts", "test/**/*.slow.test.ts"],
  },
  {
    ...common,
    ...compiled,
    // These measure the heap, count timers, or register OpenTelemetry's global providers.
    name: "quick-isolated",
    include: [
      "test/unit/adapters/http2/*.test.ts",
      "test/unit/api/grpc/{connections,produce-stream,server}.test.ts",
      "test/unit/client/{new-address,observability,send-queue,transactions}.test.ts",
    ],
  },
  {
    ...shared,
    name: "quick-shared",
    include: ["test/{golden,history,smoke,tidy,unit}/**/*.test.ts"],
  },
  { ...common, ...compiled, name: "slow-isolated", include: ["{test,examples}/**/*.test.ts"] },
].map((project, index, all) => ({
  ...project,
  exclude: [
    ...configDefaults.exclude,
    ...[...separate, ...all.slice(0, index)].flatMap(({ include }) => include),
  ],
}));

/** A plain `vitest run` must not start containers or a browser, so the others need `--project`. */
const groups = process.argv.some((word) => word.startsWith("--project"))
  ? [standard, ...separate.map((project) => [project])]
  : [standard];

/** Vitest starts small files last. These take minutes, during which the other workers would be idle. */
const LONGEST = /\/(sim|trust\.slow)\.test\.ts$/;

class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification) => (LONGEST.test(moduleId) ? 0 : 1);
    return (await super.sort(files)).toSorted((left, right) => rank(left) - rank(right));
  }
}

export default defineConfig({
  test: {
    // One more than the cores, because tests also wait. The cap limits the memory of their clusters.
    maxWorkers: Math.min(availableParallelism() + 1, 8),
    reporters: ["default"],
    sequence: { sequencer: LongestFirst },
    // The source is compiled once, at the start of a run.
    watch: false,
    // Groups that run together take turns, because each one fills the machine.
    projects: groups.flatMap((projects, groupOrder) =>
      projects.map(({ plugins, ...test }) => ({
        plugins,
        test: { ...test, sequence: { groupOrder } },
      })),
    ),
  },
});
