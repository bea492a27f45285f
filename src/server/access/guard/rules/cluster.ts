/** The rules for the cluster as a whole, and the table of the requests that go to the controller. */

import type {
  AdminRequestName,
  ControllerRequests,
  ItemError,
} from "../../../../core/metadata/commands.ts";
import type { JobReply } from "../../../../core/metadata/reassignment-commands.ts";
import { NONE } from "../../../../core/model/ids.ts";
import { type AclOperation, formatAcl } from "../../../../core/security/acl/binding.ts";
import { MIRROR_ADMIN_RULES } from "./mirrors.ts";
import { RESTORE_ADMIN_RULES } from "./restores.ts";
import {
  type AdminRule,
  audited,
  type Change,
  errorsOf,
  partitionName,
  type Rules,
} from "./rule.ts";
import { TOPIC_LIMIT_ADMIN_RULES } from "./topic-limits.ts";
import { alterConfigs, createPartitions, createTopics, deleteTopics } from "./topics.ts";

/** The rule of a change that needs one right on the cluster. `describe` words its audit line. */
function onCluster<Name extends keyof ControllerRequests>(
  request: string,
  operation: AclOperation,
  describe: (
    asked: ControllerRequests[Name]["request"],
  ) => Omit<Change<ControllerRequests[Name]["reply"]>, "request">,
): AdminRule<Name> {
  return async (call, asked, send) => {
    call.rights.require(request, operation, "cluster");
    return await audited(call, { request, ...describe(asked) }, send(asked));
  };
}

const electLeaders = onCluster<"elect-leaders">(
  "ElectLeaders",
  "alter",
  ({ partitions, type }) => ({
    resources: (partitions?.map(partitionName) ?? ["all partitions"]).map(
      (name) => `${name} (${type})`,
    ),
    errors: (reply) => (partitions === null ? [] : errorsOf(reply.partitions)),
  }),
);

const changeVoters = onCluster<"change-voters">("ChangeVoters", "alter", ({ voterIds }) => ({
  resources: [`voters ${voterIds?.join() ?? "of the quorum"}`],
}));

/** Hides the moves of topics that the caller may not describe. */
function withVisibleMoves<Name extends AdminRequestName & `${string}-reassignment`>(
  rule: AdminRule<Name>,
): AdminRule<Name> {
  return async (call, asked, send) => {
    const { job }: JobReply = await rule(call, asked, send);
    if (job === null) return { job };
    const moving = job.moving.filter(({ topic }) => call.rights.allows("describe", "topic", topic));
    return { job: { ...job, moving } };
  };
}

/** A request that clients may send does not compile without a rule here. */
export const ADMIN_RULES: { readonly [Name in AdminRequestName]: AdminRule<Name> } = {
  ...RESTORE_ADMIN_RULES,
  ...MIRROR_ADMIN_RULES,
  ...TOPIC_LIMIT_ADMIN_RULES,
  "create-topics": createTopics,
  "delete-topics": deleteTopics,
  "create-partitions": createPartitions,
  "alter-configs": alterConfigs,
  "reassign-partitions": onCluster("AlterPartitionReassignments", "alter", ({ partitions }) => ({
    resources: partitions.map(
      (one) => `${partitionName(one)} to ${one.replicas?.join(",") ?? "its original replicas"}`,
    ),
    errors: (reply) => errorsOf(reply.partitions),
  })),
  "elect-leaders": async (call, asked, send) => {
    const reply = await electLeaders(call, asked, send);
    if (asked.partitions !== null) return reply;
    return {
      partitions: reply.partitions.filter(({ topic }) =>
        call.rights.allows("describe", "topic", topic),
      ),
    };
  },
  "start-reassignment": withVisibleMoves<"start-reassignment">(
    onCluster("StartReassignment", "alter", ({ brokerId, id, kind, machine, moves }) => {
      const subject = machine === undefined ? `broker ${brokerId}` : `machine ${machine}`;
      const off = brokerId === null ? "" : ` off ${subject}`;
      return { resources: [`${kind} job ${id} with ${moves.length} moves${off}`] };
    }),
  ),
  "describe-reassignment": withVisibleMoves<"describe-reassignment">(async (call, asked, send) => {
    call.rights.require("DescribeReassignment", "describe", "cluster");
    return await send(asked);
  }),
  "throttle-reassignment": withVisibleMoves<"throttle-reassignment">(
    onCluster("ThrottleReassignment", "alter", ({ throttleBytesPerSecond }) => ({
      resources: [`reassignment job at ${throttleBytesPerSecond ?? "unlimited"} bytes per second`],
    })),
  ),
  "cancel-reassignment": withVisibleMoves<"cancel-reassignment">(
    onCluster("CancelReassignment", "alter", () => ({ resources: ["reassignment job"] })),
  ),
  "unregister-broker": onCluster("UnregisterBroker", "alter", ({ brokerId }) => ({
    resources: [`broker ${brokerId}`],
  })),
  "change-voters": async (call, asked, send) => {
    if (!asked.validateOnly) return await changeVoters(call, asked, send);
    call.rights.require("ChangeVoters", "describe", "cluster");
    return await send(asked);
  },
  "check-stop": async (call, asked, send) => {
    call.rights.require("CheckStop", "describe", "cluster");
    const reply = await send(asked);
    const topics = reply.topics.filter((topic) => call.rights.allows("describe", "topic", topic));
    return { ...reply, topics };
  },
  "create-acls": onCluster("CreateAcls", "alter", ({ acls }) => ({
    resources: acls.map(formatAcl),
    errors: ({ errors }) => errors,
  })),
  "delete-acls": onCluster("DeleteAcls", "alter", ({ filters }) => ({
    resources: filters.map((filter) => `ACLs that match ${JSON.stringify(filter)}`),
    errors: (reply) => errorsOf(reply.filters),
  })),
  "alter-user-scram-credentials": onCluster("AlterUserScramCredentials", "alter", ({ users }) => ({
    resources: users.map(({ mode = "alter", name }) => `${mode} user ${name}`),
    errors: ({ errors }) => errors,
  })),
  "alter-client-quotas": onCluster("AlterClientQuotas", "alter-configs", (asked) => ({
    resources: asked.entries.map(({ entity }) => `quota ${JSON.stringify(entity)}`),
    values: asked.entries.map(({ operations }) =>
      Object.fromEntries(operations.map(({ key, value }) => [key, value])),
    ),
    errors: ({ errors }) => errors,
    validateOnly: asked.validateOnly,
  })),
};

export const CLUSTER_RULES = {
  image: ({ broker, rights }) => rights.view() ?? broker.image(),

  // Every client needs these to find its brokers.
  confirmMetadata: ({ broker }) => broker.confirmMetadata(),
  controllerId: ({ broker }) => broker.controllerId(),
  liveBrokers: ({ broker }) => broker.liveBrokers(),
  justLostLeaders: ({ broker }) => broker.justLostLeaders(),

  async describeQuorum({ broker, rights }) {
    rights.require("DescribeQuorum", "describe", "cluster");
    return await broker.describeQuorum();
  },

  /** A replica's size belongs to its topic. Paths and free space belong to the cluster. */
  async describeLogDirectories({ broker, rights }, replicasOnly, topics) {
    if (!replicasOnly) rights.require("DescribeLogDirs", "describe", "cluster");
    const directories = (await broker.describeLogDirectories(replicasOnly, topics)).map(
      (directory) => ({
        ...directory,
        replicas: directory.replicas.filter(({ topic }) =>
          rights.allows("describe", "topic", topic),
        ),
      }),
    );
    if (!replicasOnly) return directories;
    const replicas = directories.flatMap((directory) => directory.replicas);
    return [{ path: "", replicas, totalBytes: NONE, usableBytes: NONE }];
  },

  async moveReplicas(call, items) {
    const request = "AlterReplicaLogDirs";
    call.rights.require(request, "alter", "cluster");
    const resources = items.map(({ topic, partition, path }) => `${topic}-${partition} to ${path}`);
    const change = {
      request,
      resources,
      errors: (errors: readonly (ItemError | undefined)[]) => errors,
    };
    return await audited(call, change, call.broker.moveReplicas(items));
  },

  async upgradeCluster(call, asked, timeoutMs) {
    const request = "UpdateFeatures";
    call.rights.require(request, "alter", "cluster");
    const resources = [`metadata.version ${asked.metadataVersion ?? "highest"}`];
    const change = { request, resources, validateOnly: asked.validateOnly };
    return await audited(call, change, call.broker.upgradeCluster(asked, timeoutMs));
  },

  controller(call, name, request, timeoutMs, quota) {
    const rule = ADMIN_RULES[name] as AdminRule<AdminRequestName>;
    return rule(call, request, (allowed) =>
      call.broker.controller(name, allowed, timeoutMs, quota),
    );
  },
} satisfies Partial<Rules>;
