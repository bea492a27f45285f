/**
 * Fetches of one broker in Kafka's protocol, with a fetch session (KIP-227): a request says what has
 * changed since the one before it, an answer what there is to say. A session that the broker has
 * forgotten, or of which an answer was lost, is begun anew.
 */
import type { Responses } from "../../../../src/core/kafka-wire/messages.ts";
import { OttlaError } from "../../../../src/core/model/errors.ts";
import { codeOf, type KafkaLink, kafkaError } from "./kafka-link.ts";

export interface FetchPosition {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

export type FetchedPartition = Responses["Fetch"]["responses"][number]["partitions"][number];

export interface Fetched {
  readonly topic: string;
  readonly partition: number;
  readonly answer: FetchedPartition;
}

interface InSession {
  readonly place: FetchPosition;
  readonly leaderEpoch: number;
  readonly topicId: string;
}

/** An answer to a session whose epochs wrap begins at 1 again. */
const EPOCH_MAX = 0x7fff_ffff;
/** Fetches without names of topics. */
const TOPIC_IDS_FROM = 13;
export interface KafkaFetcherOptions {
  readonly link: KafkaLink;
  readonly broker: number;
  /** Of Fetch, 10 to 18. */
  readonly version: number;
  readonly maxWaitMs: number;
  readonly maxBytes: number;
}

export class KafkaFetcher {
  readonly #options: KafkaFetcherOptions;
  #session = { id: 0, epoch: 0 };
  #members = new Map<string, InSession>();

  constructor(options: KafkaFetcherOptions) {
    this.#options = options;
  }

  /** What the broker said of these places. Rejects when there is no answer, or it is an error as a whole. */
  async fetch(places: readonly FetchPosition[]): Promise<readonly Fetched[]> {
    const { broker, link, maxBytes, maxWaitMs, version } = this.#options;
    const wanted = new Map<string, InSession>();
    for (const place of places) {
      const known = link.topic(place.topic);
      const topicId = known?.id ?? "";
      const leaderEpoch = known?.partitions[place.partition]?.leaderEpoch ?? -1;
      wanted.set(`${topicId} ${place.topic}-${place.partition}`, { place, leaderEpoch, topicId });
    }
    const incremental = this.#session.epoch > 0;
    const members = incremental ? this.#members : new Map<string, InSession>();
    const changed = [...wanted].filter(([key, each]) => !isSame(members.get(key), each));
    const gone = [...members].filter(([key]) => !wanted.has(key));
    // Until an answer comes nobody knows what the session's epoch is at the broker.
    const { id, epoch } = this.#session;
    this.#session = { id: 0, epoch: 0 };
    const answer = await link.ask(
      broker,
      "Fetch",
      version,
      {
        maxWaitMs,
        minBytes: 1,
        maxBytes,
        isolationLevel: link.options.readsCommitted === true ? 1 : 0,
        sessionId: id,
        sessionEpoch: epoch,
        topics: byTopic(changed, maxBytes),
        forgottenTopicsData: gone.map(([, { place, topicId }]) => ({
          topic: place.topic,
          topicId,
          partitions: [place.partition],
        })),
      },
      maxWaitMs + link.options.requestTimeoutMs,
    );
    const error = codeOf(answer.errorCode);
    if (error !== undefined) throw kafkaError(answer.errorCode, `Fetch from broker ${broker}`);
    this.#members = wanted;
    if (answer.sessionId !== 0) {
      this.#session = { id: answer.sessionId, epoch: epoch === EPOCH_MAX ? 1 : epoch + 1 };
    }
    return this.#fetched(answer, wanted);
  }

  #fetched(
    { responses }: Responses["Fetch"],
    wanted: ReadonlyMap<string, InSession>,
  ): readonly Fetched[] {
    const { link, version } = this.#options;
    const names = new Map([...wanted.values()].map(({ place, topicId }) => [topicId, place.topic]));
    return responses.flatMap(({ topic: named, topicId, partitions }) => {
      const topic =
        version < TOPIC_IDS_FROM ? named : (names.get(topicId) ?? link.topicName(topicId));
      if (topic === undefined) return [];
      return partitions.map((answer) => {
        const asked = [...wanted.values()].some(
          ({ place }) => place.topic === topic && place.partition === answer.partitionIndex,
        );
        if (!asked) {
          const text = `${topic}-${answer.partitionIndex} is answered, nobody asked for it`;
          throw new OttlaError("UNKNOWN_SERVER_ERROR", text);
        }
        return { topic, partition: answer.partitionIndex, answer };
      });
    });
  }
}

function isSame(before: InSession | undefined, now: InSession): boolean {
  return before?.place.offset === now.place.offset && before.leaderEpoch === now.leaderEpoch;
}

function byTopic(entries: readonly (readonly [string, InSession])[], partitionMaxBytes: number) {
  const topics = new Map<string, InSession[]>();
  for (const [, each] of entries) {
    const list = topics.get(each.topicId) ?? [];
    topics.set(each.topicId, list);
    list.push(each);
  }
  return [...topics].map(([topicId, list]) => ({
    topic: list[0]?.place.topic ?? "",
    topicId,
    partitions: list.map(({ place, leaderEpoch }) => ({
      partition: place.partition,
      currentLeaderEpoch: leaderEpoch,
      fetchOffset: place.offset,
      partitionMaxBytes,
    })),
  }));
}
