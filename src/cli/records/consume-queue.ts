/** `ottla consume --queue`: prints records as a member of a share group. */
import type { IsolationLevel } from "../../client/index.ts";
import { toOttlaError } from "../../core/model/errors.ts";
import { onStopSignals } from "../../main/stop-signals.ts";
import type { ClusterOptions } from "../common.ts";
import { note } from "../output.ts";
import type { RecordDecoder } from "../schema/record-codec.ts";
import type { BatchPrinter } from "./batch-printer.ts";

export interface QueueReading {
  readonly topics: readonly string[];
  readonly groupId: string;
  /** These two are stored for the whole group, so they are undefined unless the user gave them. */
  readonly autoOffsetReset: "earliest" | "latest" | undefined;
  readonly isolationLevel: IsolationLevel | undefined;
  readonly maxMessages: number | undefined;
  readonly decoder: RecordDecoder | undefined;
  readonly printer: BatchPrinter;
}

/** On a stop, output counts as printed only if it is read within this time. */
const PRINTED_MS = 1_000;

/** Accepts each record once it is written. */
export async function consumeQueue(reading: QueueReading, options: ClusterOptions): Promise<void> {
  const { autoOffsetReset, decoder, groupId, isolationLevel, printer, topics } = reading;
  const { QueueConsumer } = await import("../../client/index.ts");
  await using queue = new QueueConsumer({
    bootstrapServers: options.bootstrapServer,
    ...options.security,
    groupId,
    topics,
    autoOffsetReset,
    isolationLevel,
  });
  queue.on("error", ({ error, operation }) => {
    if (operation !== "acknowledge") return;
    note(`a printed record may be delivered again: ${toOttlaError(error).message}`);
  });
  if (process.stderr.isTTY) note(`Taking records from share group ${groupId}.`);
  let left = reading.maxMessages ?? Number.POSITIVE_INFINITY;
  const printAll = async (): Promise<void> => {
    for await (const message of queue) {
      const records = decoder === undefined ? [message] : await decoder.decode([message]);
      await printer.print(records);
      void message.ack();
      if (--left === 0) return;
    }
  };
  await new Promise<void>((resolve, reject) => {
    const onStop = (): void => {
      queue.close({ timeoutMs: PRINTED_MS }).then(resolve, reject);
    };
    onStopSignals({ onStop });
    printAll().then(resolve, reject);
  });
}
