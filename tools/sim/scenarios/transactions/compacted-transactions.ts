/**
 * A replica goes away with the records of an open transaction, which is then aborted. It stays away
 * for longer than `delete.retention.ms`, while the others compact their logs.
 */
import type { BrokerId } from "../../../../src/core/model/ids.ts";
import { kindOf } from "../../observers/logs/observed-outcomes.ts";
import { type Script, scenario } from "../script/script.ts";
import { ScriptedTransactor, TRANSACTIONAL, untilMarked } from "../script/scripted-transactions.ts";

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
  async (script) => {
    const producer = await ScriptedTransactor.start(script, "ledger", { flow: 1 });
    // Whole segments of keys that are never updated: only the transaction needs cleaning there.
    for (let index = 0; index < 12; index++) await producer.send(`unique-${index}`.padEnd(60));
    await producer.send("a=committed");
    await producer.commit();
    await churn(script, 3);
    await producer.send("a=aborted", "b=aborted");
    await churn(script, 2);

    script.kill(AWAY);
    await script.untilIsr(2, 3);
    await producer.abort();
    await producer.send("c=committed");
    await producer.commit();
    await untilMarked(script);
    await churn(script, 4);
    script.expectEqual("the leader keeps the markers that are needed", markersCount(script, 2), 2);

    script.start(AWAY);
    await script.untilAtRest();
    script.kill(2);
    await script.untilLeader(AWAY);
    const wanted = ["a=committed", "c=committed"];
    script.expectEqual("the returning replica's values", await values(script), wanted);
    script.start(2);
    await script.untilAtRest();
    await churn(script, 4);
    for (const id of script.replicas) {
      script.expectEqual(`broker ${id} keeps only the last marker`, markersCount(script, id), 1);
    }
    script.expectEqual("the values without markers", await values(script), wanted);
  },
);

/** Each round fills more than a segment with one key, and gives the cleaners time to run. */
async function churn(script: Script, roundsCount: number): Promise<void> {
  for (let round = 0; round < roundsCount; round++) {
    for (let index = 0; index < 8; index++) {
      const value = `filler ${script.logEnd(script.leader)}`.padEnd(60);
      await script.deliver(script.clients.prepare(value, { key: "filler", producer: PLAIN }));
    }
    script.clients.forget();
    await script.wait(300);
  }
}

function markersCount(script: Script, id: BrokerId): number {
  const batches = script.log(id)?.batches ?? [];
  return batches.filter((batch) => kindOf(batch.compacted ?? batch) === "marker").length;
}

async function values(script: Script): Promise<readonly string[]> {
  return (await script.everything()).filter((value) => value.includes("="));
}
