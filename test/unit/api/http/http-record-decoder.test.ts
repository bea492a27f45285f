/** What decoding costs in requests to the registry's leader. */
import { expect, test, vi } from "vitest";
import { RecordDecoder } from "../../../../src/api/http/v1/records/record-decoder.ts";
import { RegistryState } from "../../../../src/core/registry/state.ts";
import type { Ports } from "../../../../src/ports/ports.ts";
import { frame } from "../../../../src/schema/framing.ts";

function setUp(catchUp: () => Promise<unknown> = async () => {}) {
  const state = new RegistryState(() => "");
  const time = { nowMs: 0, expire: () => {} };
  const after = (_ms: number, expire: () => void) => {
    time.expire = expire;
    return { cancel: () => {} };
  };
  const ports = { clock: { monotonicMs: () => time.nowMs }, timers: { after } };
  const current = vi.fn(() => catchUp().then(() => state));
  const session = { current, known: () => state, source: vi.fn(), rights: { reads: () => true } };
  const open = vi.fn(async () => ({ session, worker: { decode: vi.fn() } }));
  const share = { add: vi.fn(), set: vi.fn(), signal: new AbortController().signal };
  const owner = { caller: "", connection: 1 };
  const options = { topic: "t", ports: ports as unknown as Ports, owner, share, open };
  return { decoder: new RecordDecoder(options), current, open, time };
}

const recordOf = (value: Buffer | null) => {
  return { topic: "t", partition: 0, offset: 0, timestamp: 0, key: null, value, headers: [] };
};
const UNKNOWN = Array.from({ length: 500 }, (_, at) => recordOf(frame(at + 1, Buffer.of(7))));

test("text, tombstones, short values and small numbers do not load the registry", async () => {
  const { decoder, open } = setUp();
  const values = [Buffer.from("a"), null, Buffer.of(0, 0, 0, 9), Buffer.of(0, 0, 0, 0, 0, 0, 0, 9)];
  expect(await decoder.decode(values.map(recordOf))).toEqual([{}, {}, {}, {}]);
  expect(open).not.toHaveBeenCalled();
});

test("unknown ids share one request, which is repeated only for a new id or after a time", async () => {
  const { current, decoder, time } = setUp();
  expect((await decoder.decode(UNKNOWN))[4]?.value?.schema.error).toMatch("5 is not registered");
  expect((await decoder.forSearch(UNKNOWN, "value"))[4]?.error).toMatch("5 is not registered");
  expect(current).toHaveBeenCalledTimes(1);
  time.nowMs += 5_000;
  await decoder.decode(UNKNOWN);
  await decoder.decode([recordOf(frame(900, Buffer.of()))]);
  expect(current).toHaveBeenCalledTimes(3);
});

test("without a leader, records come with the reason, and a filter on them fails", async () => {
  const { current, decoder, time } = setUp(() => new Promise(() => {}));
  const decoding = decoder.decode(UNKNOWN);
  await vi.waitFor(() => expect(current).toHaveBeenCalled());
  time.expire();
  expect((await decoding)[0]?.value?.schema.error).toMatch("registry is unavailable");
  await expect(decoder.forSearch(UNKNOWN, "value")).rejects.toMatchObject({
    code: "LEADER_NOT_AVAILABLE",
  });
  expect((await decoder.forSearch(UNKNOWN, "key")).filter(Boolean)).toEqual([]);
});
