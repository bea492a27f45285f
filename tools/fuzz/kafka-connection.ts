/**
 * Byte streams that nobody should send, to Kafka's listener with a whole broker behind it, in one process
 * on simulated time and disk. Requests of every API in every version, sound, damaged, cut off and in
 * pieces, come over many connections at once, from clients that read, do not read, or vanish. Each
 * gets typed answers in its order or a clean end; none is a defect, and nothing is left of them.
 */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { KafkaServer } from "../../src/api/kafka/server.ts";
import { concatBytes, readInt32, writeInt32 } from "../../src/core/base/bytes.ts";
import { Prng } from "../../src/core/base/prng.ts";
import { parseBrokerConfig } from "../../src/core/config/parse-broker-config.ts";
import { APIS } from "../../src/core/kafka-wire/api-keys.ts";
import {
  decodeRequestHeader,
  decodeResponse,
  encodeRequest,
  type RequestHeader,
} from "../../src/core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../src/core/kafka-wire/reader.ts";
import { BatchBuilder } from "../../src/core/record/records.ts";
import type { ByteStream, ByteStreams } from "../../src/ports/byte-streams.ts";
import { Broker } from "../../src/server/broker/broker.ts";
import { crc32c } from "../../src/simulation/world/sim-codecs.ts";
import { createMemoryPorts, type MemoryPorts } from "../support/memory-ports.ts";
import { damage, makeSamples } from "./kafka-wire.ts";

export interface ConnectionFuzzResult {
  /** Frames that came to a connection which was still open. */
  readonly inputs: number;
  readonly answers: number;
  /** How many clients the broker disconnected, by its reason with its numbers taken out. */
  readonly disconnected: ReadonlyMap<string, number>;
}

export interface ConnectionFuzzOptions {
  readonly seed: number;
  /** At least so many. */
  readonly inputs: number;
  /** Called after each broker's life with how many are done. */
  readonly onProgress?: (done: number) => void;
}

/** A broker keeps what it is told: topics, records, groups. After so many the next begins. */
const INPUTS_PER_BROKER = 50_000;
const CLIENTS_COUNT = 64;
const FRAMES_MOST_COUNT = 12;
const PIECES_MOST_COUNT = 6;
/** A client that was let wait for so many rounds hangs up. */
const PATIENCE_ROUNDS = 40;
const ROUNDS_PER_TOPIC = 50;
/** Longer than anything that a client may have left waiting. */
const AFTERWARDS_MS = 700_000;
const CORRELATION_AT = 4;
const PRODUCE_KEY = APIS.Produce.key;
/** In a batch: its checksum, and what that is of. */
const CRC_AT = 17;
const CRC_FROM = 21;

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

const NO_HTTP = new TextEncoder().encode("GET / HTTP/1.1\r\nHost: broker\r\n\r\n");
const NO_TLS = Uint8Array.of(0x16, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3);

interface Plan {
  readonly pieces: readonly Uint8Array[];
  /** Requests that may be answered, in order. */
  readonly asked: readonly RequestHeader[];
  readonly starts: readonly number[];
  readonly reads: boolean;
}

/** The client's side of a connection: what it still has to send, and what it was told. */
class FuzzClient implements ByteStream {
  readonly remoteHost = "192.0.2.1";
  readonly remotePort = 40_000;
  queuedBytes = 0;
  onData: (chunk: Uint8Array) => void = () => undefined;
  onDrain: () => void = () => undefined;
  onEnd: (reason: string) => void = () => undefined;
  ended = false;
  answersCount = 0;
  roundsCount = 0;
  #sentBytes = 0;
  /** Where each frame begins in all that is to be sent. */
  readonly #starts: readonly number[];
  readonly #pieces: Uint8Array[];
  readonly #asked: RequestHeader[];
  readonly #reads: boolean;
  #paused = false;
  #rest: Uint8Array = new Uint8Array(0);

  constructor({ pieces, asked, reads, starts }: Plan) {
    this.#pieces = [...pieces];
    this.#asked = [...asked];
    this.#reads = reads;
    this.#starts = starts;
  }

  /** Frames that the broker has had anything of. */
  get inputsCount(): number {
    return this.#starts.filter((start) => start < this.#sentBytes).length;
  }

  /** Sends the next piece, if the broker reads. */
  turn(): void {
    this.roundsCount++;
    if (this.queuedBytes > 0 && this.#reads) {
      this.queuedBytes = 0;
      this.onDrain();
    }
    if (this.ended || this.#paused) return;
    const piece = this.#pieces.shift();
    if (piece === undefined) return;
    this.#sentBytes += piece.length;
    this.onData(piece);
  }

  get isDone(): boolean {
    const silent = this.#pieces.length === 0 && this.#asked.length === 0;
    return this.ended || silent || this.roundsCount > PATIENCE_ROUNDS;
  }

  write(chunks: readonly Uint8Array[]): void {
    if (this.ended) throw new Error("something was written to a client that has gone");
    const bytes = concatBytes([this.#rest, ...chunks]);
    this.queuedBytes += bytes.length - this.#rest.length;
    let at = 0;
    while (bytes.length - at >= 4 && bytes.length - at - 4 >= readInt32(bytes, at)) {
      const end = at + 4 + readInt32(bytes, at);
      this.#take(bytes.subarray(at + 4, end));
      at = end;
    }
    this.#rest = bytes.subarray(at);
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
  }

  end(): void {
    this.destroy();
  }

  destroy(): void {
    if (this.ended) return;
    this.ended = true;
    this.onEnd("closed");
  }

  #take(frame: Uint8Array): void {
    this.answersCount++;
    const correlationId = readInt32(frame, 0);
    for (;;) {
      const header = this.#asked.shift();
      if (header === undefined) throw new Error(`answer ${correlationId} is to no request`);
      // Produce with acks=0 has none.
      if (header.correlationId !== correlationId && header.apiKey === PRODUCE_KEY) continue;
      if (header.correlationId !== correlationId || header.api === undefined) {
        throw new Error(`answer ${correlationId} came to request ${header.correlationId}`);
      }
      const version = header.supported ? header.apiVersion : 0;
      const answer = decodeResponse(header.api, version, frame);
      if (!answer.ok) throw new Error(`${header.api} ${version} was answered: ${answer.reason}`);
      return;
    }
  }
}

/** Makes what clients send. */
class Hostility {
  readonly #chance: Prng;
  readonly #samples: readonly Uint8Array[];

  constructor(chance: Prng, samples: readonly Uint8Array[]) {
    this.#chance = chance;
    this.#samples = samples;
  }

  client(): FuzzClient {
    const chance = this.#chance;
    const stream: Uint8Array[] = [];
    const asked: RequestHeader[] = [];
    const starts: number[] = [];
    if (chance.below(200) === 0) stream.push(chance.pick([NO_HTTP, NO_TLS]));
    let bytes = stream[0]?.length ?? 0;
    for (let left = 1 + chance.below(FRAMES_MOST_COUNT); left > 0; left--) {
      const frame = this.#frame().slice();
      // Each its own, or an answer could not be told from another's.
      if (frame.length >= CORRELATION_AT + 4) writeInt32(frame, CORRELATION_AT, left);
      const size = new Uint8Array(4);
      // Now and then a length that is not the frame's: all that follows is read askew.
      const isAskew = chance.below(100) === 0;
      writeInt32(size, 0, isAskew ? chance.below(2 ** 31) : frame.length);
      stream.push(size, frame);
      starts.push(bytes);
      bytes += size.length + frame.length;
      if (isAskew) break;
      const header = decodeRequestHeader(frame);
      if (header.ok) asked.push(header.value);
    }
    const reads = chance.below(10) > 0;
    return new FuzzClient({ pieces: this.#pieces(concatBytes(stream)), asked, starts, reads });
  }

  #frame(): Uint8Array {
    const chance = this.#chance;
    const sound = chance.below(4) === 0 ? this.#aimed() : chance.pick(this.#samples);
    // Most damage ends the connection, and what was to come after it never comes.
    return chance.below(6) > 0 ? sound : damage(sound, chance.pick(this.#samples), chance);
  }

  /** At the topic that is there, since random names are mostly those of none. */
  #aimed(): Uint8Array {
    const chance = this.#chance;
    const [topicId, partition] = [ZERO_UUID, chance.below(4)];
    const header = { correlationId: 0, clientId: "aimed" };
    if (chance.below(2) === 0) {
      const one = { partition, fetchOffset: chance.below(20), partitionMaxBytes: 1_000 };
      const topics = [{ topic: "a", topicId, partitions: [one] }];
      const limits = { maxWaitMs: chance.below(50), minBytes: chance.below(2) };
      const body = { ...limits, topics, forgottenTopicsData: [] };
      const version = 4 + chance.below(9);
      return concatBytes(encodeRequest({ api: "Fetch", version, ...header, body })).subarray(4);
    }
    const batch = this.#batch();
    const records = chance.below(2) === 0 ? batch : this.#damaged(batch);
    const acks = chance.pick([-1, 0, 1]);
    const topicData = [{ name: "a", topicId, partitionData: [{ index: partition, records }] }];
    const body = { transactionalId: null, acks, timeoutMs: 1_000, topicData };
    const version = 3 + chance.below(9);
    return concatBytes(encodeRequest({ api: "Produce", version, ...header, body })).subarray(4);
  }

  /** Now and then under a checksum that vouches for it: a defect of the producer's, not of the way. */
  #damaged(batch: Uint8Array): Uint8Array {
    const chance = this.#chance;
    const records = damage(batch, batch, chance).slice();
    if (records.length > CRC_FROM && chance.below(4) > 0) {
      writeInt32(records, CRC_AT, crc32c(records.subarray(CRC_FROM)));
    }
    return records;
  }

  #batch(): Uint8Array {
    const chance = this.#chance;
    const builder = new BatchBuilder(256);
    for (let count = 1 + chance.below(3); count > 0; count--) {
      builder.append({ timestamp: 0, key: null, value: new Uint8Array(10), headers: [] });
    }
    const idempotent = chance.below(2) === 0;
    return builder
      .seal({
        codec: "none",
        producerId: idempotent ? chance.below(5) : -1,
        producerEpoch: idempotent ? 0 : -1,
        baseSequence: idempotent ? chance.below(5) : -1,
        crc32c,
      })
      .slice();
  }

  #pieces(stream: Uint8Array): Uint8Array[] {
    const chance = this.#chance;
    const cuts = Array.from({ length: chance.below(PIECES_MOST_COUNT) }, () =>
      chance.below(stream.length + 1),
    ).sort((left, right) => left - right);
    return [0, ...cuts].map((from, index) => stream.slice(from, cuts[index] ?? stream.length));
  }
}

/** One broker's life, and its listener. */
class Target {
  readonly memory: MemoryPorts;
  readonly #broker: Broker;
  readonly #defects: readonly Error[];
  readonly #accept: (client: ByteStream) => void;
  readonly #server: KafkaServer;
  readonly #seen: WeakRef<FuzzClient>[] = [];

  private constructor(
    memory: MemoryPorts,
    broker: Broker,
    defects: readonly Error[],
    server: KafkaServer,
    accept: (client: ByteStream) => void,
  ) {
    this.memory = memory;
    this.#broker = broker;
    this.#defects = defects;
    this.#server = server;
    this.#accept = accept;
  }

  static async start(seed: number, onDisconnected: (reason: string) => void): Promise<Target> {
    const memory = createMemoryPorts({ seed, auto: false });
    const { node, ports, world } = memory;
    world.budget = { ...world.budget, eventsMax: Number.MAX_SAFE_INTEGER };
    const defects: Error[] = [];
    node.onLog = ({ level, message, fields }) => {
      if (level === "error") defects.push(new Error(message, { cause: fields["error"] }));
      if (message === "a client was disconnected") onDisconnected(String(fields["reason"]));
    };
    const config = parseBrokerConfig(
      new Map([
        ["node.id", "1"],
        ["log.dirs", "/data"],
        ["listeners", "INTERNAL://node-1:9392,PLAINTEXT://node-1:9092"],
        ["controller.quorum.voters", "1@node-1:9392"],
        ["min.insync.replicas", "1"],
        ["num.partitions", "4"],
        ["default.replication.factor", "1"],
        ["offsets.topic.replication.factor", "1"],
        ["offsets.topic.num.partitions", "3"],
        ["auto.create.topics.enable", "true"],
      ]),
    );
    const broker = await world.settle(Broker.start(ports, config));
    let accept: (client: ByteStream) => void = () => undefined;
    const streams: ByteStreams = {
      listen: (address, onStream) => {
        accept = onStream;
        return Promise.resolve({ address, close: () => Promise.resolve() });
      },
    };
    const server = new KafkaServer({ broker, ports, streams, config });
    await server.listen({ name: "PLAINTEXT", host: "node-1", port: 9_092 });
    if (!(await world.runUntil(() => broker.health().ready, 60_000))) {
      throw new Error(`the broker is not ready: ${broker.health().reason}`);
    }
    return new Target(memory, broker, defects, server, accept);
  }

  meet(client: FuzzClient): void {
    this.#seen.push(new WeakRef(client));
    this.#accept(client);
  }

  /** The topic that clients aim at; they delete it too. */
  async restoreTopic(): Promise<void> {
    await this.memory.world.settle(this.#broker.topics(["a"], true));
  }

  async run(durationMs: number): Promise<void> {
    const { fatals, world } = this.memory;
    await world.runFor(durationMs);
    if (fatals.length > 0) throw new Error(`the broker gave up: ${fatals.join("; ")}`);
    if (this.#defects[0] !== undefined) throw this.#defects[0];
  }

  /** Once all clients have gone and every deadline has passed, nothing of them is left. */
  async settle(): Promise<void> {
    await this.run(AFTERWARDS_MS);
    const unread = this.#server.answerMemory.unreadBytes;
    if (unread !== 0) throw new Error(`${unread} bytes are kept for clients that have gone`);
    collectGarbage();
    const kept = this.#seen.filter((client) => client.deref() !== undefined).length;
    if (kept > 0) throw new Error(`${kept} clients that have gone are still in memory`);
  }
}

/** Rejects, saying how to repeat it, at the first thing that the listener does not stand. */
export async function fuzzKafkaConnection(
  options: ConnectionFuzzOptions,
): Promise<ConnectionFuzzResult> {
  // Most refusals begin as something thrown, and the stacks of those would be a third of the time.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    return await fuzz(options);
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

async function fuzz(options: ConnectionFuzzOptions): Promise<ConnectionFuzzResult> {
  const { seed, inputs: wanted, onProgress } = options;
  const samples = makeSamples(new Prng(1))
    .filter(({ part }) => part === "request")
    .map(({ frame }) => frame);
  const disconnected = new Map<string, number>();
  const onDisconnected = (reason: string): void => {
    const kind = reason.replace(/-?\d+/g, "n");
    disconnected.set(kind, (disconnected.get(kind) ?? 0) + 1);
  };
  let [inputs, answers] = [0, 0];
  for (let life = seed; inputs < wanted; life++) {
    try {
      const most = Math.min(INPUTS_PER_BROKER, wanted - inputs);
      const had = await fuzzOne({ seed: life, inputs: most, samples, onDisconnected });
      inputs += had.inputs;
      answers += had.answers;
    } catch (thrown) {
      throw new Error(`the broker of seed ${life}`, { cause: thrown });
    }
    onProgress?.(inputs);
  }
  return { inputs, answers, disconnected };
}

interface Life {
  readonly seed: number;
  readonly inputs: number;
  readonly samples: readonly Uint8Array[];
  readonly onDisconnected: (reason: string) => void;
}

async function fuzzOne({ seed, inputs, samples, onDisconnected }: Life) {
  const target = await Target.start(seed, onDisconnected);
  const had = await attack(target, { seed, inputs, samples });
  await target.settle();
  return had;
}

/** Apart from the above, so that nothing here still names a client when all have gone. */
async function attack(
  target: Target,
  { seed, inputs: wanted, samples }: Omit<Life, "onDisconnected">,
) {
  const chance = new Prng(seed);
  const hostility = new Hostility(chance.fork("clients"), samples);
  const clients = new Set<FuzzClient>();
  let [inputs, answers] = [0, 0];
  for (let round = 0; inputs < wanted || clients.size > 0; round++) {
    if (round % ROUNDS_PER_TOPIC === 0) await target.restoreTopic();
    while (inputs < wanted && clients.size < CLIENTS_COUNT) {
      const client = hostility.client();
      clients.add(client);
      target.meet(client);
    }
    for (const client of clients) client.turn();
    await target.run(1 + chance.below(5));
    for (const client of clients) {
      if (!client.isDone) continue;
      client.destroy();
      inputs += client.inputsCount;
      answers += client.answersCount;
      clients.delete(client);
    }
  }
  return { inputs, answers };
}
