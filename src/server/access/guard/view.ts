/** The metadata as a caller may see it. */
import { EMPTY_IMAGE, type MetadataImage } from "../../../core/metadata/image.ts";
import { type AclOperation, CLUSTER_RESOURCE_NAME } from "../../../core/security/acl/binding.ts";
import type { Decisions } from "./decisions.ts";

const TOPIC_CONFIGS = "topic:";

/** Costs nothing until a listener lists the topics, so a lookup stays fast in a large cluster. */
export function viewOf(image: MetadataImage, decisions: Decisions): MetadataImage {
  const sees = (topic: string): boolean => decisions.of("describe", "topic", topic).allowed;
  const may = (operation: AclOperation): boolean =>
    decisions.of(operation, "cluster", CLUSTER_RESOURCE_NAME).allowed;
  const security = may("describe") ? image : EMPTY_IMAGE;
  return {
    ...image,
    topics: new FilteredMap(image.topics, (_, { name }) => sees(name)),
    topicIds: new FilteredMap(image.topicIds, sees),
    // Listeners derive a partition's health from these. They show settings through `describeConfigs`.
    configs: new FilteredMap(
      image.configs,
      (key) => !key.startsWith(TOPIC_CONFIGS) || sees(key.slice(TOPIC_CONFIGS.length)),
    ),
    acls: security.acls,
    scramCredentials: security.scramCredentials,
    clientQuotas: (may("describe-configs") ? image : EMPTY_IMAGE).clientQuotas,
  };
}

class FilteredMap<Key, Value> implements ReadonlyMap<Key, Value> {
  readonly #all: ReadonlyMap<Key, Value>;
  readonly #keeps: (key: Key, value: Value) => boolean;
  #copy: Map<Key, Value> | undefined;

  constructor(all: ReadonlyMap<Key, Value>, keeps: (key: Key, value: Value) => boolean) {
    this.#all = all;
    this.#keeps = keeps;
  }

  get(key: Key): Value | undefined {
    const value = this.#all.get(key);
    return value !== undefined && this.#keeps(key, value) ? value : undefined;
  }

  has(key: Key): boolean {
    return this.get(key) !== undefined;
  }

  get size(): number {
    return this.#kept().size;
  }

  keys(): MapIterator<Key> {
    return this.#kept().keys();
  }

  values(): MapIterator<Value> {
    return this.#kept().values();
  }

  entries(): MapIterator<[Key, Value]> {
    return this.#kept().entries();
  }

  [Symbol.iterator](): MapIterator<[Key, Value]> {
    return this.entries();
  }

  forEach(visit: (value: Value, key: Key, map: ReadonlyMap<Key, Value>) => void): void {
    for (const [key, value] of this) visit(value, key, this);
  }

  #kept(): Map<Key, Value> {
    this.#copy ??= new Map([...this.#all].filter(([key, value]) => this.#keeps(key, value)));
    return this.#copy;
  }
}
