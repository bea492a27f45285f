/**
 * A replica goes away with the records of an open transaction, which is then aborted. It stays away
 * for longer than `delete.retention.ms`, while the others compact their logs.
 */
import type { BrokerId } from "../../../src/model/ids.ts";
import { kindOf } from "../cluster/observed-outcomes.ts";
import { type Story, scenario } from "./story.ts";
import { StoryTransactor, TRANSACTIONAL, untilMarked } from "./story-transactions.ts";

const AWAY = 4;
const PLAIN = { producerId: -1, producerEpoch: -1, sequence: -1 };

export const compactedTransactions = scenario(
  "replica-away-with-aborted-records",
  "a marker stays until every replica has cleaned its transaction, and no aborted record is read",
  {
    ...TRANSACTIONAL,
    replicas: [2, AWAY, 3],
    configs: {
      "cleanup.policy": "compact",
      "internal.segment.bytes": "700",
      "min.cleanable.dirty.ratio": "0",
      "delete.retention.ms": "100",
    },
    properties: { ...TRANSACTIONAL.properties, "log.cleaner.backoff.ms": "50" },
  },
  async (story) => {
    const producer = await StoryTransactor.start(story, "ledger", { flow: 1 });
    // Whole segments of keys that are never updated: only the transaction needs cleaning there.
    for (let index = 0; index < 12; index++) await producer.send(`unique-${index}`.padEnd(60));
    await producer.send("a=committed");
    await producer.commit();
    await churn(story, 3);
    await producer.send("a=aborted", "b=aborted");
    await churn(story, 2);

    story.kill(AWAY);
    await story.untilIsr(2, 3);
    await producer.abort();
    await producer.send("c=committed");
    await producer.commit();
    await untilMarked(story);
    await churn(story, 4);
    story.expectEqual("the leader keeps the markers that are needed", markersCount(story, 2), 2);

    story.start(AWAY);
    await story.untilAtRest();
    story.kill(2);
    await story.untilLeader(AWAY);
    const wanted = ["a=committed", "c=committed"];
    story.expectEqual("the returning replica's values", await values(story), wanted);
    story.start(2);
    await story.untilAtRest();
    await churn(story, 4);
    for (const id of story.replicas) {
      story.expectEqual(`broker ${id} keeps only the last marker`, markersCount(story, id), 1);
    }
    story.expectEqual("the values without markers", await values(story), wanted);
  },
);

/** Each round fills more than a segment with one key, and gives the cleaners time to run. */
async function churn(story: Story, roundsCount: number): Promise<void> {
  for (let round = 0; round < roundsCount; round++) {
    for (let index = 0; index < 8; index++) {
      const value = `filler ${story.logEnd(story.leader)}`.padEnd(60);
      await story.deliver(story.clients.prepare(value, { key: "filler", producer: PLAIN }));
    }
    story.clients.forget();
    await story.wait(300);
  }
}

function markersCount(story: Story, id: BrokerId): number {
  const batches = story.log(id)?.batches ?? [];
  return batches.filter((batch) => kindOf(batch.compacted ?? batch) === "marker").length;
}

async function values(story: Story): Promise<readonly string[]> {
  return (await story.everything()).filter((value) => value.includes("="));
}
