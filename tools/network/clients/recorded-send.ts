/** One send with acks=all and without duplicates, written into the history. */
import type { TopicPartition } from "../../../src/client/index.ts";
import type { HistoryWriter } from "../../history/format.ts";
import { keyOf } from "./workload.ts";

export interface Send extends TopicPartition {
  /** The client's name in the history. */
  readonly process: string;
  /** The value is padded to this size. */
  readonly bytes?: number;
  readonly txn?: string;
}

/** `write` resolves with the record's offset, or -1 if it is unknown. Its rejection is passed on. */
export async function recordedSend(
  history: HistoryWriter,
  send: Send,
  write: (value: string) => Promise<number>,
): Promise<void> {
  const { bytes = 0, process: p, txn } = send;
  const value = `${p}/${history.count}`;
  const record = { key: keyOf(send), value, ...(txn !== undefined && { txn }) };
  const of = history.write({
    p,
    type: "invoke",
    f: "send",
    acks: "all",
    idempotent: true,
    ...record,
  });
  try {
    const offset = await write(value.padEnd(bytes));
    history.write({ p, type: "ok", f: "send", of, ...(offset >= 0 && { offset }) });
  } catch (thrown) {
    history.write({ p, type: "info", f: "send", of, error: String(thrown) });
    throw thrown;
  }
}
