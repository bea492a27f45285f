/** For scenarios and tests that call a broker directly, without a listener. */
import { anonymousCaller } from "../../../src/server/operations/caller.ts";
import type { ClientWriter, ProduceSender } from "../../../src/server/operations/produce/writer.ts";

/** A connection that stays open and ignores backpressure. */
export function newSender(): ProduceSender {
  return { closed: false, setBackpressure: () => undefined };
}

/** A leader keeps only each sender's order, so writers share this one unless they bring their own. */
const SHARED_SENDER = newSender();

export function clientWriter(change: Partial<ClientWriter> = {}): ClientWriter {
  return {
    kind: "kafka-client",
    caller: anonymousCaller("PLAINTEXT", "10.0.0.1"),
    sender: SHARED_SENDER,
    ...change,
  };
}
