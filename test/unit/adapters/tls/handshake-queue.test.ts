import { expect, it } from "vitest";
import { HANDSHAKE_LIMITS, HandshakeQueue } from "../../../../src/adapters/tls/handshake-queue.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";

const { backlogMs, pauseCount, queuedCount, silentMs, stormCount, stormMs } = HANDSHAKE_LIMITS;
const COST_MS = 10;

/** Without `answerMs`, the clients never finish their handshakes. */
function open(answerMs?: number) {
  const { ports, world } = createMemoryPorts({ auto: false });
  const begun: string[] = [];
  const refused: string[] = [];
  const port = { accepts: true, backlogCount: Infinity };
  const queue: HandshakeQueue<string> = new HandshakeQueue(ports, {
    begin: async (socket) => {
      begun.push(socket);
      await ports.timers.sleep(COST_MS);
      if (answerMs !== undefined) ports.timers.after(answerMs, () => queue.onFinished(socket));
    },
    refuse: (socket) => refused.push(socket),
    setAccepting: (accepts, backlogCount = Infinity) =>
      Object.assign(port, { accepts, backlogCount }),
  });
  const arrive = (host: string, count: number): void => {
    for (let index = 1; index <= count; index++) queue.add(`${host}${index}`, host);
  };
  return { arrive, begun, port, queue, refused, world };
}

it("slows down for clients that fall behind, but not for silent ones", async () => {
  const begunWith = async (answerMs?: number): Promise<number> => {
    const { arrive, begun, world } = open(answerMs);
    arrive("a", 1_000);
    await world.runFor(500 * COST_MS);
    return begun.length;
  };
  const promptCount = await begunWith(1);
  expect((await begunWith()) / promptCount).toBeCloseTo(1, 1);
  const share = (await begunWith(1_000)) / promptCount;
  expect(share).toBeLessThan(0.7);
  expect(share).toBeGreaterThan(0.25);
});

it("pauses the port until the queue is empty, and shortens the backlog until the storm ends", async () => {
  const { arrive, port, world } = open();
  arrive("a", pauseCount);
  await world.runFor((pauseCount * COST_MS) / 2);
  expect(port.accepts).toBe(false);
  await world.runFor(pauseCount * COST_MS);
  expect(port.accepts).toBe(true);
  expect(port.backlogCount).toBeLessThanOrEqual((2 * backlogMs) / COST_MS);
  await world.runFor(stormMs);
  expect(port).toEqual({ accepts: true, backlogCount: Infinity });
});

it("keeps the backlog short while queued clients give up", async () => {
  const { arrive, port, queue, world } = open();
  arrive("a", pauseCount);
  for (let round = 0; round < 6; round++) {
    await world.runFor(stormMs / 2);
    queue.add("gone", "b");
    queue.delete("gone");
  }
  expect(port.backlogCount).toBeLessThan(Infinity);
  await world.runFor(stormMs + 1);
  expect(port.backlogCount).toBe(Infinity);
});

it("waits for late hellos in a storm, but only for a while", async () => {
  const { arrive, port, queue, world } = open();
  arrive("a", stormCount);
  await world.runFor(2 * stormCount * COST_MS);
  for (let index = 1; index <= pauseCount; index++) queue.onAccepted(`late${index}`);
  await world.runFor(silentMs - 1);
  expect(port.accepts).toBe(false);
  await world.runFor(2);
  expect(port.accepts).toBe(true);
});

it("keeps a late hello in the queue for as long as its turn takes", async () => {
  const { arrive, begun, queue, world } = open();
  arrive("a", stormCount);
  queue.onAccepted("a0");
  queue.add("a0", "a");
  for (let index = 0; index < (2 * silentMs) / COST_MS; index++) arrive(`b${index}-`, 1);
  await world.runFor(4 * silentMs);
  expect(begun).toContain("a0");
});

it("lets a flood of silent connections neither begin nor prolong a storm", async () => {
  const { arrive, port, queue, world } = open();
  let count = 0;
  const flood = async (forMs: number): Promise<number> => {
    const before = count;
    for (let ms = 0; ms < forMs; ms++) {
      if (port.accepts) queue.onAccepted(`silent${count++}`);
      await world.runFor(1);
    }
    return count - before;
  };
  expect(await flood(100)).toBe(100);
  arrive("a", stormCount);
  await flood(stormMs + silentMs);
  expect([await flood(100), port.backlogCount]).toEqual([100, Infinity]);
});

it("resumes the port when all queued clients have left", async () => {
  const { arrive, begun, port, queue, world } = open();
  arrive("a", pauseCount);
  for (let index = 1; index <= pauseCount; index++) queue.delete(`a${index}`);
  await world.runFor(COST_MS);
  expect([port.accepts, begun]).toEqual([true, []]);
});

it("prefers quiet addresses and new clients", async () => {
  const { arrive, begun, world } = open();
  arrive("a", 1);
  arrive("b", 1);
  arrive("c", 2);
  await world.runFor(10 * COST_MS);
  expect(begun).toEqual(["b1", "a1", "c2", "c1"]);
});

it("refuses the oldest client of the busiest address when it is full", () => {
  const { arrive, queue, refused } = open();
  arrive("a", 1);
  arrive("b", queuedCount);
  expect([refused, queue.size]).toEqual([["b1"], queuedCount]);
});
