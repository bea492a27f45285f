/**
 * The public methods of `Admin`. Each checks its arguments and runs one call. The files beside this
 * one convert the messages, and make the calls that take several requests.
 */

import { toOttlaError } from "../../core/model/errors.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import { LIMITS } from "../../core/model/limits.ts";
import type { RetentionHold } from "../../core/model/retention-hold.ts";
import type { Uncopied } from "../../core/model/uncopied.ts";
import { checkOptions, type OptionRules } from "../check-options.ts";
import { closeTimeoutMs, waitAtMost } from "../close-options.ts";
import { ClusterClient } from "../cluster/cluster-client.ts";
import type { ItemResultMessage, UnaryCalls, UnaryName } from "../cluster/messages.ts";
import type { CallOptions as Call } from "../cluster/transport.ts";
import type { TopicPartition } from "../consumer/types.ts";
import { closedError } from "../errors.ts";
import type { ClientEvents, Listener } from "../observability/events.ts";
import type { ClientStatus, StatusOptions } from "../observability/status.ts";
import { CLIENT_OPTION_KEYS, checkClientOptions } from "../options.ts";
import { checkJobOptions } from "../producer/job-options.ts";
import { Producer } from "../producer/producer.ts";
import { int32, string } from "../shapes.ts";
import * as parse from "./arguments.ts";
import * as backups from "./backup-admin.ts";
import type {
  BackupStart,
  BackupStatus,
  BackupVerification,
  RestorePoint,
  RestorePoints,
  VerifyBackupOptions,
} from "./backup-types.ts";
import {
  alterReplicaLogDirs,
  describeConfigs,
  describeLogDirs,
  type LogDirDescription,
  type ReplicaLogDir,
  type ReplicaSize,
  replicaLogDirs,
} from "./broker-calls.ts";
import { describedCluster } from "./cluster-admin.ts";
import { confirmedTime } from "./cluster-time.ts";
import {
  alterationMessage,
  alteredConfigs,
  configEntry,
  describedConfigs,
  groupOperations,
  resourceMessage,
} from "./config-admin.ts";
import { planRebalance } from "./core/planner.ts";
import { deleteGroups } from "./delete-groups.ts";
import { CONFIG_RESOURCE_TYPE, ELECTION_TYPE } from "./enums.ts";
import type { GroupDescription, GroupOffset, GroupOffsetChange } from "./group-admin.ts";
import * as groups from "./group-admin.ts";
import { parseGroupConfigs, parseGroupId } from "./group-config-arguments.ts";
import {
  type FoundGroups,
  type GroupListing,
  type GroupListings,
  listGroups,
  listReachableGroups,
  searchGroups,
} from "./group-listing.ts";
import {
  type GroupPositions,
  type GroupPositionsOptions,
  groupPositions,
} from "./group-positions.ts";
import { describedHolds, exclusionOf } from "./hold-admin.ts";
import { throwFirst, throwItem, throwPartitions } from "./item-errors.ts";
import {
  describedLimit,
  limitChanges,
  type TopicLimitAlteration,
  type TopicLimitDescription,
} from "./limit-admin.ts";
import * as logs from "./log-admin.ts";
import { describeMirrors, describeUncopied, type MirrorDescription } from "./mirror-admin.ts";
import { PendingCalls } from "./pending-calls.ts";
import * as jobs from "./reassignment-admin.ts";
import * as parseJob from "./reassignment-arguments.ts";
import type {
  ExecutablePlan,
  ExecuteReassignmentOptions,
  NewPartitionReassignment,
  PartitionAssignment,
  PartitionReassignment,
  PlanOptions,
  ReassignmentJob,
  ReassignmentPlan,
} from "./reassignment-types.ts";
import * as schedules from "./schedule-admin.ts";
import type {
  AccessChange,
  AccessFindings,
  AccessPlan,
  AclBinding,
  AclExplanation,
  AclFilter,
  AclQuestion,
  CallerDescription,
  ClientQuota,
  NewAcl,
  QuotaAlteration,
  QuotaFilter,
  UserDescription,
} from "./security-admin.ts";
import * as security from "./security-admin.ts";
import type {
  ShareGroupDiagnosis,
  ShareGroupOffset,
  ShareGroupOffsetChange,
} from "./share-offsets.ts";
import * as shares from "./share-offsets.ts";
import { retryThrottled } from "./throttled-calls.ts";
import {
  createdTopics,
  deleteTopics,
  describedTopic,
  newTopicMessage,
  TopicLookup,
} from "./topic-admin.ts";
import { topicSelection } from "./topic-selection.ts";
import type {
  AbortTransactionOptions,
  ListTransactionsOptions,
  PartitionProducers,
  PartitionTransaction,
  TransactionDescription,
  TransactionListing,
} from "./transaction-admin.ts";
import * as transactions from "./transaction-admin.ts";
import type {
  AdminCloseOptions,
  AdminOptions,
  AlteredConfigs,
  CallOptions,
  ChangeOptions,
  ClusterDescription,
  ClusterUpgrade,
  ConfigAlteration,
  ConfigEntry,
  ConfigResource,
  ConfirmOptions,
  CreatedTopic,
  CreateTopicsOptions,
  DeletedRecords,
  DeleteGroupsOptions,
  DeleteTopicsOptions,
  DescribeClusterOptions,
  ElectedLeader,
  LeaderElection,
  ListedOffset,
  ListGroupOffsetsOptions,
  ListGroupsOptions,
  ListOffsetsOptions,
  ListReachableGroupsOptions,
  NewPartitions,
  NewTopic,
  OffsetQuery,
  RecordDeletion,
  ResourceConfig,
  SearchGroupsOptions,
  TopicDescription,
  TopicSelectionOptions,
  UpgradeClusterOptions,
} from "./types.ts";
import type { ChangeVotersOptions, NodeChoice, StopCheck, VotersChange } from "./voter-admin.ts";
import * as voters from "./voter-admin.ts";

export type * from "./types.ts";

const ADMIN_RULES: OptionRules<AdminOptions> = {
  call: "new Admin()",
  scope: "admin",
  known: CLIENT_OPTION_KEYS,
};

/** Longer than a failover. A partition that has no leader after this time may stay offline. */
const LIST_PATIENCE_MS = 5_000;

/**
 * Administers a cluster through any of its brokers.
 *
 *     await using admin = new Admin({ bootstrapServers: "127.0.0.1:9192" });
 *     await admin.createTopics([{ name: "orders", partitions: 6, replicationFactor: 3 }]);
 *
 * A call with several items rejects with the first item's error, which names the item. The other
 * items may have been applied. Calls reject with the broker's error, NO_BROKER_REACHABLE,
 * REQUEST_TIMED_OUT, INVALID_ARGUMENT, ABORTED or CLOSED.
 */
export class Admin implements AsyncDisposable {
  readonly #cluster: ClusterClient;
  readonly #topics: TopicLookup;
  readonly #pending = new PendingCalls();
  readonly #options: AdminOptions;
  /** Only `createSchedule` needs it, whose retries must not schedule a record twice. */
  #producer: Producer | undefined;
  #closing = false;

  constructor(options: AdminOptions) {
    checkOptions(options, ADMIN_RULES);
    checkClientOptions(options);
    this.#options = options;
    this.#cluster = new ClusterClient(options);
    this.#topics = new TopicLookup(this.#cluster);
    this.#cluster.observer.start("admin", () => this.#cluster.status());
  }

  /**
   * Rejects with TOPIC_ALREADY_EXISTS unless `ifNotExists` is set. If a broker fails during the
   * call, the request is retried, and may then find the topic that its first attempt created.
   */
  async createTopics(
    topics: readonly NewTopic[],
    options: CreateTopicsOptions = {},
  ): Promise<readonly CreatedTopic[]> {
    const wanted = parse.newTopics(topics, "topics");
    const {
      ifNotExists = false,
      validateOnly = false,
      ...call
    } = parse.createTopicsOptions(options);
    const results = await this.#run(call, (whole) =>
      retryThrottled(this.#cluster, wanted.map(newTopicMessage), whole, (some, attempt) =>
        this.#cluster.find("CreateTopics", { topics: some, validateOnly }, attempt),
      ),
    );
    throwFirst(results, ifNotExists ? "TOPIC_ALREADY_EXISTS" : undefined);
    // A topic that exists may be as new as one that this call created.
    this.#topics.onCreated(validateOnly ? [] : results);
    return createdTopics({ topics: results });
  }

  /**
   * Rejects with UNKNOWN_TOPIC_OR_PARTITION unless `ifExists` is set. As with `createTopics`, a
   * retry may find that its first attempt succeeded. `{ id }` in place of a name cannot delete a
   * topic that was created again, and rejects with UNKNOWN_TOPIC_ID instead.
   */
  async deleteTopics(
    names: readonly (string | { readonly id: string })[],
    options: DeleteTopicsOptions = {},
  ): Promise<void> {
    const topics = parse.namesOrIds(names, "names");
    const { ifExists = false, internal = false, ...call } = parse.deleteTopicsOptions(options);
    await this.#run(call, (whole) =>
      deleteTopics(this.#cluster, topics, { ifExists, internal }, whole),
    );
  }

  /** Returns all topics, or those of the option `topics` that exist. They are sorted by name. */
  async listTopics(options: TopicSelectionOptions = {}): Promise<readonly TopicDescription[]> {
    const { topics: names, ...checked } = parse.topicSelectionOptions(options);
    const { has, only } = topicSelection(names);
    const request = { topics: [], noTopics: false, allowAutoTopicCreation: false, only };
    const { topics } = await this.#read("Metadata", request, checked);
    throwFirst(topics);
    return topics
      .filter(({ name }) => has(name))
      .map(describedTopic)
      .sort((left, right) => (left.name < right.name ? -1 : left.name > right.name ? 1 : 0));
  }

  /**
   * Describes topics. The results are in the order of `names`. Rejects with
   * UNKNOWN_TOPIC_OR_PARTITION.
   */
  async describeTopics(
    names: readonly string[],
    options: CallOptions = {},
  ): Promise<readonly TopicDescription[]> {
    const wanted = parse.names(names, "names");
    const checked = parse.callOptions(options);
    if (wanted.length === 0) return [];
    return await this.#run(checked, (call) => this.#topics.describe(wanted, call));
  }

  /**
   * Lists the queues that keep records of these topics beyond their retention. The list can be 5 s
   * old. It needs DescribeConfigs on the topics, and no right on the queues.
   */
  async describeRetentionHolds(
    topics: readonly string[],
    options: CallOptions = {},
  ): Promise<readonly RetentionHold[]> {
    const request = { topics: [...parse.names(topics, "topics")] };
    const checked = parse.callOptions(options);
    return describedHolds(await this.#read("DescribeRetentionHolds", request, checked));
  }

  /**
   * Ends a queue's hold on one topic, by adding the queue to the topic's
   * `share.retention.hold.excluded.groups`. Retention then removes its unfinished jobs too. Rejects
   * with GROUP_ID_NOT_FOUND if the queue has no hold on the topic.
   */
  async endRetentionHold(topic: string, groupId: string, options: CallOptions = {}): Promise<void> {
    const [name, id] = [string(topic, "topic"), string(groupId, "groupId")];
    const holds = await this.describeRetentionHolds([name], options);
    await this.alterConfigs([exclusionOf(name, id, holds)], { ...options, confirm: true });
  }

  /**
   * Adds partitions to a topic. `partitions` is the new total and must exceed the current one. A compacted
   * topic that has records needs `confirm`.
   */
  async createPartitions(change: NewPartitions, options: ConfirmOptions = {}): Promise<void> {
    const { assignment = [], partitions, topic } = parse.newPartitions(change, "change");
    const { confirm = false, validateOnly = false, ...call } = parse.confirmOptions(options);
    const request = {
      topic,
      partitions,
      confirm,
      assignment: assignment.map((replicas) => ({ replicas })),
      validateOnly,
    };
    await this.#run(call, (whole) =>
      retryThrottled(this.#cluster, [], whole, (_, attempt) =>
        this.#cluster.find("CreatePartitions", request, attempt),
      ),
    );
  }

  async describeConfigs(
    resources: readonly ConfigResource[],
    options: CallOptions = {},
  ): Promise<readonly ResourceConfig[]> {
    const request = {
      resources: parse.configResources(resources, "resources").map(resourceMessage),
    };
    const response = await this.#run(parse.callOptions(options), (call) =>
      describeConfigs(this.#cluster, request, call),
    );
    return describedConfigs(response);
  }

  /**
   * Changes only the named settings (KIP-339). A change that would delete stored records needs
   * `confirm`. The results are in the order of `alterations`.
   */
  async alterConfigs(
    alterations: readonly ConfigAlteration[],
    options: ConfirmOptions = {},
  ): Promise<readonly AlteredConfigs[]> {
    const wanted = parse.configAlterations(alterations, "alterations");
    const { confirm = false, validateOnly = false, ...call } = parse.confirmOptions(options);
    const request = { resources: wanted.map(alterationMessage), validateOnly, confirm };
    const response = await this.#change("IncrementalAlterConfigs", request, call);
    return alteredConfigs(request.resources, response);
  }

  /** Every setting of a consumer or share group. The group need not exist. */
  async describeGroupConfigs(
    groupId: string,
    options: CallOptions = {},
  ): Promise<readonly ConfigEntry[]> {
    const name = parseGroupId(groupId);
    const request = { resources: [{ type: CONFIG_RESOURCE_TYPE.group, name }] };
    const { resources } = await this.#run(parse.callOptions(options), (call) =>
      describeConfigs(this.#cluster, request, call),
    );
    for (const { error } of resources) throwItem(error, name);
    return resources.flatMap(({ entries }) => entries.map(configEntry));
  }

  /** Changes the named settings of a group, which need not exist yet. Null restores a default. */
  async alterGroupConfigs(
    groupId: string,
    configs: Readonly<Record<string, string | number | boolean | null>>,
    options: ConfirmOptions = {},
  ): Promise<AlteredConfigs> {
    const name = parseGroupId(groupId);
    const operations = groupOperations(parseGroupConfigs(configs, "configs"));
    const { confirm = false, validateOnly = false, ...call } = parse.confirmOptions(options);
    const resource = { type: CONFIG_RESOURCE_TYPE.group, name };
    const request = { resources: [{ resource, operations }], validateOnly, confirm };
    const response = await this.#change("IncrementalAlterConfigs", request, call);
    return alteredConfigs(request.resources, response)[0]!;
  }

  async listOffsets(
    queries: readonly OffsetQuery[],
    options: ListOffsetsOptions = {},
  ): Promise<readonly ListedOffset[]> {
    const wanted = parse.offsetQueries(queries, "queries");
    const { isolationLevel, ...checked } = parse.listOffsetsOptions(options);
    const readCommitted = isolationLevel === "read_committed";
    const results = await this.#run(checked, (call) =>
      logs.listOffsets(this.#cluster, wanted, { readCommitted }, call),
    );
    return results.map(logs.listedOffset);
  }

  async deleteRecords(
    deletions: readonly RecordDeletion[],
    options: CallOptions = {},
  ): Promise<readonly DeletedRecords[]> {
    const wanted = parse.recordDeletions(deletions, "deletions");
    const results = await this.#run(parse.callOptions(options), (call) =>
      logs.deleteRecords(this.#cluster, wanted, call),
    );
    return results.map(logs.deletedRecords);
  }

  /**
   * Elects leaders. If no partitions are named, it skips those that their preferred leader already
   * leads.
   */
  async electLeaders(
    election: LeaderElection,
    options: CallOptions = {},
  ): Promise<readonly ElectedLeader[]> {
    const { partitions = [], type } = parse.leaderElection(election, "election");
    const request = { type: ELECTION_TYPE[type], partitions };
    const response = await this.#change("ElectLeaders", request, parse.callOptions(options));
    throwPartitions(response.partitions);
    return response.partitions.map(({ leader, partition, topic }) => ({
      topic,
      partition,
      leader,
    }));
  }

  /**
   * Unregisters a permanently stopped broker. No new topic is then placed on it. Its replicas stay
   * assigned to it until they are moved. Rejects with BROKER_ID_NOT_REGISTERED, or with
   * INVALID_REQUEST while the broker is running.
   */
  async unregisterBroker(brokerId: BrokerId, options: CallOptions = {}): Promise<void> {
    const request = { brokerId: int32(brokerId, "brokerId") };
    await this.#change("UnregisterBroker", request, parse.callOptions(options));
  }

  /**
   * Sets the voters of the metadata quorum. Resolves once that is stored; `describeCluster` shows
   * when new voters have caught up. Rejects with INVALID_REQUEST if a new voter cannot vote, or if a
   * majority of them would not be running.
   */
  async changeVoters(
    voterIds: readonly BrokerId[],
    options: ChangeVotersOptions = {},
  ): Promise<VotersChange> {
    const ids = voters.voterIds(voterIds, "voterIds");
    const {
      confirm = false,
      expectedIds = [],
      validateOnly = false,
      ...call
    } = voters.changeOptions(options);
    const request = {
      voterIds: ids,
      expectedIds,
      validateOnly,
      confirm,
      leavingIds: [],
      leavingMachine: "",
    };
    const { from, to, warnings } = await this.#change("ChangeVoters", request, call);
    return { from, to, warnings };
  }

  /** Whether the nodes can stop now without the loss of the quorum or of a writable partition. */
  async checkStop(nodes: NodeChoice, options: CallOptions = {}): Promise<StopCheck> {
    const { brokerIds: ids = [], machine = "" } = voters.nodeChoice(nodes, "nodes");
    const call = parse.callOptions(options);
    const reply = await this.#change("CheckStop", { brokerIds: ids, machine }, call);
    const { brokerIds, reasons, topics } = reply;
    return { canStop: reasons.length === 0, brokerIds, reasons, topics };
  }

  /**
   * Starts or cancels reassignments without a throttle or the checks of `planReassignment`. This is
   * Kafka's AlterPartitionReassignments.
   */
  async alterPartitionReassignments(
    reassignments: readonly NewPartitionReassignment[],
    options: CallOptions = {},
  ): Promise<void> {
    const partitions = parseJob
      .reassignments(reassignments, "reassignments")
      .map(({ replicas, ...each }) => ({ ...each, replicas: replicas ?? [], cancel: !replicas }));
    const call = parse.callOptions(options);
    const reply = await this.#change("AlterPartitionReassignments", { partitions }, call);
    for (const each of reply.partitions) throwItem(each.error, `${each.topic}-${each.partition}`);
  }

  /** The partitions that are being reassigned, by a job or otherwise. */
  async listPartitionReassignments(
    options: CallOptions = {},
  ): Promise<readonly PartitionReassignment[]> {
    const reply = await this.#read("ListPartitionReassignments", {}, parse.callOptions(options));
    return reply.partitions.map(
      ({ topic, partition, replicas, addingReplicas, removingReplicas }) => {
        return { topic, partition, replicas, addingReplicas, removingReplicas };
      },
    );
  }

  /**
   * Plans an even spread of replicas and leaders. A rebalance never costs a partition a rack. It also
   * returns each partition to its preferred leader.
   */
  async planRebalance(options: PlanOptions = {}): Promise<ReassignmentPlan> {
    const checked = parseJob.planOptions(options);
    return planRebalance(await this.#run(checked, (call) => jobs.readLayout(this.#cluster, call)));
  }

  /** Plans to move every replica, and its vote, off a broker. It may be running or down. */
  async planDecommission(brokerId: BrokerId, options: PlanOptions = {}): Promise<ReassignmentPlan> {
    const id = parseJob.id(brokerId, "brokerId");
    const checked = parseJob.planOptions(options);
    return await this.#run(checked, (call) => jobs.planRemoval(this.#cluster, id, checked, call));
  }

  /** The same for every node of a machine, as one job. Rejects with BROKER_ID_NOT_REGISTERED. */
  async planMachineDecommission(
    machine: string,
    options: PlanOptions = {},
  ): Promise<ReassignmentPlan> {
    const name = voters.machine(machine, "machine");
    const checked = parseJob.planOptions(options);
    return await this.#run(checked, (call) => jobs.planRemoval(this.#cluster, name, checked, call));
  }

  /** Checks and measures hand-written assignments. */
  async planReassignment(
    assignments: readonly PartitionAssignment[],
    options: PlanOptions = {},
  ): Promise<ReassignmentPlan> {
    const wanted = parseJob.assignments(assignments, "assignments");
    const { allowFewerRacks = false, ...checked } = parseJob.planOptions(options);
    const request = { kind: "reassign", brokerId: null, allowFewerRacks } as const;
    return await this.#run(checked, (call) =>
      jobs.checkAssignments(this.#cluster, request, wanted, call),
    );
  }

  /**
   * Hands a plan to the controller. The plan is checked again, and runs without this client.
   * Resolves when the job has started. Rejects with INVALID_REPLICA_ASSIGNMENT if the plan is
   * refused or out of date, and with REASSIGNMENT_IN_PROGRESS while another job is active.
   */
  async executeReassignment(
    plan: ExecutablePlan,
    options: ExecuteReassignmentOptions = {},
  ): Promise<ReassignmentJob> {
    const wanted = parseJob.plan(plan, "plan");
    const checked = parseJob.executeOptions(options);
    return await this.#run(checked, (call) => jobs.execute(this.#cluster, wanted, checked, call));
  }

  /** The progress of the current job, or the result of the last one. Null if there has been none. */
  async describeReassignment(options: CallOptions = {}): Promise<ReassignmentJob | null> {
    return await this.#run(parse.callOptions(options), async (call) => {
      const { job } = await this.#cluster.find(
        "DescribeReassignment",
        {},
        { ...call, hedge: true },
      );
      return job === null ? null : await jobs.withProgress(this.#cluster, job, call);
    });
  }

  /** Changes the job's throttle. Null removes it. Rejects with NO_REASSIGNMENT_IN_PROGRESS. */
  async throttleReassignment(
    bytesPerSecond: number | null,
    options: CallOptions = {},
  ): Promise<ReassignmentJob> {
    const rate = bytesPerSecond === null ? 0 : parseJob.rate(bytesPerSecond, "bytesPerSecond");
    const checked = parse.callOptions(options);
    const reply = await this.#change(
      "ThrottleReassignment",
      { throttleBytesPerSecond: rate },
      checked,
    );
    return await this.#run(checked, (call) => jobs.changedJob(this.#cluster, reply, call));
  }

  /**
   * Drops the job's waiting moves and reverts those in progress. Completed moves stay. Rejects with
   * NO_REASSIGNMENT_IN_PROGRESS.
   */
  async cancelReassignment(options: CallOptions = {}): Promise<ReassignmentJob> {
    const checked = parse.callOptions(options);
    const reply = await this.#change("CancelReassignment", {}, checked);
    return await this.#run(checked, (call) => jobs.changedJob(this.#cluster, reply, call));
  }

  /**
   * Raises `metadata.version`; older releases cannot run in the cluster afterwards. Rejects with
   * FEATURE_UPDATE_FAILED, naming the brokers that do not support the level.
   */
  async upgradeCluster(options: UpgradeClusterOptions = {}): Promise<ClusterUpgrade> {
    const { metadataVersion: level, validateOnly = false, ...call } = parse.upgradeOptions(options);
    const request = { metadataVersion: level ?? 0, validateOnly };
    const reply = await this.#change("UpgradeCluster", request, call);
    const { dormantTieringTopics: dormant, topicsWithoutSpareReplica: tight } = reply;
    return {
      previousMetadataVersion: reply.previousMetadataVersion,
      metadataVersion: reply.metadataVersion,
      ...(dormant.length > 0 && { dormantTieringTopics: [...dormant] }),
      ...(tight.length > 0 && { topicsWithoutSpareReplica: [...tight] }),
    };
  }

  /** Describes one broker's data directories and replica sizes. */
  async describeLogDirs(
    brokerId: BrokerId,
    options: CallOptions = {},
  ): Promise<readonly LogDirDescription[]> {
    const id = int32(brokerId, "brokerId");
    return await this.#run(parse.callOptions(options), (call) =>
      describeLogDirs(this.#cluster, id, call),
    );
  }

  /**
   * Lists one broker's replicas of the topics that the caller may describe, with their sizes. Unlike
   * `describeLogDirs` it needs no right on the cluster.
   */
  async describeReplicaSizes(
    brokerId: BrokerId,
    options: TopicSelectionOptions = {},
  ): Promise<readonly ReplicaSize[]> {
    const id = int32(brokerId, "brokerId");
    const { topics, ...checked } = parse.topicSelectionOptions(options);
    const { has, only } = topicSelection(topics);
    const directories = await this.#run(checked, (call) =>
      describeLogDirs(this.#cluster, id, call, { replicasOnly: true, only }),
    );
    return directories.flatMap(({ replicas }) => replicas).filter(({ topic }) => has(topic));
  }

  /**
   * Starts moving replicas of one broker to other entries of its `log.dirs`. `describeLogDirs` shows
   * an unfinished move as a `future` replica. A move to the replica's own directory cancels it.
   * Rejects with the first replica's error; the other moves have then started.
   */
  async alterReplicaLogDirs(
    brokerId: BrokerId,
    replicas: readonly ReplicaLogDir[],
    options: CallOptions = {},
  ): Promise<void> {
    const id = int32(brokerId, "brokerId");
    const moves = replicaLogDirs(replicas, "replicas");
    await this.#run(parse.callOptions(options), (call) =>
      alterReplicaLogDirs(this.#cluster, id, moves, call),
    );
  }

  /**
   * Creating an ACL that exists succeeds. If one ACL can never match, it adds none, and rejects with
   * INVALID_REQUEST. Rejects with SECURITY_DISABLED without an authorizer.
   */
  async createAcls(
    acls: readonly NewAcl[],
    options: CallOptions = {},
  ): Promise<readonly AccessChange[]> {
    const request = { acls: security.newAcls(acls, "acls") };
    const { results } = await this.#change("CreateAcls", request, parse.callOptions(options));
    return this.#accessChanges(results, "acls");
  }

  /** Returns the refusals and warnings that ACLs, users and quotas would get for having no effect. */
  async checkAccess(plan: AccessPlan, options: CallOptions = {}): Promise<AccessFindings> {
    const request = security.accessPlan(plan, "plan");
    const response = await this.#read("CheckAccess", request, parse.callOptions(options)).catch(
      (thrown: unknown) => {
        // A broker of release 0.6.0 lacks the call.
        if (toOttlaError(thrown).code !== "UNSUPPORTED_VERSION") throw thrown;
        return undefined;
      },
    );
    return security.accessFindings(request, response);
  }

  #accessChanges(results: readonly ItemResultMessage[], field: string): readonly AccessChange[] {
    security.throwFirstResult(results, field);
    return this.#logged(results.map(security.accessChange));
  }

  #logged(changes: readonly AccessChange[]): readonly AccessChange[] {
    for (const warning of new Set(changes.flatMap(({ warnings }) => warnings)))
      this.#options.logger?.warn({}, warning);
    return changes;
  }

  /** Returns the ACLs that match the filter. Default: all of them. */
  async describeAcls(
    filter: AclFilter = {},
    options: CallOptions = {},
  ): Promise<readonly AclBinding[]> {
    const request = { filter: security.aclFilter(filter, "filter") };
    const { acls } = await this.#read("DescribeAcls", request, parse.callOptions(options));
    return acls.map(security.describedAcl);
  }

  /** Deletes the ACLs that match any filter, and returns them. The filter `{}` matches all ACLs. */
  async deleteAcls(
    filters: readonly AclFilter[],
    options: CallOptions = {},
  ): Promise<readonly AclBinding[]> {
    const request = { filters: security.aclFilters(filters, "filters") };
    const { results } = await this.#change("DeleteAcls", request, parse.callOptions(options));
    security.throwFirstResult(results, "filters");
    const deleted = results.flatMap((result) => result.deleted.map(security.describedAcl));
    return [...new Map(deleted.map((acl) => [JSON.stringify(acl), acl])).values()];
  }

  /** Says whether a principal may do something, and which rule decides it. */
  async explainAcl(question: AclQuestion, options: CallOptions = {}): Promise<AclExplanation> {
    const request = security.aclQuestion(question, "question");
    return security.explanation(
      await this.#read("ExplainAcl", request, parse.callOptions(options)),
    );
  }

  /** The principal and the groups that the brokers give this client's login. It needs no right. */
  async whoAmI(options: CallOptions = {}): Promise<CallerDescription> {
    const caller = await this.#read("WhoAmI", {}, parse.callOptions(options));
    const { aclsEnforced, groups, groupsEnabled, host, isSuperUser, principal, subject } = caller;
    return {
      principal,
      groups,
      subject: subject || null,
      isSuperUser,
      groupsEnabled,
      host,
      aclsEnforced,
    };
  }

  /**
   * Creates a user. The password works for PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 and Basic logins.
   * The password travels to the broker, so use TLS. Rejects with DUPLICATE_RESOURCE if the user
   * exists, and with INVALID_REQUEST for a name that could not log in.
   */
  async createUser(
    name: string,
    password: string,
    options: CallOptions = {},
  ): Promise<AccessChange> {
    return await this.#setPassword(name, password, true, options);
  }

  /** Changes a password, which ends the user's sessions. Rejects with RESOURCE_NOT_FOUND. */
  async alterUser(
    name: string,
    password: string,
    options: CallOptions = {},
  ): Promise<AccessChange> {
    return await this.#setPassword(name, password, false, options);
  }

  async #setPassword(
    name: string,
    password: string,
    create: boolean,
    options: CallOptions,
  ): Promise<AccessChange> {
    const request = {
      name: string(name, "name"),
      password: security.password(password, "password"),
      create,
    };
    const { result } = await this.#change("SetUserPassword", request, parse.callOptions(options));
    const change = security.accessChange(result);
    this.#logged([change]);
    return change;
  }

  /** Deletes the users' credentials. Their ACLs and quotas stay. Rejects with RESOURCE_NOT_FOUND. */
  async deleteUsers(
    names: readonly string[],
    options: CallOptions = {},
  ): Promise<readonly AccessChange[]> {
    const request = { names: parse.names(names, "names") };
    const { results } = await this.#change("DeleteUsers", request, parse.callOptions(options));
    return this.#accessChanges(results, "names");
  }

  /** Returns the users in the cluster's metadata. They are sorted by name. */
  async listUsers(options: CallOptions = {}): Promise<readonly UserDescription[]> {
    const { users } = await this.#read("ListUsers", {}, parse.callOptions(options));
    return users.map(security.describedUser);
  }

  /**
   * Sets or removes quotas. `request_percentage` and `connection_creation_rate` are stored, but not
   * enforced. Rejects with INVALID_REQUEST for a name that would limit no client.
   */
  async alterClientQuotas(
    alterations: readonly QuotaAlteration[],
    options: ChangeOptions = {},
  ): Promise<readonly AccessChange[]> {
    const changes = security.quotaChanges(alterations, "alterations");
    const { validateOnly = false, ...call } = parse.changeOptions(options);
    const { results } = await this.#change("AlterClientQuotas", { changes, validateOnly }, call);
    return this.#accessChanges(results, "alterations");
  }

  /** Returns the quotas that match the filter. Default: all of them. */
  async describeClientQuotas(
    filter: QuotaFilter = {},
    options: CallOptions = {},
  ): Promise<readonly ClientQuota[]> {
    const request = security.quotaFilter(filter, "filter");
    const { quotas } = await this.#read(
      "DescribeClientQuotas",
      request,
      parse.callOptions(options),
    );
    return quotas.map(security.describedQuota);
  }

  /** Sets or removes rules for the topics with a prefix. Null removes a rule, and the others stay. */
  async alterTopicLimits(
    alterations: readonly TopicLimitAlteration[],
    options: ChangeOptions = {},
  ): Promise<readonly AccessChange[]> {
    const changes = limitChanges(alterations, "alterations");
    const { validateOnly = false, ...call } = parse.changeOptions(options);
    const { results } = await this.#change("AlterTopicLimits", { changes, validateOnly }, call);
    return this.#accessChanges(results, "alterations");
  }

  /** Returns the limits that the caller may see, by prefix, with the existing topics that break them. */
  async describeTopicLimits(options: CallOptions = {}): Promise<readonly TopicLimitDescription[]> {
    const { limits } = await this.#read("DescribeTopicLimits", {}, parse.callOptions(options));
    return limits.map(describedLimit);
  }

  /**
   * Returns the cluster time, in ms since the Unix epoch. Throws CLOCK_OUT_OF_STEP if neither another
   * node nor this machine agrees with it.
   */
  async clusterTime(options: CallOptions = {}): Promise<number> {
    const request = {
      topics: [],
      noTopics: true,
      allowAutoTopicCreation: false,
      includeTime: true,
    };
    const reply = await this.#read("Metadata", request, parse.callOptions(options));
    return confirmedTime(reply, this.#cluster.environment.clock.wallMs());
  }

  /** Describes the brokers and the quorum, and with `includeProblems` what is wrong. */
  async describeCluster(options: DescribeClusterOptions = {}): Promise<ClusterDescription> {
    const { includeProblems = false, ...checked } = parse.describeClusterOptions(options);
    const response = await this.#read("DescribeCluster", { includeProblems }, checked);
    return describedCluster(response);
  }

  /**
   * Lists all groups. They are sorted by id, and optionally filtered by `states`. Rejects if a
   * coordinator does not answer before the timeout. Use `listReachableGroups` for a partial list.
   */
  async listGroups(options: ListGroupsOptions = {}): Promise<readonly GroupListing[]> {
    const { states = [], ...checked } = parse.listGroupsOptions(options);
    return await this.#run(checked, (call) => listGroups(this.#cluster, states, call));
  }

  /**
   * Like `listGroups`, but skips coordinators that are missing or do not answer. It retries those
   * for `patienceMs`. The default of 5,000 is longer than a failover.
   */
  async listReachableGroups(options: ListReachableGroupsOptions = {}): Promise<GroupListings> {
    const {
      patienceMs = LIST_PATIENCE_MS,
      states = [],
      ...checked
    } = parse.listReachableOptions(options);
    return await this.#run(checked, (call) => {
      const timeoutMs = Math.min(patienceMs, call.timeoutMs);
      return listReachableGroups(this.#cluster, states, call, { timeoutMs });
    });
  }

  /** Like `listReachableGroups`, but the coordinators send only the groups that match. */
  async searchGroups(options: SearchGroupsOptions = {}): Promise<FoundGroups> {
    const checked = parse.searchGroupsOptions(options);
    const { patienceMs = LIST_PATIENCE_MS } = checked;
    return await this.#run(checked, (call) =>
      searchGroups(this.#cluster, checked, call, Math.min(patienceMs, call.timeoutMs)),
    );
  }

  /**
   * Describes groups of any type. The results are in the order of `groupIds`. Rejects with
   * GROUP_ID_NOT_FOUND.
   */
  async describeGroups(
    groupIds: readonly string[],
    options: CallOptions = {},
  ): Promise<readonly GroupDescription[]> {
    const ids = parse.names(groupIds, "groupIds");
    const checked = parse.callOptions(options);
    if (ids.length === 0) return [];
    return await this.#run(checked, (call) => groups.describeGroups(this.#cluster, ids, call));
  }

  /**
   * Deletes groups and their offsets, and with `deleteConfigs` their settings. A queue's pause
   * always ends. Rejects with NON_EMPTY_GROUP if a group has members.
   */
  async deleteGroups(
    groupIds: readonly string[],
    options: DeleteGroupsOptions = {},
  ): Promise<void> {
    const ids = parse.names(groupIds, "groupIds");
    const { deleteConfigs = false, ...checked } = parse.deleteGroupsOptions(options);
    await this.#run(checked, (call) => deleteGroups(this.#cluster, ids, deleteConfigs, call));
  }

  /** Returns all of a group's committed offsets, or those of `partitions` in the given order. */
  async listGroupOffsets(
    groupId: string,
    options: ListGroupOffsetsOptions = {},
  ): Promise<readonly GroupOffset[]> {
    const id = string(groupId, "groupId");
    const {
      partitions,
      requireStable = false,
      ...checked
    } = parse.listGroupOffsetsOptions(options);
    if (partitions?.length === 0) return [];
    return await this.#run(checked, (call) =>
      groups.listGroupOffsets(this.#cluster, id, partitions ?? [], call, requireStable),
    );
  }

  /** Returns where a group of any type stands, when its offsets last moved, and which topics it reads. */
  async describeGroupPositions(
    groupId: string,
    options: GroupPositionsOptions = {},
  ): Promise<GroupPositions> {
    const id = string(groupId, "groupId");
    const { type = "classic", ...checked } = parse.groupPositionsOptions(options);
    return await this.#run(checked, (call) => groupPositions(this.#cluster, id, type, call));
  }

  /**
   * Commits offsets from outside the group, and creates the group if needed. Rejects with
   * NON_EMPTY_GROUP while the group has members, because their next commit would overwrite the
   * offsets.
   */
  async alterGroupOffsets(
    groupId: string,
    offsets: readonly GroupOffsetChange[],
    options: CallOptions = {},
  ): Promise<void> {
    const id = string(groupId, "groupId");
    const changes = parse.offsetChanges(offsets, "offsets");
    await this.#run(parse.callOptions(options), (call) =>
      groups.alterGroupOffsets(this.#cluster, id, changes, call),
    );
  }

  /**
   * Deletes committed offsets. Rejects with GROUP_SUBSCRIBED_TO_TOPIC if members consume the topic
   * (KIP-496).
   */
  async deleteGroupOffsets(
    groupId: string,
    partitions: readonly TopicPartition[],
    options: CallOptions = {},
  ): Promise<void> {
    const id = string(groupId, "groupId");
    const wanted = parse.partitions(partitions, "partitions");
    await this.#run(parse.callOptions(options), (call) =>
      groups.deleteGroupOffsets(this.#cluster, id, wanted, call),
    );
  }

  /** Returns each partition's start offset and lag. */
  async listShareGroupOffsets(
    groupId: string,
    options: CallOptions = {},
  ): Promise<readonly ShareGroupOffset[]> {
    const id = string(groupId, "groupId");
    return await this.#run(parse.callOptions(options), (call) =>
      shares.listShareGroupOffsets(this.#cluster, id, call),
    );
  }

  /** A share group's offsets, lost records and problems. `QueueAdmin.describe` adds its dead letters. */
  async diagnoseShareGroup(
    groupId: string,
    options: CallOptions = {},
  ): Promise<ShareGroupDiagnosis> {
    const id = string(groupId, "groupId");
    return await this.#run(parse.callOptions(options), (call) =>
      shares.diagnoseShareGroup(this.#cluster, id, call),
    );
  }

  /**
   * Moves a share group's start offsets, and forgets which records were delivered. Creates the group
   * if needed. Rejects with NON_EMPTY_GROUP while it has members.
   */
  async alterShareGroupOffsets(
    groupId: string,
    offsets: readonly ShareGroupOffsetChange[],
    options: CallOptions = {},
  ): Promise<void> {
    const id = string(groupId, "groupId");
    const changes = parse.shareOffsetChanges(offsets, "offsets");
    await this.#run(parse.callOptions(options), (call) =>
      shares.alterShareGroupOffsets(this.#cluster, id, changes, call),
    );
  }

  /** Deletes a share group's offsets for whole topics. Rejects with NON_EMPTY_GROUP while it has members. */
  async deleteShareGroupOffsets(
    groupId: string,
    topics: readonly string[],
    options: CallOptions = {},
  ): Promise<void> {
    const id = string(groupId, "groupId");
    const names = parse.names(topics, "topics");
    await this.#run(parse.callOptions(options), (call) =>
      shares.deleteShareGroupOffsets(this.#cluster, id, names, call),
    );
  }

  /** Lists pending scheduled records, the earliest first. */
  async listSchedules(
    options: schedules.ListSchedulesOptions = {},
  ): Promise<schedules.SchedulePage> {
    const checked = schedules.listSchedulesOptions(options);
    return await this.#run(checked, (call) =>
      schedules.listSchedules(this.#cluster, checked, call),
    );
  }

  /**
   * Schedules a record, or replaces the topic's pending one with that id. If `duplicate` is true, a record
   * with this id and `deliverAt` was delivered before, and nothing was stored.
   */
  async createSchedule(
    schedule: schedules.NewSchedule,
    options: CallOptions = {},
  ): Promise<{ readonly duplicate: boolean }> {
    schedules.scheduleName(schedule, "schedule");
    checkJobOptions(Object(options), { call: "createSchedule()", known: {} });
    const { duplicate } = await this.#run(parse.callOptions(options), ({ signal, timeoutMs }) => {
      this.#producer ??= new Producer({ ...this.#options, maxRequestSize: LIMITS.batchBytes });
      const sent = this.#producer.send(schedule, { signal });
      return schedules.within(this.#cluster, sent, timeoutMs);
    });
    return { duplicate: duplicate === true };
  }

  /**
   * Cancels a scheduled record, or ends a recurring one. If `cancelled` is true, the record will not
   * be delivered. It is false if none was pending, or if a retry found that its first attempt had succeeded.
   */
  async cancelSchedule(
    schedule: schedules.ScheduleName,
    options: schedules.CancelScheduleOptions = {},
  ): Promise<{ readonly cancelled: boolean }> {
    const name = schedules.scheduleName(schedule, "schedule");
    const { revision, ...checked } = schedules.cancelScheduleOptions(options);
    return await this.#run(checked, (call) =>
      schedules.cancelSchedule(this.#cluster, name, revision, call),
    );
  }

  /** Lists all transactional ids, sorted. */
  async listTransactions(
    options: ListTransactionsOptions = {},
  ): Promise<readonly TransactionListing[]> {
    const { producerIds = [], states = [], ...checked } = parse.listTransactionsOptions(options);
    return await this.#run(checked, (call) =>
      transactions.listTransactions(this.#cluster, { states, producerIds }, call),
    );
  }

  /**
   * Describes transactional ids. The results are in the given order. Rejects with
   * TRANSACTIONAL_ID_NOT_FOUND.
   */
  async describeTransactions(
    transactionalIds: readonly string[],
    options: CallOptions = {},
  ): Promise<readonly TransactionDescription[]> {
    const ids = parse.names(transactionalIds, "transactionalIds");
    return await this.#run(parse.callOptions(options), (call) =>
      transactions.describeTransactions(this.#cluster, ids, call),
    );
  }

  /**
   * Aborts the id's open transaction in all partitions. Its timeout would do the same. `aborted` is
   * false if none was open. Rejects with TRANSACTIONAL_ID_NOT_FOUND.
   */
  async abortTransaction(
    transactionalId: string,
    options: AbortTransactionOptions = {},
  ): Promise<{ readonly aborted: boolean }> {
    const id = string(transactionalId, "transactionalId");
    const { startTimestampMs, ...checked } = parse.abortTransactionOptions(options);
    return await this.#run(checked, (call) =>
      transactions.abortTransaction(this.#cluster, id, startTimestampMs, call),
    );
  }

  /** Returns the producers that each partition's leader knows, with their open transactions. */
  async describeProducers(
    partitions: readonly TopicPartition[],
    options: CallOptions = {},
  ): Promise<readonly PartitionProducers[]> {
    const wanted = parse.partitions(partitions, "partitions");
    return await this.#run(parse.callOptions(options), (call) =>
      transactions.describeProducers(this.#cluster, wanted, call),
    );
  }

  /**
   * Writes an abort marker to one partition, without the coordinator (KIP-664). Use it only for a
   * hanging transaction: one that is still running could commit in its other partitions.
   */
  async abortPartitionTransaction(
    transaction: PartitionTransaction,
    options: CallOptions = {},
  ): Promise<void> {
    const wanted = parse.partitionTransaction(transaction, "transaction");
    await this.#run(parse.callOptions(options), (call) =>
      transactions.abortPartitionTransaction(this.#cluster, wanted, call),
    );
  }

  /** Lists the mirrored, promoted and demoted topics by name. */
  async describeMirrors(options: CallOptions = {}): Promise<readonly MirrorDescription[]> {
    return await this.#run(parse.callOptions(options), (call) =>
      describeMirrors(this.#cluster, call),
    );
  }

  /** Lists all that should be mirrored into this cluster and is not. Empty for a healthy standby. */
  async describeUncopied(options: CallOptions = {}): Promise<readonly Uncopied[]> {
    return await this.#run(parse.callOptions(options), (call) =>
      describeUncopied(this.#cluster, call),
    );
  }

  /** Makes a backup, and waits until its point is stored. `timeoutMs` limits each request. */
  async createBackup(options: CallOptions = {}): Promise<RestorePoint> {
    return await this.#run(parse.callOptions(options), (call) =>
      backups.createBackup(this.#cluster, call),
    );
  }

  /** Starts a backup unless one is running. It does not wait for the backup. */
  async startBackup(options: CallOptions = {}): Promise<BackupStart> {
    return await this.#run(parse.callOptions(options), (call) =>
      backups.startBackup(this.#cluster, call),
    );
  }

  /** Returns the schedule and the last backup. It does not call the store. */
  async describeBackups(options: CallOptions = {}): Promise<BackupStatus> {
    return await this.#run(parse.callOptions(options), (call) =>
      backups.describeBackups(this.#cluster, call),
    );
  }

  /** Reads this cluster's restore points from the store. */
  async listRestorePoints(options: CallOptions = {}): Promise<RestorePoints> {
    return await this.#run(parse.callOptions(options), (call) =>
      backups.listRestorePoints(this.#cluster, call),
    );
  }

  /** Has a broker read every object of a point. Damage is in the result, and does not reject. */
  async verifyBackup(options: VerifyBackupOptions = {}): Promise<BackupVerification> {
    const checked = backups.verifyOptions(options);
    return await this.#run(checked, (call) => backups.verifyBackup(this.#cluster, checked, call));
  }

  /**
   * Closes all connections. With `timeoutMs`, it first waits that long for calls in progress.
   * Idempotent.
   */
  async close(options: AdminCloseOptions = {}): Promise<void> {
    const timeoutMs = closeTimeoutMs(options);
    this.#closing = true;
    if (timeoutMs !== undefined) {
      await waitAtMost(this.#pending.settled(), timeoutMs, this.#cluster.environment.timers);
      this.#pending.failAll(closedError("admin"));
    }
    this.#cluster.close();
    if (this.#producer !== undefined) await this.#producer.close({ timeoutMs: 0 });
  }

  /** Adds an event listener. Returns a function that removes it. */
  on<Name extends keyof ClientEvents>(
    name: Name,
    listener: Listener<ClientEvents[Name]>,
  ): () => void {
    return this.#cluster.observer.on(name, listener);
  }

  /** Returns the client's health. It does not wait for a broker. */
  status(options?: StatusOptions): ClientStatus {
    return this.#cluster.status(options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #run<Result>(options: CallOptions, run: (call: Call) => Promise<Result>): Promise<Result> {
    if (this.#closing) throw closedError("admin");
    const timeoutMs = options.timeoutMs ?? this.#cluster.options.requestTimeoutMs;
    return await this.#pending.run(options.signal, (signal) => run({ timeoutMs, signal }));
  }

  async #read<Name extends UnaryName>(
    name: Name,
    request: UnaryCalls[Name]["request"],
    options: CallOptions,
  ): Promise<UnaryCalls[Name]["response"]> {
    return await this.#run(options, (call) =>
      this.#cluster.find(name, request, { ...call, hedge: true }),
    );
  }

  async #change<Name extends UnaryName>(
    name: Name,
    request: UnaryCalls[Name]["request"],
    options: CallOptions,
  ): Promise<UnaryCalls[Name]["response"]> {
    return await this.#run(options, (call) =>
      this.#cluster.find(name, request, { ...call, hedge: false }),
    );
  }
}
