/** Another topic on a script's replicas, and what restore points hold of it. */

import { Admin, Producer } from "../../../../src/client/index.ts";
import { text } from "../../../../src/core/base/bytes.ts";
import type { PointSummary } from "../../../../src/core/metadata/backups.ts";
import {
  type BrokerId,
  type Offset,
  partitionKey,
  type TopicId,
} from "../../../../src/core/model/ids.ts";
import { earlierBackup } from "../../../../src/core/tier/backup-cut.ts";
import type { PartitionBackup } from "../../../../src/core/tier/restore-point.ts";
import { objectsOf } from "../../../support/backup-objects.ts";
import { processOn } from "../../backups/restored-cluster.ts";
import { recordsOfBatch } from "../../observers/logs/offsets-log.ts";
import type { Script } from "./script.ts";
import { batchesIn, storedIn } from "./scripted-backups.ts";
import { settle } from "./scripted-transactions.ts";

export class BackedUpTopic {
  readonly #script: Script;
  readonly #name: string;
  readonly #admin: Admin;
  readonly #producer: Producer;
  #id: TopicId = "";

  private constructor(script: Script, name: string) {
    const { options } = processOn(script.cluster, name);
    this.#script = script;
    this.#name = name;
    this.#admin = new Admin(options);
    this.#producer = new Producer(options);
  }

  static async create(
    script: Script,
    name: string,
    configs: Record<string, string> = {},
  ): Promise<BackedUpTopic> {
    const topic = new BackedUpTopic(script, name);
    const created = topic.#admin.createTopics([{ name, assignment: [script.replicas], configs }]);
    await settle(script, `${name} exists`, created);
    topic.#id = script.image.topicIds.get(name)!;
    return topic;
  }

  get manifestKey(): string {
    return storedIn(this.#script).keyOf(this.#copy, this.#copy.manifest!);
  }

  /** Sends one batch, with a record for each key. */
  async send(values: Record<string, string | null> = { key: "record" }): Promise<void> {
    const records = Object.entries(values).map(([key, value]) => ({ key, value }));
    await settle(this.#script, "a batch is sent", this.#producer.sendBatch(this.#name, records));
  }

  async start(): Promise<Offset | undefined> {
    const listed = this.#admin.listOffsets([
      { topic: this.#name, partition: 0, offset: "beginning" },
    ]);
    return (await settle(this.#script, "the start is listed", listed))[0]?.offset;
  }

  async deleteBefore(beforeOffset: Offset): Promise<void> {
    const deleted = this.#admin.deleteRecords([{ topic: this.#name, partition: 0, beforeOffset }]);
    await settle(this.#script, "records are deleted", deleted);
  }

  async delete(): Promise<void> {
    await settle(this.#script, "the topic is deleted", this.#admin.deleteTopics([this.#name]));
  }

  storedBatchesCount(broker: BrokerId): number | undefined {
    const { cluster } = this.#script;
    return cluster.logs.log(cluster.nodeOf(broker), partitionKey(this.#id, 0))?.batches.length;
  }

  storedRecordsCount(broker: BrokerId): number | undefined {
    const { cluster } = this.#script;
    const log = cluster.logs.log(cluster.nodeOf(broker), partitionKey(this.#id, 0));
    return log?.batches.flatMap((batch) => recordsOfBatch((batch.compacted ?? batch).bytes)).length;
  }

  /** Those of the committed manifest. */
  async objectKeys(): Promise<string[]> {
    const bucket = storedIn(this.#script);
    const keys: string[] = [];
    for await (const { name } of objectsOf(bucket, this.#copy))
      keys.push(bucket.keyOf(this.#copy, name));
    return keys;
  }

  /** Includes what the point's objects hold below its start. */
  async valuesIn(point: PointSummary): Promise<string[]> {
    return (await batchesIn(this.#script, point, this.#name, this.#id))
      .flatMap(({ bytes }) => recordsOfBatch(bytes))
      .flatMap(({ value }) => (value === null ? [] : text(value)));
  }

  async expectValues(point: PointSummary, values: readonly string[]): Promise<void> {
    const found = [point.incomplete, await this.valuesIn(point)];
    this.#script.expectEqual(`a complete point has the values of ${this.#name}`, found, [
      null,
      values,
    ]);
  }

  get #copy(): PartitionBackup {
    return earlierBackup(this.#script.image, { topicId: this.#id, partition: 0 });
  }
}
