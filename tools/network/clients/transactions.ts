/** A transactional producer. Each transaction writes to every partition, and some abort on purpose. */
import type { Producer } from "../../../src/client/index.ts";
import { recordedSend } from "./recorded-send.ts";
import { partitionsOf, type Shared, sdkOptions, TOPICS } from "./workload.ts";

const p = "transactor";
const PAUSE_MS = 600;
const ABORT_ONE_IN = 5;
const ON_PURPOSE = new Error("the transaction is aborted on purpose");

export async function transact(shared: Shared): Promise<void> {
  const { access, history, pace, progress, sdk, troubles } = shared;
  const committed = progress.track("transactions commit");
  const connect = (): Producer => {
    const made = new sdk.Producer({ ...sdkOptions(access), transactionalId: p });
    troubles.watch(p, made);
    return made;
  };
  let producer = connect();
  for (let count = 1; await pace.next(PAUSE_MS); count++) {
    const txn = `${p}/t${count}`;
    const beganMs = performance.now();
    const of = history.write({ p, type: "invoke", f: "txn", txn });
    try {
      await producer.transaction(async (transaction) => {
        const sends = partitionsOf([TOPICS.transfers]).map((target) =>
          recordedSend(
            history,
            { ...target, process: p, txn },
            async (value) => (await transaction.send({ ...target, value })).offset,
          ),
        );
        await Promise.all(sends);
        if (count % ABORT_ONE_IN === 0) throw ON_PURPOSE;
        history.write({ p, type: "info", f: "committing", txn });
      });
      history.write({ p, type: "ok", f: "txn", of });
      committed(beganMs);
    } catch (thrown) {
      const { code } = thrown as { readonly code?: string };
      const type = code === "TRANSACTION_OUTCOME_UNKNOWN" ? "info" : "fail";
      history.write({ p, type, f: "txn", of, error: String(thrown) });
      if (thrown !== ON_PURPOSE) troubles.add("failed operation", p, thrown);
      if (code === "PRODUCER_FENCED") {
        await producer.close();
        producer = connect();
      }
    }
  }
  await producer.close();
}
