import { OttlaError } from "../../../core/model/errors.ts";

export function noSuchPartition(topic: string, partition: number, count: number): OttlaError {
  const message = `topic ${topic} has no partition ${partition}; its partitions are 0 to ${count - 1}`;
  return new OttlaError("UNKNOWN_TOPIC_OR_PARTITION", message, { field: "partition" });
}
