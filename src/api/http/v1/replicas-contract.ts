/** The requests and responses of the routes that show replication. The console imports their types. */
import { z } from "zod";
import { Broker } from "./cluster-contract.ts";
import { PageQuery } from "./contract.ts";
import { GroupState } from "./groups-contract.ts";

const int = z.int();

export const SAMPLE_PARTITIONS_COUNT = 32;
const expectedLimit = `expected an integer of 1 to ${SAMPLE_PARTITIONS_COUNT}`;

export const ReplicasQuery = z.strictObject({
  offset: PageQuery.shape.offset,
  limit: z
    .string()
    .transform(Number)
    .pipe(z.int(expectedLimit).min(1, expectedLimit).max(SAMPLE_PARTITIONS_COUNT, expectedLimit))
    .default(SAMPLE_PARTITIONS_COUNT),
  group: z.string().min(1).max(255).optional().describe("Adds this group's members and offsets"),
});

export const SampledReplica = z.object({
  brokerId: int,
  log: z
    .object({ logStartOffset: int, logEndOffset: int, highWatermark: int })
    .nullable()
    .describe("As the replica's own broker reports it; null if it did not"),
});
export type SampledReplica = z.infer<typeof SampledReplica>;

export const SampledPartition = z.object({
  partition: int,
  leader: int.nullable(),
  leaderEpoch: int,
  isr: z.array(int),
  replicas: z.array(SampledReplica),
});
export type SampledPartition = z.infer<typeof SampledPartition>;

export const SampledGroup = z.object({
  groupId: z.string(),
  state: GroupState,
  generationId: int,
  members: z.array(
    z.object({
      clientId: z.string(),
      partitions: z.array(int).describe("Its partitions of this topic"),
    }),
  ),
  offsets: z.array(z.object({ partition: int, offset: int })),
});
export type SampledGroup = z.infer<typeof SampledGroup>;

/** `GET /api/v1/topics/{topic}/replicas`, and the data of its `sample` events. */
export const ReplicaSample = z.object({
  topic: z.string(),
  timeMs: int.describe("Milliseconds since the Unix epoch"),
  total: int.describe("Partitions of the topic"),
  brokers: z
    .array(
      z.object({
        id: int,
        state: Broker.shape.state,
        answered: z.boolean().describe("Whether the broker reported its replicas"),
        refusal: Broker.shape.refusal,
      }),
    )
    .describe("The brokers that hold a replica of the sampled partitions"),
  partitions: z.array(SampledPartition),
  group: SampledGroup.nullable().describe("Null without the parameter, or without an answer"),
});
export type ReplicaSample = z.infer<typeof ReplicaSample>;

/** `POST /api/v1/topics/{topic}/trace` */
export const TracedRecord = z.strictObject({
  key: z.string().max(1_000),
  value: z.string().max(10_000),
  acks: z.enum(["all", "1", "0"]).default("all"),
});

export const TraceStep = z.object({
  type: z.enum(["appended", "durable", "replicated", "committed", "acknowledged"]),
  brokerId: int.describe("The follower for replicated, otherwise the leader"),
  atMs: z.number().describe("Since the append, on the leader's clock"),
});
export type TraceStep = z.infer<typeof TraceStep>;

export const Trace = z.object({
  key: z.string(),
  acks: z.enum(["all", "1", "0"]),
  keyHash: int.describe("The key's murmur2 hash without its sign bit"),
  partition: int,
  offset: int.nullable().describe("Null with acks=0 if other records arrived at the same time"),
  leader: int,
  producerMs: z.number().describe("How long the producer waited, on its own clock"),
  steps: z.array(TraceStep).describe("Empty if the leader changed or its tap overflowed"),
});
export type Trace = z.infer<typeof Trace>;
