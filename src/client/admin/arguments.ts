/** Parsers for the arguments of the admin client's methods. Each throws INVALID_ARGUMENT. */

import { TRANSACTION_STATES } from "../../core/transaction/calls.ts";
import { checkSignal, invalidArgument, isObject } from "../arguments.ts";
import type { TopicPartition } from "../consumer/types.ts";
import {
  arrayOf,
  boolean,
  type Fields,
  int32,
  int64,
  integer,
  object,
  oneOf,
  optional,
  optionsObject,
  recordOf,
  type Shape,
  setting,
  string,
  timeout,
} from "../shapes.ts";
import type { GroupOffsetChange, GroupState } from "./group-admin.ts";
import type { GroupPositionsOptions } from "./group-positions.ts";
import type { ShareGroupOffsetChange } from "./share-offsets.ts";
import type {
  AbortTransactionOptions,
  ListTransactionsOptions,
  PartitionTransaction,
} from "./transaction-admin.ts";
import type {
  CallOptions,
  ChangeOptions,
  ConfigAlteration,
  ConfigChange,
  ConfigResource,
  ConfirmOptions,
  CreateTopicsOptions,
  DeleteGroupsOptions,
  DeleteTopicsOptions,
  DescribeClusterOptions,
  LeaderElection,
  ListGroupOffsetsOptions,
  ListGroupsOptions,
  ListOffsetsOptions,
  ListReachableGroupsOptions,
  NewPartitions,
  NewTopic,
  OffsetQuery,
  RecordDeletion,
  SearchGroupsOptions,
  TopicSelectionOptions,
  UpgradeClusterOptions,
} from "./types.ts";

export const CALL: Fields<CallOptions> = {
  timeoutMs: optional(timeout),
  signal: optional((value) => {
    checkSignal(value);
    return value as AbortSignal;
  }),
};
const CHANGE: Fields<ChangeOptions> = { ...CALL, validateOnly: optional(boolean) };
const PARTITION: Fields<TopicPartition> = { topic: string, partition: int32 };

export function options<Options>(
  call: string,
  fields: Fields<Options>,
): (value: Options) => Options {
  const parse = optionsObject(call, "admin", fields);
  return (value) => parse(value ?? {}, "options");
}

export const names = arrayOf(string);
const byId = object<{ readonly id: string }>({ id: string });
export const namesOrIds = arrayOf((value, field) =>
  isObject(value) ? byId(value, field) : string(value, field),
);
export const partitions = arrayOf(object(PARTITION));
/** The broker rejects a state that it does not know. */
const states = optional(names as Shape<readonly GroupState[]>);
const assignment = optional(arrayOf(arrayOf(int32)));

export const callOptions = options("this Admin method", CALL);
export const changeOptions = options("this Admin method", CHANGE);
export const confirmOptions = options<ConfirmOptions>("this Admin method", {
  ...CHANGE,
  confirm: optional(boolean),
});
export const createTopicsOptions = options<CreateTopicsOptions>("createTopics()", {
  ...CHANGE,
  ifNotExists: optional(boolean),
});
export const deleteTopicsOptions = options<DeleteTopicsOptions>("deleteTopics()", {
  ...CALL,
  internal: optional(boolean),
  ifExists: optional(boolean),
});
export const deleteGroupsOptions = options<DeleteGroupsOptions>("deleteGroups()", {
  ...CALL,
  deleteConfigs: optional(boolean),
});
export const upgradeOptions = options<UpgradeClusterOptions>("upgradeCluster()", {
  ...CHANGE,
  metadataVersion: optional((value, field) => {
    if (typeof value === "number" && Number.isInteger(value) && value >= 1 && value <= 32_767) {
      return value;
    }
    throw invalidArgument(field, value, "an integer from 1 to 32767");
  }),
});
export const describeClusterOptions = options<DescribeClusterOptions>("describeCluster()", {
  ...CALL,
  includeProblems: optional(boolean),
});
export const listGroupsOptions = options<ListGroupsOptions>("listGroups()", { ...CALL, states });
export const listReachableOptions = options<ListReachableGroupsOptions>("listReachableGroups()", {
  ...CALL,
  states,
  patienceMs: optional(timeout),
});
export const searchGroupsOptions = options<SearchGroupsOptions>("searchGroups()", {
  ...CALL,
  states,
  patienceMs: optional(timeout),
  type: optional(oneOf("classic", "consumer", "share")),
  text: optional(string),
  topic: optional(string),
  streams: optional(boolean),
  limit: optional(integer(0, 0xffff_ffff)),
});
export const topicSelectionOptions = options<TopicSelectionOptions>("this Admin method", {
  ...CALL,
  topics: optional(names),
});
export const listGroupOffsetsOptions = options<ListGroupOffsetsOptions>("listGroupOffsets()", {
  ...CALL,
  requireStable: optional(boolean),
  partitions: optional(partitions),
});

export const groupPositionsOptions = options<GroupPositionsOptions>("describeGroupPositions()", {
  ...CALL,
  type: optional(oneOf("classic", "consumer", "share")),
});
export const abortTransactionOptions = options<AbortTransactionOptions>("abortTransaction()", {
  ...CALL,
  startTimestampMs: optional(integer(0, Number.MAX_SAFE_INTEGER)),
});

export const shareOffsetChanges = arrayOf(
  object<ShareGroupOffsetChange>({ ...PARTITION, startOffset: int64 }),
);

export const newTopic = optionsObject<NewTopic>("a new topic", "topic", {
  name: string,
  partitions: optional(int32),
  replicationFactor: optional(int32),
  assignment,
  configs: optional(recordOf(setting)),
});
export const newTopics = arrayOf(newTopic);

export const newPartitions = optionsObject<NewPartitions>("createPartitions()", "topic", {
  topic: string,
  partitions: int32,
  assignment,
});

const RESOURCE: Fields<ConfigResource> = {
  type: oneOf("topic", "broker"),
  name: (value, field) => (typeof value === "number" ? String(value) : string(value, field)),
};
export const configResources = arrayOf(object(RESOURCE));
export const configAlterations = arrayOf(
  object<ConfigAlteration>({
    ...RESOURCE,
    changes: arrayOf(
      object<ConfigChange>({
        key: string,
        operation: oneOf("set", "delete", "append", "subtract"),
        value: optional(setting),
      }),
    ),
  }),
);

const timestampMs = integer(0, Number.MAX_SAFE_INTEGER);

export const offsetQueries = arrayOf(
  object<OffsetQuery>({
    ...PARTITION,
    offset: (value, field) => {
      if (value === "beginning" || value === "end" || value === "max-timestamp") return value;
      if (isObject(value) && "timestampMs" in value) {
        return { timestampMs: timestampMs(value.timestampMs, "timestampMs") };
      }
      if (isObject(value) && "fromOffset" in value) {
        return { fromOffset: integer(0, Number.MAX_SAFE_INTEGER)(value.fromOffset, "fromOffset") };
      }
      const allowed = '"beginning", "end", "max-timestamp", { timestampMs } or { fromOffset }';
      throw invalidArgument(field, value, allowed);
    },
  }),
);

export const recordDeletions = arrayOf(
  object<RecordDeletion>({
    ...PARTITION,
    beforeOffset: (value, field) => (value === "high-watermark" ? value : int64(value, field)),
    topicId: optional(string),
  }),
);

export const leaderElection = optionsObject<LeaderElection>("electLeaders()", "admin", {
  type: oneOf("preferred", "unclean"),
  partitions: optional(partitions),
});

export const offsetChanges = arrayOf(
  object<GroupOffsetChange>({
    ...PARTITION,
    offset: int64,
    leaderEpoch: optional(int32),
    metadata: optional(string),
    replaces: optional(object({ offset: int64, metadata: string })),
  }),
);

export const listOffsetsOptions = options<ListOffsetsOptions>("listOffsets()", {
  ...CALL,
  isolationLevel: optional(oneOf("read_committed", "read_uncommitted")),
});

const producerId = integer(0, Number.MAX_SAFE_INTEGER);

export const listTransactionsOptions = options<ListTransactionsOptions>("listTransactions()", {
  ...CALL,
  states: optional(arrayOf(oneOf(...TRANSACTION_STATES))),
  producerIds: optional(arrayOf(producerId)),
});

export const partitionTransaction = object<PartitionTransaction>({
  ...PARTITION,
  producerId,
  producerEpoch: integer(0, 0x7fff),
  coordinatorEpoch: int32,
});
