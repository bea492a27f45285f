/** The cluster that the Kafka listener tests use: three brokers with two listeners, one topic. */
import { EMPTY_IMAGE, type MetadataImage } from "../../../../src/core/metadata/image.ts";
import { partition } from "../../server/replication/cluster-image.ts";

/** Of the topic `orders`, and of none. */
export const ID = "AAAAAAAAAAAAAAAAAAAAAQ";
export const GONE_ID = "AAAAAAAAAAAAAAAAAAAAAg";

function clusterImage(): MetadataImage {
  const brokers = [1, 2, 3].map((id) => ({
    id,
    epoch: id,
    incarnationId: `life-${id}`,
    endpoints: [
      { name: "PLAINTEXT", host: `host-${id}`, port: 9091 + id },
      ...(id === 3 ? [] : [{ name: "OUTSIDE", host: `outside-${id}`, port: 19_091 + id }]),
    ],
    rack: `rack-${id}`,
    directories: ["directory"],
    features: [1, 1] as const,
    fenced: false,
    inControlledShutdown: false,
  }));
  const topic = {
    id: ID,
    name: "orders",
    partitions: [partition(), partition({ leader: 3 }), partition({ leader: -1 })],
  };
  return {
    ...EMPTY_IMAGE,
    clusterId: "cluster",
    brokers: new Map(brokers.map((broker) => [broker.id, broker])),
    topics: new Map([[topic.id, topic]]),
    topicIds: new Map([[topic.name, topic.id]]),
  };
}

export const IMAGE: MetadataImage = clusterImage();
