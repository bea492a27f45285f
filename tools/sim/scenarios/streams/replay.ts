/** Input that would be read again, because its offsets were rewound or are missing. */
import { resetApplication, Topology } from "../../../../src/streams/index.ts";
import type { Scenario } from "../scenario.ts";
import { collecting, LEDGER, REPARTITION, setOffset } from "./continuity.ts";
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
      .window({ sizeMs: 100 })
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

/** Release 0.3.0 kept no ledger, and committed no offset for a partition that it had not read. */
async function forget(stage: Stage, topic: string, partition: number): Promise<void> {
  await stage.admin.deleteTopics([LEDGER]);
  await stage.admin.deleteGroupOffsets("app", [{ topic, partition }]);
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
    "without a ledger, a partition that lacks its offset is read only if it left no trace",
    async (stage) => {
      const topology = new Topology();
      topology
        .stream(numbers("in"))
        .filter((each) => each !== 5)
        .keyBy("all", () => "a", { key, value })
        .aggregate("sums", SUM)
        .toStream()
        .to(numbers("out"));
      const readsAnew = async (partition: number, times: number[], sum: number): Promise<void> => {
        await forget(stage, "in", partition);
        await write(stage, "in", partition, times);
        await runUntil(stage, topology, sum);
      };
      await create(stage, 4, "in");
      await write(stage, "in", 0, [10]);
      await runUntil(stage, topology, 10);
      // The number of repartitioned records shows that this one is unread, and then their timestamps do.
      await readsAnew(1, [5, 10], 20);
      await readsAnew(2, [7], 27);
      const read = (await stage.admin.listGroupOffsets("app")).filter(
        ({ topic }) => topic === REPARTITION,
      );
      await stage.admin.deleteRecords(
        read.map(({ offset, partition, topic }) => ({ topic, partition, beforeOffset: offset })),
      );
      // Only the state's event time is left to show it.
      await readsAnew(3, [20], 47);
      await forget(stage, "in", 1);
      await stage.stops(start(stage, topology), /count twice.*reset-offsets app --topic in:1"/);
      await stage.admin.alterGroupOffsets("app", [{ topic: "in", partition: 1, offset: 2 }]);
      await write(stage, "in", 1, [30]);
      await runUntil(stage, topology, 77);
    },
  ),

  streamsScenario(
    "one-input-missing",
    "without a ledger, another input's offsets do not vouch for a task's state",
    async (stage) => {
      await create(stage, 1, "in", "more");
      await write(stage, "in", 0, [10, 110]);
      await write(stage, "more", 0, [20]);
      const topology = versioned("stateless", 2);
      await runUntil(stage, topology, 2);
      await forget(stage, "more", 0);
      await stage.stops(start(stage, topology), /no committed offset for more.*if it is new/);
    },
  ),
];
