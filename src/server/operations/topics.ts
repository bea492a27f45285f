/** Looks topics up, and creates missing ones where auto.create.topics.enable allows it. */
import type {
  ControllerRequests,
  CreateTopics,
  ItemError,
  NewTopic,
} from "../../core/metadata/commands.ts";
import { type MetadataImage, type TopicImage, topicByName } from "../../core/metadata/image.ts";
import { type ErrorCode, OttlaError, toOttlaError } from "../../core/model/errors.ts";
import {
  internalTopic,
  OFFSETS_TOPIC,
  SCHEDULED_TOPIC,
  TRANSACTION_STATE_TOPIC,
} from "../../core/model/internal-topics.ts";
import { LIMITS } from "../../core/model/limits.ts";
import type { Ports } from "../../ports/ports.ts";
import type { MutationQuota } from "./admin/mutation-quota.ts";
import { itemError, missingTopic } from "./partitions.ts";

export interface TopicsOptions {
  readonly image: () => MetadataImage;
  readonly isCurrent: () => boolean;
  readonly autoCreate: boolean;
  /** This broker's `num.partitions` and `default.replication.factor`. -1 or absent leaves each to the controller. */
  readonly partitionsCount?: number;
  readonly replicationFactor?: number;
  /** Returns the settings with which an internal topic is created. */
  readonly newInternalTopic: (name: typeof OFFSETS_TOPIC | typeof SCHEDULED_TOPIC) => NewTopic;
  readonly timeoutMs: number;
  readonly createTopics: (
    request: CreateTopics,
    quota?: MutationQuota,
  ) => Promise<CreateTopicsReply>;
}

type CreateTopicsReply = ControllerRequests["create-topics"]["reply"];

export type FoundTopic = TopicImage | (ItemError & { readonly name: string });

const WARNING_INTERVAL_MS = 10_000;

/** More brokers may register and a quota refills, so clients get an error that they retry. */
const RETRIED_AS: Partial<Record<ErrorCode, ErrorCode>> = {
  INVALID_REPLICATION_FACTOR: "UNKNOWN_TOPIC_OR_PARTITION",
  THROTTLING_QUOTA_EXCEEDED: "LEADER_NOT_AVAILABLE",
};

export class Topics {
  #nextWarningMs = Number.NEGATIVE_INFINITY;
  readonly #ports: Ports;
  readonly #options: TopicsOptions;
  readonly #creating = new Map<string, Promise<TopicImage>>();
  readonly #waiting = new Set<() => void>();

  constructor(ports: Ports, options: TopicsOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  async find(
    names: readonly string[],
    allowAutoCreate: boolean,
    quota?: MutationQuota,
  ): Promise<readonly FoundTopic[]> {
    const { autoCreate, image } = this.#options;
    // Only its coordinator creates the transaction log: below metadata.version 2 it blocks the upgrade.
    // So would `__scheduled` below its level. From that level on, the setting does not apply to it.
    const mayCreate = (name: string): boolean =>
      allowAutoCreate &&
      (name === SCHEDULED_TOPIC || (autoCreate && name !== TRANSACTION_STATE_TOPIC));
    if (allowAutoCreate && autoCreate) {
      // What is too long to be a name could make the request too large; it is refused by itself.
      const missing = names.filter(
        (name) =>
          mayCreate(name) &&
          name.length <= LIMITS.topicNameCharacters &&
          topicByName(image(), name) === undefined,
      );
      this.#create(
        [...new Set(missing)].map((name) => this.#newTopic(name)),
        quota,
      );
    }
    return await Promise.all(names.map((name) => this.#find(name, mayCreate(name))));
  }

  onMetadata(): void {
    for (const wake of [...this.#waiting]) wake();
  }

  async #find(name: string, mayCreate: boolean): Promise<FoundTopic> {
    const found = topicByName(this.#options.image(), name);
    if (found !== undefined) return found;
    if (!mayCreate) return { name, ...missingTopic(name, this.#options.isCurrent()) };
    try {
      return await this.ensure(this.#newTopic(name));
    } catch (thrown) {
      const error = toOttlaError(thrown);
      const code = RETRIED_AS[error.code];
      if (code === undefined) return { name, ...itemError(error) };
      const message = `topic ${name} could not be auto-created: ${error.message}`;
      return { name, ...itemError(new OttlaError(code, message)) };
    }
  }

  #newTopic(name: string): NewTopic {
    if (name === OFFSETS_TOPIC || name === SCHEDULED_TOPIC)
      return this.#options.newInternalTopic(name);
    const { partitionsCount = -1, replicationFactor = -1 } = this.#options;
    return { name, partitionsCount, replicationFactor, assignment: [], configs: {} };
  }

  /**
   * The topic, created if it is missing, whatever `auto.create.topics.enable` says. Rejects as the
   * controller refuses, or with LEADER_NOT_AVAILABLE if it does not become known in time.
   */
  async ensure(topic: NewTopic): Promise<TopicImage> {
    const { name } = topic;
    const found = topicByName(this.#options.image(), name);
    if (found !== undefined) return found;
    this.#create([topic]);
    return await (this.#creating.get(name) as Promise<TopicImage>);
  }

  /** Creates the topics that are not in progress yet, batched to save controller round trips. */
  #create(topics: readonly NewTopic[], quota?: MutationQuota): void {
    const fresh = topics.filter(({ name }) => !this.#creating.has(name));
    for (let at = 0; at < fresh.length; at += LIMITS.topicsPerRequestCount) {
      const some = fresh.slice(at, at + LIMITS.topicsPerRequestCount);
      const reply = this.#ask({ topics: some, validateOnly: false }, quota);
      for (const [index, { name }] of some.entries()) {
        const creating = this.#created(name, reply, index).finally(() =>
          this.#creating.delete(name),
        );
        this.#creating.set(name, creating);
      }
    }
  }

  /**
   * Retries after a controller failover. A topic that the first attempt created counts as success.
   */
  async #ask(request: CreateTopics, quota: MutationQuota | undefined): Promise<CreateTopicsReply> {
    const { createTopics, timeoutMs } = this.#options;
    const { clock } = this.#ports;
    const untilMs = clock.monotonicMs() + timeoutMs;
    for (;;) {
      try {
        return await createTopics(request, quota);
      } catch (thrown) {
        const isUnknown = toOttlaError(thrown).code === "REQUEST_TIMED_OUT";
        if (!isUnknown || clock.monotonicMs() >= untilMs) throw thrown;
      }
    }
  }

  async #created(
    name: string,
    reply: Promise<CreateTopicsReply>,
    index: number,
  ): Promise<TopicImage> {
    const error = (await reply).topics[index]?.error ?? null;
    if (error !== null && error.code !== "TOPIC_ALREADY_EXISTS") {
      if (error.code in RETRIED_AS || error.code === "POLICY_VIOLATION") this.#warn(name, error);
      throw new OttlaError(error.code, error.message);
    }
    return await this.#published(name);
  }

  /** Kafka clients get no message, so the log is where an operator finds the cause. */
  #warn(topic: string, { code, message: reason }: ItemError): void {
    const { clock, logger } = this.#ports;
    if (clock.monotonicMs() < this.#nextWarningMs) return;
    this.#nextWarningMs = clock.monotonicMs() + WARNING_INTERVAL_MS;
    const internal = internalTopic(topic);
    const key = internal?.replicationFactorKey ?? "default.replication.factor";
    const action =
      code === "INVALID_REPLICATION_FACTOR"
        ? `Start more brokers, or lower ${key}.`
        : "Create the topic with `ottla topic create`.";
    logger.warn("A topic could not be auto-created", { topic, reason, action });
  }

  /** Waits until a topic that the controller has created appears in this broker's metadata. */
  #published(name: string): Promise<TopicImage> {
    return new Promise((resolve, reject) => {
      const { image, timeoutMs } = this.#options;
      const timer = this.#ports.timers.after(timeoutMs, () => {
        this.#waiting.delete(look);
        const message = `topic ${name} was created, but is not known here after ${timeoutMs} ms`;
        reject(new OttlaError("LEADER_NOT_AVAILABLE", message));
      });
      const look = (): void => {
        const topic = topicByName(image(), name);
        if (topic === undefined) return;
        this.#waiting.delete(look);
        timer.cancel();
        resolve(topic);
      };
      this.#waiting.add(look);
      look();
    });
  }
}
