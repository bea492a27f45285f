import { describe, expect, it } from "vitest";
import { partitionOfKey } from "../../../src/core/base/murmur2.ts";
import {
  decodeInputNotes,
  decodeStoreNotes,
  withInputNotes,
} from "../../../src/streams/runtime/core/commit-notes.ts";
import { codecs, TestDriver, Topology, topic } from "../../../src/streams/topology/index.ts";

const NUMBERS = { key: codecs.string, value: codecs.json() };
const [input, other, rates, out] = ["in", "other", "rates", "out"].map((name) =>
  topic(name, NUMBERS),
);
const JOIN = { name: "s", withinMs: 999, graceMs: 0, left: NUMBERS.value, right: NUMBERS.value };
/** A key of each partition. */
const KEYS = [0, 1, 2].map((partition) =>
  [..."abcdefghij"].find((key) => partitionOfKey(key, 3) === partition),
);

/** Each holds the result for a record of time 0 until 1,000. */
const STEPS = {
  window: (stream, more) =>
    stream
      .window({ sizeMs: 1_000, graceMs: 0, ...more })
      .count("s")
      .final(),
  session: (stream, more) =>
    stream
      .window({ gapMs: 999, graceMs: 0, ...more })
      .count("s")
      .final(),
  leftJoin: (stream, more, topology) =>
    stream.leftJoin(topology.stream(other), () => 1, { ...JOIN, ...more }),
  timer: (stream, more) =>
    stream.process("s", {
      state: NUMBERS.value,
      onRecord: (_, { timestamp }) => ({ timerMs: timestamp + 1_000 }),
      onTimer: () => ({ emit: [1] }),
      ...more,
    }),
};

function start(build, options = {}) {
  const topology = new Topology();
  build(topology.stream(input, options), topology).to(out);
  const driver = new TestDriver(topology, { partitions: 3 });
  return {
    driver,
    send: (partition, timestamp) =>
      driver.send(input, { key: KEYS[partition], value: 1, timestamp }),
    keys: async () => (await driver.read(out)).map(({ key }) => `p${KEYS.indexOf(key)}`),
  };
}

describe.each(Object.entries(STEPS))("a %s", (_, step) => {
  it("of a quiet partition follows the other partitions", async () => {
    const { keys, send } = start((stream, topology) =>
      step(
        stream.leftJoin(topology.table(rates), () => 1),
        {},
        topology,
      ),
    );
    await send(0, 0);
    await send(1, 999);
    expect(await keys()).toEqual([]);
    await send(2, 1_000);
    expect(await keys()).toContain("p0");
  });

  it("does not follow another partition into the future", async () => {
    const { keys, send } = start((stream, topology) => step(stream, {}, topology), {
      maxAheadMs: 9e15,
    });
    await send(0, Date.now() + 3_600_000);
    await send(1, 9e15);
    expect(await keys()).toEqual([]);
  });

  it.each([false, true])("follows the wall clock on request (keyBy: %s)", async (isMoved) => {
    const { driver, keys, send } = start((stream, topology) =>
      step(
        isMoved ? stream.keyBy("k", () => KEYS[0], NUMBERS) : stream,
        { closeAfterIdleMs: 100 },
        topology,
      ),
    );
    for (const timestamp of [0, 50_000]) {
      await send(0, timestamp);
      await driver.idle(999);
      expect(await keys()).toEqual([]);
      await driver.idle(1);
      expect(await keys()).toEqual(["p0"]);
    }
  });
});

it("partitions that are loaded one after the other lose nothing", async () => {
  const { driver, keys, send } = start((stream) => STEPS.window(stream, {}));
  for (const partition of [0, 1])
    for (const timestamp of [0, 1_000, 9_000]) await send(partition, timestamp);
  expect([await keys(), driver.dropped.late]).toEqual([["p0", "p0", "p1", "p1"], 0]);
});

it("a periodic timer's results do not count as input for the windows after it", async () => {
  const closeAfterIdleMs = 3_000;
  const onTimer = ({ timestamp }) => ({ emit: [1], timerMs: timestamp + 1_000 });
  const { driver, send } = start((stream) =>
    STEPS.timer(stream, { onTimer, closeAfterIdleMs })
      .window({ sizeMs: 100, graceMs: 0, closeAfterIdleMs })
      .count("short")
      .final()
      .keyBy("k", () => "all", NUMBERS)
      .window({ sizeMs: 5_000, graceMs: 0, closeAfterIdleMs })
      .count("long")
      .final(),
  );
  await send(0, 0);
  for (let second = 0; second < 16; second++) await driver.idle(1_000);
  expect((await driver.read(out)).map(({ value }) => value.value)).toEqual([4, 5, 5]);
});

it("a step that holds no results refuses closeAfterIdleMs", () => {
  const stream = new Topology().stream(input);
  expect(() => stream.join(stream, () => 1, { ...JOIN, closeAfterIdleMs: 1 })).toThrow(
    /only a leftJoin/,
  );
  expect(() => STEPS.timer(stream, { onTimer: undefined, closeAfterIdleMs: 1 })).toThrow(/onTimer/);
});

it("commit metadata keeps an input's notes, and tells when 0.4.0 has open steps", () => {
  const notes = {
    time: "a,b",
    offset: 7,
    hasWaitingRecords: true,
    open: [{ id: 5, positionMs: 0 }],
    outputs: [9, 4],
  };
  const metadata = withInputNotes("streams/1 n:T:3", notes);
  expect(decodeInputNotes(metadata)).toEqual(notes);
  expect(decodeStoreNotes(metadata)).toEqual([{ store: "n", topicId: "T", end: 3 }]);
  // 0.6.0 repeats a store's name in the word for waiting records, and flags open steps.
  const stored = metadata.replace("waiting", "n").replace(":7 : :", ":7 :0 :");
  expect(stored).toContain(" n::Infinity :a,b :7 :0 :");
  expect(decodeInputNotes(stored)).toEqual(notes);
  expect(decodeStoreNotes(stored)).toEqual(decodeStoreNotes(metadata));
  expect(decodeInputNotes("streams/1 n:T:3 :a :7").open).toEqual([]);
  expect(decodeInputNotes("streams/1 n:T:3 :a :7 :1.5").open).toBeUndefined();
});
