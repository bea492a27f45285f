/** The memory limit of Send and SendStream, with a gateway whose writes complete on request. */
import { expect, test, vi } from "vitest";
import type { RecordsCall } from "../../../../src/api/grpc/records/call.ts";
import { RECORDS_LIMITS } from "../../../../src/api/grpc/records/limits.ts";
import { SendMemory, serveSend, serveSendStream } from "../../../../src/api/grpc/records/send.ts";
import { type Batch, settlementOf } from "../../../../src/client/producer/send-jobs.ts";
import { ottla } from "../../../../src/gen/ottla.js";

// The gateway sends through this function, which takes only a real producer.
vi.mock("../../../../src/client/producer/producer.ts", () => ({
  sendWith: (producer, _record, acknowledge) => acknowledge(producer.append(), 0),
}));

const REQUEST = Buffer.from(
  ottla.v1.SendRequest.encode({
    topic: "t",
    records: [{ value: Buffer.alloc(RECORDS_LIMITS.sendBytes - 1_000) }],
  }).finish(),
);
const FITTING_COUNT = RECORDS_LIMITS.sendingBytes / RECORDS_LIMITS.sendBytes;

test("at the memory limit Send is refused and SendStream waits, and every share is returned", async () => {
  const memory = new SendMemory();
  const writes: (() => void)[] = [];
  const append = (): Batch => {
    const queue = { topic: "t", partition: 0 };
    const batch = { queue, recordsCount: 1, offsetOf: () => 0, timestampOf: () => 0 } as never;
    writes.push(() => settlementOf(batch).settle());
    return batch;
  };
  const producer = { append };
  const gateway = {
    ports: { turns: { isSpent: false } },
    topic: async () => ({ partitions: [{}] }),
    recordCheck: () => () => undefined,
    withProducer: (_caller: unknown, _acks: unknown, work: (each: object) => unknown) =>
      work(producer),
  };
  const start = (serve: typeof serveSend) => {
    const ended = new AbortController();
    const [write, fail, pause, resume, drained] = Array.from({ length: 5 }, () => vi.fn());
    const stream = { write, fail, pause, resume, drained };
    const call = { gateway, stream, signal: ended.signal } as unknown as RecordsCall;
    const handlers = serve(call, memory);
    void handlers.onMessage(REQUEST);
    return { ...stream, ended, answered: () => handlers.answered?.() };
  };
  const admitted = Array.from({ length: FITTING_COUNT }, () => start(serveSend));
  const refused = start(serveSend);
  const [abandoned, waiting] = [start(serveSendStream), start(serveSendStream)];
  await refused.answered();
  expect(refused.fail?.mock.lastCall?.[0].code).toBe("THROTTLING_QUOTA_EXCEEDED");
  await vi.waitFor(() => expect(writes).toHaveLength(FITTING_COUNT));
  expect(waiting.resume).not.toHaveBeenCalled();

  abandoned.ended.abort();
  for (const complete of writes.splice(0)) complete();
  await Promise.all([...admitted, abandoned].map((each) => each.answered()));
  await vi.waitFor(() => expect(waiting.resume).toHaveBeenCalled());
  expect(writes).toHaveLength(1);
  writes[0]?.();
  await waiting.answered();
  expect(waiting.write).toHaveBeenCalledOnce();
  expect(memory.take(RECORDS_LIMITS.sendingBytes)).toBe(true);
});
