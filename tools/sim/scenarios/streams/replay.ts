/** Input that would be read again, because its offsets were rewound or are missing. */
import assert from "node:assert/strict";
import { resetApplication, Topology } from "../../../../src/streams/index.ts";
import type { Scenario } from "../scenario.ts";
import { collecting, LEDGER, setOffset } from "./continuity.ts";
import { numbers, type Running, type Stage, SUM, streamsScenario } from "./stage.ts";
import { create, write } from "./time.ts";

const { key, value } = numbers("in");

function start(stage: Stage, topology: Topology): Running {
  return stage.start("one", topology, collecting([]));
}

async function runUntil(stage: Stage, topology: Topology, ...added: number[]): Promise<void> {
  const expected = [...stage.output, ...added];
  const { app } = start(stage, topology);
  await stage.outputIs(...expected);
  await app.close();
}

/** Its second version counts the records in windows. */
function versioned(shape: "keyBy" | "merge" | "stateless", version: 1 | 2): Topology {
  const topology = new Topology();
  const input = topology.stream(numbers("in"));
  let stream =
    shape === "keyBy"
      ? input.keyBy("all", () => "a", { key, value })
      : input.merge(topology.stream(numbers("more")));
  if (shape !== "stateless")
    stream = stream.leftJoin(topology.table(numbers("rates")), (each) => each);
  if (version === 2)
    stream = stream
      .window({ sizeMs: 100, graceMs: 0 })
      .count("n")
      .final()
      .map((window) => window.value);
  stream.to(numbers("out"));
  return topology;
}

async function runAndRewind(stage: Stage, topology: Topology, ...more: number[]): Promise<void> {
  await create(stage, 1, "in", "more", "rates");
  await write(stage, "in", 0, [10, 20, 110]);
  for (const time of more) await write(stage, "more", 0, [time]);
  await runUntil(stage, topology, 10, 20, 110, ...more);
  await setOffset(stage, "in", 0);
}

export const REPLAY_SCENARIOS: readonly Scenario[] = [
  streamsScenario(
    "rewind-through-a-key-by",
    "an input is not read again for a window after a keyBy that has run",
    async (stage) => {
      await runAndRewind(stage, versioned("keyBy", 1));
      await stage.stops(
        start(stage, versioned("keyBy", 2)),
        /be late after app-all.*streams reset/,
      );
      await runUntil(stage, versioned("keyBy", 1), 10, 20, 110);
      await resetApplication({ ...stage.options, applicationId: "app" });
      await runUntil(stage, versioned("keyBy", 2), 2);
    },
  ),

  streamsScenario(
    "rewind-of-a-shared-time",
    "inputs that share an added window are rewound together",
    async (stage) => {
      await runAndRewind(stage, versioned("merge", 1), 120);
      await stage.stops(start(stage, versioned("merge", 2)), /more-0 keeps its event time/);
      await setOffset(stage, "more", 0);
      await runUntil(stage, versioned("merge", 2), 2);
    },
  ),

  streamsScenario(
    "rewind-for-the-first-store",
    "the event time of a stateless version makes no record late",
    async (stage) => {
      await runAndRewind(stage, versioned("stateless", 1), 120);
      await runUntil(stage, versioned("stateless", 2), 2);
    },
  ),

  streamsScenario(
    "some-offsets-missing",
    "missing offsets cause a warning at the first start without a ledger, and an error afterwards",
    async (stage) => {
      const topology = new Topology();
      topology
        .stream(numbers("in"))
        .merge(topology.stream(numbers("more")))
        .keyBy("all", () => "a", { key, value })
        .aggregate("sums", SUM)
        .toStream()
        .to(numbers("out"));
      await create(stage, 3, "in", "more");
      await write(stage, "in", 0, [10]);
      await runUntil(stage, topology, 10);
      // Release 0.3.0 kept no ledger, and committed no offset for a partition that it had not read.
      const unread = [
        ...[1, 2].map((partition) => ({ topic: "in", partition })),
        ...[0, 1, 2].map((partition) => ({ topic: "more", partition })),
      ];
      await stage.admin.deleteTopics([LEDGER]);
      await stage.admin.deleteGroupOffsets("app", unread);
      await write(stage, "in", 1, [20]);
      await write(stage, "more", 0, [30]);
      const warnings: string[] = [];
      const { app } = stage.start("one", topology, collecting(warnings));
      await stage.until(() => stage.output.at(-1), 60);
      await app.close();
      assert.match(warnings.join("\n"), /offsets of in were .* partitions 1 before/);
      assert.match(warnings.join("\n"), /offsets of more were .* partitions 0 before/);
      await stage.admin.deleteGroupOffsets("app", unread);
      await stage.stops(start(stage, topology), /no committed offset for .*--offsets/);
    },
  ),
];
