/** Chooses the topic for a queue's dead letters, and has the controller prepare a default one. */

import { authorizerSettingsOf } from "../../../core/config/security/access-config.ts";
import { configNumber } from "../../../core/config/values.ts";
import { lettersRequest } from "../../../core/metadata/decide/topics/letter-topics.ts";
import {
  letterOriginOf,
  lettersAwaitUpgrade,
  takesLettersOf,
} from "../../../core/metadata/letter-origins.ts";
import { defaultLetterTopic, isDefaultLetterTopic } from "../../../core/model/dead-letters.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import {
  DEAD_LETTERS_METADATA_VERSION,
  requireMetadataVersion,
} from "../../../core/model/metadata-version.ts";
import type { Lifecycle } from "../../lifecycle/lifecycle.ts";

const CONTROLLER_TIMEOUT_MS = 10_000;

export class LetterTopics {
  readonly #lifecycle: Pick<Lifecycle, "config" | "configs" | "loader" | "session">;
  readonly #enforcesAcls: boolean;
  /** The partitions of a source share one request. */
  readonly #asking = new Map<string, Promise<void>>();

  constructor(lifecycle: Pick<Lifecycle, "config" | "configs" | "loader" | "session">) {
    this.#lifecycle = lifecycle;
    this.#enforcesAcls = authorizerSettingsOf(lifecycle.config)?.mode === "enforce";
  }

  /**
   * Returns the topic that takes the letters of `source`. That is the default topic also if the
   * queue's own one is compacted, which would keep only one letter for each key.
   */
  async prepare(groupId: string, source: string, wanted: string): Promise<string> {
    const { configs, loader } = this.#lifecycle;
    const { image } = loader;
    const isCompacted =
      image.topicIds.has(wanted) && configs.topic(image, wanted).cleanupPolicy.includes("compact");
    if (!isDefaultLetterTopic(wanted) && !isCompacted) return wanted;
    if (lettersAwaitUpgrade(image, this.#enforcesAcls)) {
      const feature = "under ACLs, the default dead-letter topic";
      requireMetadataVersion(image.metadataVersion, DEAD_LETTERS_METADATA_VERSION, feature);
    }
    const topic = defaultLetterTopic(groupId);
    const isReady = (): boolean =>
      takesLettersOf(loader.image, topic, source) &&
      (letterOriginOf(loader.image, topic)?.groupId ?? groupId) === groupId;
    if (!isReady()) await this.#ask(groupId, source);
    if (isReady()) return topic;
    throw new OttlaError("LEADER_NOT_AVAILABLE", `topic ${topic} is being created`);
  }

  #ask(groupId: string, source: string): Promise<void> {
    const key = `${source} ${groupId}`;
    const asking =
      this.#asking.get(key) ??
      this.#request(groupId, source).finally(() => this.#asking.delete(key));
    this.#asking.set(key, asking);
    return asking;
  }

  /** The letters get as many replicas as the queue's state, or as their jobs if those have more. */
  async #request(groupId: string, source: string): Promise<void> {
    const { config, loader, session } = this.#lifecycle;
    const { topicIds, topics } = loader.image;
    const replicationFactor = Math.max(
      configNumber("broker", "offsets.topic.replication.factor", { properties: config.properties }),
      topics.get(topicIds.get(source) ?? "")?.partitions[0]?.replicas.length ?? 1,
    );
    const request = lettersRequest({ groupId, source }, replicationFactor);
    const reply = await session.request("create-topics", request, CONTROLLER_TIMEOUT_MS);
    const error = reply.topics[0]?.error;
    if (error && error.code !== "TOPIC_ALREADY_EXISTS")
      throw new OttlaError(error.code, error.message);
  }
}
