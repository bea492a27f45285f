import { PassThrough } from "node:stream";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { DataFrames } from "../../../../src/adapters/grpc/data-frames.ts";

const [DATA, PING, WINDOW_UPDATE] = [0, 6, 8];

function frame(type: number, payload: Iterable<number>, { flags = 0, id = 1 } = {}): Buffer {
  const bytes = [...payload];
  return Buffer.from([0, bytes.length >> 8, bytes.length, type, flags, 0, 0, 0, id, ...bytes]);
}

function open(windowBytes = 1_000_000) {
  const sent: Buffer[] = [];
  const socket = Object.assign(new PassThrough(), { write: (bytes: Buffer) => sent.push(bytes) });
  socket.on("error", () => undefined);
  const frames = new DataFrames(socket, windowBytes);
  const payload: number[] = [];
  frames.onPayload = (bytes) => payload.push(...bytes);
  return { frames, socket, sent, payload, receive: (bytes: Buffer) => socket.emit("data", bytes) };
}

test("separates payloads from the session's frames, however the bytes are cut", async () => {
  const one = fc.tuple(fc.constantFrom(DATA, PING), fc.uint8Array({ maxLength: 20 }));
  const property = fc.property(fc.array(one), fc.integer({ min: 1, max: 50 }), (all, size) => {
    const { frames, payload, receive } = open();
    const update = frame(WINDOW_UPDATE, [0, 0, 0, 1]);
    const stream = Buffer.concat([
      ...all.flatMap(([type, bytes]) => [frame(type, bytes), update]),
      frame(DATA, [7], { flags: 1 }),
    ]);
    for (let at = 0; at < stream.length; at += size) receive(stream.subarray(at, at + size));
    const of = (type: number) => all.filter((each) => each[0] === type).map((each) => each[1]);
    expect(payload).toEqual([...Buffer.concat(of(DATA)), 7]);
    const passed = [...of(PING).map((bytes) => frame(PING, bytes)), frame(DATA, [], { flags: 1 })];
    expect(frames.read(frames.readableLength)).toEqual(Buffer.concat(passed));
  });
  await fc.assert(property, { seed: 44, numRuns: 200 });
});

test("sends only what both of the peer's windows allow", () => {
  const { frames, sent, receive } = open();
  const sizes = () => sent.splice(0).map(({ length }) => length - 9);
  frames.send(Buffer.alloc(70_000), () => undefined);
  expect(sizes()).toEqual([]);
  frames.allow(20_000);
  expect(sizes()).toEqual([16_384, 3_616]);
  receive(frame(WINDOW_UPDATE, [0, 1, 0, 0]));
  expect(sizes()).toEqual([16_384, 16_384, 12_767]);
  receive(frame(WINDOW_UPDATE, [0, 1, 0, 0], { id: 0 }));
  expect(sizes()).toEqual([4_465]);
});

test("renews its own windows when half is used", () => {
  const { sent, receive } = open(10);
  receive(frame(DATA, [1, 2, 3, 4]));
  expect(sent).toEqual([]);
  receive(frame(DATA, [5, 6]));
  expect(sent).toEqual([
    Buffer.concat([0, 1].map((id) => frame(WINDOW_UPDATE, [0, 0, 0, 6], { id }))),
  ]);
});

test("renews its windows when a smaller one is used up already", () => {
  const { frames, sent, receive } = open(100);
  receive(frame(DATA, [1, 2, 3, 4]));
  frames.resize(4);
  expect(sent).toEqual([
    Buffer.concat([0, 1].map((id) => frame(WINDOW_UPDATE, [0, 0, 0, 4], { id }))),
  ]);
});

test.each([
  ["padding", frame(DATA, [0, 1], { flags: 8 })],
  ["another stream", frame(DATA, [1], { id: 3 })],
  ["a long window update", frame(WINDOW_UPDATE, [0, 0, 0, 0, 1])],
  ["another protocol", Buffer.from("HTTP/1.1 400 Bad Request")],
])("breaks the connection at %s", (_, bytes) => {
  const { socket, payload, receive } = open();
  receive(bytes);
  expect(socket.errored?.message).toContain("unexpected HTTP/2 frame");
  expect(payload).toEqual([]);
});
