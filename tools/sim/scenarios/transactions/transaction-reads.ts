/** What read_committed consumers get, and what they are told about offsets. */
import type { ListOffsetOne } from "../../../../src/server/operations/fetch/offsets-api.ts";
import { type Script, scenario } from "../script/script.ts";
import {
  expectCommitted,
  PARTITION,
  readWithKafka,
  ScriptedTransactor,
  TRANSACTIONAL,
  untilMarked,
} from "../script/scripted-transactions.ts";

const [LATEST, EARLIEST] = [-1, -2];

async function listOffset(
  script: Script,
  item: Omit<ListOffsetOne, "topic" | "partition">,
): Promise<number | undefined> {
  const call = script.clients.call(script.leader, "list offsets", (api) =>
    api.listOffsets([{ ...PARTITION, isolationLevel: "read_committed", ...item }]),
  );
  await script.until("the offset is listed", () => call.settled);
  return call.value?.[0]?.offset;
}

export const abortedIndexSurvivesRestarts = scenario(
  "aborted-index-survives-restarts",
  "interleaved aborts stay hidden when their markers are segments later, and after every broker restarts",
  { ...TRANSACTIONAL, configs: { "internal.segment.bytes": "300" } },
  async (script) => {
    const long = await ScriptedTransactor.start(script, "long", { flow: 1 });
    const short = await ScriptedTransactor.start(script, "short", { flow: 2 });
    await long.send("long aborted");
    for (const round of [1, 2, 3]) {
      await short.send(`aborted ${round}`);
      await short.abort();
      await short.send(`m${round}`);
      await short.commit();
    }
    await long.abort();
    await long.send("m4");
    await long.commit();
    const values = ["m1", "m2", "m3", "m4"];
    await expectCommitted(script, values);
    for (const id of script.replicas) await script.stop(id);
    script.start(...script.replicas);
    await script.untilAtRest();
    await expectCommitted(script, values);
    script.expectEqual("one batch at a time", await readWithKafka(script, 0, 1), values);
  },
);

export const offsetsOfAnOpenTransaction = scenario(
  "offsets-of-an-open-transaction",
  "ListOffsets ends at the last stable offset, and lag does not count markers or aborted records",
  TRANSACTIONAL,
  async (script) => {
    const producer = await ScriptedTransactor.start(script, "ledger", { flow: 2 });
    await script.produce("plain");
    await producer.send("aborted");
    script.expectEqual("the end is stable", await listOffset(script, { timestamp: LATEST }), 1);
    script.expectEqual("so are the records", await readWithKafka(script), ["plain"]);
    await producer.abort();
    await untilMarked(script);
    script.expectEqual("the end moves on", await listOffset(script, { timestamp: LATEST }), 3);
    const next = await listOffset(script, { timestamp: EARLIEST, fromOffset: 1 });
    script.expectEqual("no record waits behind the first", next, 3);
  },
);
