/** The generator of the everyday loads, against a mock broker. */
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { spread } from "../../../bench/peers/everyday.ts";
import { type Repetition, repeatProduce } from "../../../bench/peers/repeater.ts";
import { concatBytes } from "../../../src/core/base/bytes.ts";
import { encodeResponse } from "../../../src/core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../../src/core/kafka-wire/reader.ts";

function responseOf(...errorCodes: number[]): Uint8Array {
  const partitionResponses = errorCodes.map((errorCode, index) => ({
    index,
    errorCode,
    baseOffset: 0,
    recordErrors: [],
  }));
  const body = { responses: [{ name: "t", topicId: ZERO_UUID, partitionResponses }] };
  return concatBytes(
    encodeResponse({ api: "Produce", version: 9, correlationId: 1, body }) as Uint8Array[],
  );
}

/** Three connections each send batches of four records to two partitions. */
async function run(
  until: Repetition["until"],
  answer: (socket: Socket) => unknown,
  inFlight = 2,
): Promise<number> {
  const server = createServer({ noDelay: true }, (socket) => {
    let rest = Buffer.alloc(0);
    socket.on("error", () => undefined);
    socket.on("data", (chunk) => {
      rest = Buffer.concat([rest, chunk]);
      while (rest.length >= 4 && rest.length >= 4 + rest.readInt32BE(0)) {
        const isProduce = rest.readInt16BE(4) === 0;
        rest = rest.subarray(4 + rest.readInt32BE(0));
        if (isProduce) answer(socket);
        else socket.write(responseOf());
      }
    });
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const target = {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    partitions: [0, 1],
  };
  const targets = [target, target, target];
  return (
    await repeatProduce({ topic: "t", targets, batchRecords: 4, valueBytes: 10, inFlight, until })
  ).records;
}

it("counts exactly the acknowledged records", async () => {
  let acknowledged = 0;
  const records = await run({ seconds: 0.05 }, (socket) => {
    acknowledged += 8;
    socket.write(responseOf(0, 0));
  });
  expect(records).toBe(acknowledged);
});

it.each([2, 20])("joins responses that are split after %i bytes", async (at) => {
  const answer = (socket: Socket) => {
    socket.write(responseOf(0, 0).subarray(0, at));
    setTimeout(() => socket.write(responseOf(0, 0).subarray(at)), 2);
  };
  expect(await run({ requests: 5 }, answer, 1)).toBe(3 * 5 * 8);
});

it.each<[string, (socket: Socket) => unknown]>([
  ["t-1: error code 6", (socket) => socket.write(responseOf(0, 6))],
  ["1 of 2 partitions", (socket) => socket.write(responseOf(0))],
  ["malformed", (socket) => socket.write(new Uint8Array(4))],
  ["closed the connection", (socket) => socket.end()],
])("fails with: %s", async (expected, answer) => {
  await expect(run({ requests: 5 }, answer)).rejects.toThrow(expected);
});

it("connects to every partition's leader equally often", () => {
  const leaders = [
    { address: "a", partitions: [0, 2] },
    { address: "b", partitions: [1] },
  ];
  const targets = spread(leaders, 6).map(({ address, partitions }) => `${address}${partitions}`);
  expect(targets.sort()).toEqual(["a0", "a0", "a2", "a2", "b1", "b1"]);
});
