/** What read_committed consumers get, and what they are told about offsets. */
import type { ListOffsetOne } from "../../../src/broker/fetch/offsets-api.ts";
import { type Story, scenario } from "./story.ts";
import {
  expectCommitted,
  PARTITION,
  readWithKafka,
  StoryTransactor,
  TRANSACTIONAL,
  untilMarked,
} from "./story-transactions.ts";

const [LATEST, EARLIEST] = [-1, -2];

async function listOffset(
  story: Story,
  item: Omit<ListOffsetOne, "topic" | "partition">,
): Promise<number | undefined> {
  const call = story.clients.call(story.leader, "list offsets", (api) =>
    api.listOffsets([{ ...PARTITION, isolationLevel: "read_committed", ...item }]),
  );
  await story.until("the offset is listed", () => call.settled);
  return call.value?.[0]?.offset;
}

export const abortedIndexSurvivesRestarts = scenario(
  "aborted-index-survives-restarts",
  "interleaved aborts stay hidden when their markers are segments later, and after every broker restarts",
  { ...TRANSACTIONAL, configs: { "internal.segment.bytes": "300" } },
  async (story) => {
    const long = await StoryTransactor.start(story, "long", { flow: 1 });
    const short = await StoryTransactor.start(story, "short", { flow: 2 });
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
    await expectCommitted(story, values);
    for (const id of story.replicas) await story.stop(id);
    story.start(...story.replicas);
    await story.untilAtRest();
    await expectCommitted(story, values);
    story.expectEqual("one batch at a time", await readWithKafka(story, 0, 1), values);
  },
);

export const offsetsOfAnOpenTransaction = scenario(
  "offsets-of-an-open-transaction",
  "ListOffsets ends at the last stable offset, and lag does not count markers or aborted records",
  TRANSACTIONAL,
  async (story) => {
    const producer = await StoryTransactor.start(story, "ledger", { flow: 2 });
    await story.produce("plain");
    await producer.send("aborted");
    story.expectEqual("the end is stable", await listOffset(story, { timestamp: LATEST }), 1);
    story.expectEqual("so are the records", await readWithKafka(story), ["plain"]);
    await producer.abort();
    await untilMarked(story);
    story.expectEqual("the end moves on", await listOffset(story, { timestamp: LATEST }), 3);
    const next = await listOffset(story, { timestamp: EARLIEST, fromOffset: 1 });
    story.expectEqual("no record waits behind the first", next, 3);
  },
);
