/** The names of an application's topics, which are those of Kafka Streams, and codecs bound to them. */

import { TopicFormat } from "./formats.ts";
import type { GraphStore, GraphTopic, StatefulStep } from "./graph.ts";
import { internalCodec } from "./internal-codec.ts";

export interface Formats {
  readonly key: TopicFormat;
  readonly value: TopicFormat;
}

export class Naming {
  readonly applicationId: string;

  constructor(applicationId: string) {
    this.applicationId = applicationId;
  }

  topic({ name, isRepartition }: GraphTopic): string {
    return isRepartition ? `${this.applicationId}-${name}-repartition` : name;
  }

  changelog({ name }: Pick<GraphStore, "name">): string {
    return `${this.applicationId}-${name}-changelog`;
  }

  topicFormats(topic: GraphTopic): Formats {
    const name = this.topic(topic);
    const value = topic.isRepartition ? internalCodec(topic.value) : topic.value;
    return { key: new TopicFormat(topic.key, name), value: new TopicFormat(value, name) };
  }

  storeFormats(step: StatefulStep): Formats {
    const { store } = step;
    const value = new TopicFormat(
      internalCodec(store.value, { isTopicTable: step.label === "table" }),
      store.valueTopic ?? this.changelog(store),
    );
    return { key: this.topicFormats(step.keyTopic).key, value };
  }
}
