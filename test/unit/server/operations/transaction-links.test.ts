/** The `transactions` channel between two brokers, through the real codec and without a network. */
import { Buffer } from "node:buffer";
import { beforeEach, expect, test } from "vitest";
import { type MessageCodec, PEER_CODECS } from "../../../../src/adapters/peers/peer-messages.ts";
import type { MetadataImage } from "../../../../src/core/metadata/image.ts";
import type {
  TransactionAnswers,
  WriteMarker,
} from "../../../../src/core/replica/transaction-messages.ts";
import type { TransactionsUp } from "../../../../src/core/replica/transaction-stream.ts";
import type { PeerStream } from "../../../../src/ports/peer-network.ts";
import {
  type LocalAnswers,
  PeerServer,
} from "../../../../src/server/operations/transactions/peer-server.ts";
import { TransactionLinks } from "../../../../src/server/operations/transactions/transaction-links.ts";
import { createMemoryPorts, type MemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { image, TOPIC_ID } from "../replication/cluster-image.ts";

const PRODUCER = { topicId: TOPIC_ID, partition: 3, producerId: 2 ** 40, producerEpoch: 5 };
const MARKER: WriteMarker = {
  ...PRODUCER,
  leaderEpoch: 4,
  commit: true,
  coordinatorEpoch: 9,
  transactionVersion: 2,
};
const FENCED = { code: "PRODUCER_FENCED", message: "a newer producer exists" } as const;

/** One stream. What the opener sends waits in `sent` until the test delivers it. */
interface Wire {
  readonly opener: PeerStream<TransactionsUp, TransactionAnswers>;
  readonly sent: TransactionsUp[];
  deliver(): void;
}

let memory: MemoryPorts;
let current: MetadataImage;
let wires: Wire[];
let written: WriteMarker[];
let links: TransactionLinks;

function copy<Message>(codec: MessageCodec<Message>, message: Message): Message {
  return codec.decode(Buffer.from(codec.encode(message) as Uint8Array));
}

function streamOf<Out, In>(take: (message: Out) => void): PeerStream<Out, In> {
  const ignore = (): void => undefined;
  const send = (message: Out): boolean => {
    take(message);
    return true;
  };
  return { send, close: ignore, onMessage: ignore, onDrain: ignore, onEnd: ignore };
}

beforeEach(() => {
  memory = createMemoryPorts();
  current = image([]);
  wires = [];
  written = [];
  const local: LocalAnswers = {
    verifyPartition: async ({ add }) =>
      add ? { error: undefined, coordinatorEpoch: 9 } : { error: FENCED, coordinatorEpoch: -1 },
    writeMarker: async (marker) => {
      written.push(marker);
      return { error: undefined };
    },
  };
  const server = new PeerServer(local);
  const open = (): unknown => {
    const { up, down } = PEER_CODECS.transactions;
    const sent: TransactionsUp[] = [];
    const opener: Wire["opener"] = streamOf((message) => sent.push(copy(up, message)));
    const served = streamOf<TransactionAnswers, TransactionsUp>((message) =>
      opener.onMessage(copy(down, message)),
    );
    server.accept(served);
    const deliver = (): void => {
      for (const message of sent.splice(0)) served.onMessage(message);
    };
    wires.push({ opener, sent, deliver });
    return opener;
  };
  links = new TransactionLinks(
    { ...memory.ports, network: { ...memory.ports.network, open: open as never } },
    {
      self: 1,
      incarnationId: "one",
      image: () => current,
      interBrokerListenerName: "INTERNAL",
      local,
    },
  );
});

test("this broker is called without a stream", async () => {
  expect(await links.writeMarker(1, MARKER)).toEqual({ error: undefined });
  expect(wires).toEqual([]);
});

test("the questions of one turn share a message, and each gets its own answer", async () => {
  const answers = Promise.all([
    links.writeMarker(2, MARKER),
    links.verify(2, { ...PRODUCER, transactionalId: "t", add: true }),
    links.verify(2, { ...PRODUCER, transactionalId: "t", add: false }),
  ]);
  await Promise.resolve();
  expect(wires.map(({ sent }) => sent.length)).toEqual([1]);
  wires[0]?.deliver();
  expect(await answers).toMatchObject([
    { error: undefined },
    { error: undefined, coordinatorEpoch: 9 },
    { error: FENCED },
  ]);
  expect(written).toEqual([MARKER]);
});

test("a marker that is delayed on an old stream is dropped once a newer stream was used", async () => {
  const lost = links.writeMarker(2, MARKER);
  await Promise.resolve();
  wires[0]?.opener.onEnd("the connection broke");
  expect((await lost).error?.code).toBe("BROKER_NOT_AVAILABLE");
  const repeated = links.writeMarker(2, MARKER);
  await Promise.resolve();
  wires[1]?.deliver();
  expect((await repeated).error).toBeUndefined();
  wires[0]?.deliver();
  expect(written).toHaveLength(1);
});

test("a question fails when the other broker stays silent", async () => {
  const { error } = await memory.world.settle(links.writeMarker(2, MARKER));
  expect(error?.message).toMatch(/did not answer/);
});

test("a question fails as soon as the other broker is fenced", async () => {
  const waiting = links.writeMarker(2, MARKER);
  const brokers = [...current.brokers].map(([id, one]) => [id, { ...one, fenced: true }] as const);
  current = { ...current, brokers: new Map(brokers) };
  links.onMetadata();
  expect((await waiting).error?.message).toMatch(/is fenced/);
});
