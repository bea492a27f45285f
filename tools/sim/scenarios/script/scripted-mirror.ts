/** A script in the copier's place. It makes up the source's batches for one mirrored partition. */
import { grpcMirrorTarget } from "../../../../src/cli/mirror/grpc-target.ts";
import { ClusterClient } from "../../../../src/client/cluster/cluster-client.ts";
import { concatBytes, utf8 } from "../../../../src/core/base/bytes.ts";
import { topicByName } from "../../../../src/core/metadata/image.ts";
import type { FollowedTopic } from "../../../../src/core/metadata/mirrors.ts";
import {
  type BrokerId,
  NONE,
  partitionKey,
  RETIRED_PRODUCER_IDS,
} from "../../../../src/core/model/ids.ts";
import {
  type Batch,
  type BatchHeader,
  placeBatch,
  readBatchHeader,
  withTransactional,
  writeBatchHeader,
} from "../../../../src/core/record/batch.ts";
import { buildMarker } from "../../../../src/core/record/markers.ts";
import { BatchBuilder } from "../../../../src/core/record/records.ts";
import type { MirrorAppended, MirrorLog, MirrorTarget } from "../../../../src/mirror/target.ts";
import { emptyBatches, NO_PRODUCER } from "../../../../src/server/backup/restore/core/batches.ts";
import { processOn } from "../../backups/restored-cluster.ts";
import type { Script } from "./script.ts";
import { readAll } from "./scripted-restores.ts";
import { settle } from "./scripted-transactions.ts";

export const SOURCE_PRODUCER = {
  producerId: RETIRED_PRODUCER_IDS,
  producerEpoch: 3,
  baseSequence: 7,
};

export async function expectRead(script: Script, topic: string, wanted: string): Promise<void> {
  const records = await readAll(script, script.cluster, topic);
  script.expectEqual(`${topic} is read`, records.map((pair) => pair.join("")).join(" "), wanted);
}

export class ScriptedMirror {
  readonly name: string;
  readonly target: MirrorTarget;
  readonly process: ReturnType<typeof processOn>;
  /** The source's leader epoch, which new batches get. */
  epoch = 5;
  readonly #script: Script;

  constructor(script: Script, name: string) {
    this.name = name;
    this.#script = script;
    this.process = processOn(script.cluster, `copier-of-${name}`);
    this.target = grpcMirrorTarget(new ClusterClient(this.process.options), 30_000);
  }

  get topicId(): string {
    return this.#script.image.topicIds.get(this.name) ?? "";
  }

  get state() {
    return topicByName(this.#script.image, this.name)!.partitions[0]!;
  }

  log(id: BrokerId) {
    const { cluster } = this.#script;
    return cluster.logs.log(cluster.nodeOf(id), partitionKey(this.topicId, 0));
  }

  async follow(wanted: Partial<FollowedTopic> = {}): Promise<void> {
    const source = { clusterId: "source", topicId: this.name };
    const shape = { partitionsCount: 1, replicationFactor: NONE, settings: {}, overrides: {} };
    const topic = { name: this.name, topicId: null, state: null, source, sourceEpoch: this.epoch };
    const topics = [{ ...topic, ...shape, ...wanted }];
    const asked = this.target.ask("follow-topics", { topics, validateOnly: false });
    const { errors } = await settle(this.#script, "the controller answers", asked);
    this.#script.expectEqual("the topic is followed", errors, [null]);
    await this.#script.wait(500);
  }

  async switch(action: "promote" | "failover" | "demote"): Promise<void> {
    await settle(
      this.#script,
      action,
      this.target.ask("switch-mirrors", { action, topicIds: [this.topicId] }),
    );
  }

  /** A value is its own key. With a producer, the batch is transactional unless `fields` has attributes. */
  batch(baseOffset: number, values: readonly string[], fields: Partial<BatchHeader> = {}): Batch {
    const { clock, codecs } = this.process.ports;
    const builder = new BatchBuilder(0);
    for (const value of values)
      builder.appendFields(Math.floor(clock.wallMs()), utf8(value), utf8(value), []);
    const bytes = builder.seal({ codec: "none", crc32c: codecs.crc32c, ...NO_PRODUCER });
    const header = withTransactional(readBatchHeader(bytes), fields.producerId !== undefined);
    writeBatchHeader(
      bytes,
      { ...header, baseOffset, leaderEpoch: this.epoch, ...fields },
      codecs.crc32c,
    );
    return { bytes, header: readBatchHeader(bytes) };
  }

  marker(baseOffset: number, committed: boolean, producer = SOURCE_PRODUCER): Batch {
    const marker = { ...producer, committed, coordinatorEpoch: 9 };
    return placeBatch(buildMarker(marker, 1, this.process.ports.codecs.crc32c), {
      baseOffset,
      leaderEpoch: this.epoch,
    });
  }

  gap(from: number, to: number): Batch {
    return emptyBatches(from, to, this.epoch, this.process.ports.codecs.crc32c)[0]!;
  }

  /** Without batches it is a probe. Never rejects. */
  async send(batches: readonly Batch[], startOffset = 0): Promise<MirrorAppended> {
    const place = {
      topic: this.name,
      topicId: this.topicId,
      partition: 0,
      startOffset,
      appendTimes: [],
    };
    const baseOffset = batches[0]?.header.baseOffset ?? NONE;
    const one = { ...place, baseOffset, batches: concatBytes(batches.map(({ bytes }) => bytes)) };
    return await this.target.append(this.state.leader, [one]).then(
      ([log]) => log!,
      (error) => ({ error }),
    );
  }

  async expect(
    what: string,
    sent: Promise<MirrorAppended>,
    wanted: Partial<MirrorLog> | string,
  ): Promise<void> {
    const log = await settle(this.#script, what, sent);
    const found = "error" in log ? log.error.code : log;
    this.#script.expectEqual(
      what,
      found,
      typeof wanted === "string" ? wanted : { ...log, ...wanted },
    );
  }

  append(...batches: readonly Batch[]): Promise<void> {
    return this.expect("the batches are copied", this.send(batches), { isAppended: true });
  }
}
