/**
 * Creates a deleted dead-letter topic again, as it was. A topic that this broker never saw is created
 * only with `errors.deadletterqueue.auto.create.topics.enable`, because naming a dead-letter topic does
 * not need the right to create one.
 */
import { DEAD_LETTER_TOPIC } from "../../../core/config/group-config.ts";
import type { NewTopic } from "../../../core/metadata/commands.ts";
import type { MetadataDelta } from "../../../core/metadata/delta.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import { configResource } from "../../../core/metadata/image-configs.ts";
import { toOttlaError } from "../../../core/model/errors.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { Topics } from "../../operations/topics.ts";

/** Kafka sets this on the dead-letter topics that it creates. */
const OPT_IN = "errors.deadletterqueue.group.enable";

function autoCreated(name: string): NewTopic {
  const configs = { [OPT_IN]: "true" };
  return { name, partitionsCount: -1, replicationFactor: -1, assignment: [], configs };
}

export class DeadLetterTopics {
  readonly #ports: Pick<Ports, "logger">;
  readonly #topics: Pick<Topics, "ensure">;
  readonly #deleted = new Map<string, NewTopic>();

  constructor(ports: Pick<Ports, "logger">, topics: Pick<Topics, "ensure">) {
    this.#ports = ports;
    this.#topics = topics;
  }

  onMetadata({ base, deletedTopics }: MetadataDelta, { configs }: MetadataImage): void {
    if (deletedTopics.size === 0) return;
    const named = new Set([...configs.values()].map((one) => one.get(DEAD_LETTER_TOPIC)?.trim()));
    for (const name of this.#deleted.keys()) if (!named.has(name)) this.#deleted.delete(name);
    for (const id of deletedTopics) {
      const topic = base.topics.get(id);
      if (topic === undefined || !named.has(topic.name)) continue;
      const { name, partitions } = topic;
      this.#deleted.set(name, {
        name,
        partitionsCount: partitions.length,
        replicationFactor: partitions[0]?.replicas.length ?? -1,
        assignment: [],
        configs: Object.fromEntries(base.configs.get(configResource("topic", name)) ?? []),
      });
    }
  }

  /** Called while letters may be waiting for the missing topic. */
  create(topic: string, mayBeNew: boolean): void {
    const { logger } = this.#ports;
    const deleted = this.#deleted.get(topic);
    if (deleted === undefined && !mayBeNew) return;
    this.#topics.ensure(deleted ?? autoCreated(topic)).then(
      () =>
        deleted === undefined
          ? logger.info("a dead-letter topic was auto-created", { topic })
          : logger.warn("a deleted dead-letter topic was created again", { topic }),
      (thrown: unknown) => {
        const reason = toOttlaError(thrown).message;
        logger.warn("a missing dead-letter topic cannot be created", { topic, reason });
      },
    );
  }
}
