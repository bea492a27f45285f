/** Connects a mirror command to its clusters. */

import { ClusterClient } from "../../client/cluster/cluster-client.ts";
import { MIRROR_CLIENT_ID } from "../../core/model/internal-topics.ts";
import { brokerComparison } from "../../mirror/brokers/comparison.ts";
import type { Companion, MirrorContext } from "../../mirror/context.ts";
import { isSelected } from "../../mirror/core/options.ts";
import type { PromotionCompanion } from "../../mirror/promote.ts";
import type { TargetContext } from "../../mirror/requests.ts";
import { note, UsageError } from "../output.ts";
import { aclCompanion } from "./acls.ts";
import type { PromoteFlags } from "./conflicts.ts";
import { groupCompanion, groupMove } from "./groups.ts";
import { grpcMirrorTarget } from "./grpc-target.ts";
import { type MirrorOptions, selectionOf } from "./options.ts";
import { schemaCompanion } from "./schemas.ts";
import { openSource } from "./source/open-source.ts";
import { targetBrokers } from "./target-facts.ts";

export async function withTarget<Result>(
  options: MirrorOptions,
  use: (context: TargetContext, cluster: ClusterClient) => Promise<Result>,
): Promise<Result> {
  const cluster = new ClusterClient({
    bootstrapServers: options.bootstrapServer,
    clientId: MIRROR_CLIENT_ID,
    ...options.security,
    requestTimeoutMs: options.timeoutMs,
  });
  try {
    const target = grpcMirrorTarget(cluster, options.timeoutMs);
    return await use({ ports: cluster.environment, target }, cluster);
  } finally {
    cluster.close();
  }
}

export async function withClusters<Result>(
  options: MirrorOptions,
  use: (context: MirrorContext, cluster: ClusterClient) => Promise<Result>,
): Promise<Result> {
  const { source: servers = [], sourceConfig: configFile, timeoutMs } = options;
  if (servers.length === 0 && configFile === undefined)
    throw new UsageError("required option '--source <host:port,...>' not specified");
  const { source, warnings } = await openSource({ servers, configFile, timeoutMs });
  warn(warnings);
  try {
    return await withTarget(options, (context, cluster) => use({ source, ...context }, cluster));
  } finally {
    source.close();
  }
}

export function companionsOf(
  context: MirrorContext,
  cluster: ClusterClient,
  options: MirrorOptions,
): Companion[] {
  const { matches = () => true, names } = options.groups ?? {};
  return [
    groupCompanion(context, cluster, matches, { names, hasMoved: options.movedGroups?.matches }),
    ...besideGroups(context, cluster, options),
  ];
}

export function promotionCompanionsOf(
  context: MirrorContext,
  cluster: ClusterClient,
  options: PromoteFlags,
): PromotionCompanion[] {
  const { matches = () => true, names } = options.groups ?? {};
  const { confirm, force, moveGroups, movedGroups } = options;
  const choices = { names, hasMoved: movedGroups?.matches, moving: moveGroups, force, confirm };
  return [
    groupMove(context, cluster, matches, choices),
    ...besideGroups(context, cluster, options),
  ];
}

function besideGroups(
  context: MirrorContext,
  cluster: ClusterClient,
  options: MirrorOptions,
): Companion[] {
  const companions: Companion[] = [];
  if (options.acls) {
    const selection = selectionOf(options);
    const scope = {
      matches: (topic: string) => isSelected(selection, topic),
      hasSchemas: options.schemas || options.registries !== undefined,
    };
    companions.push(aclCompanion(context, cluster, scope));
  }
  if (options.registries)
    companions.push(schemaCompanion(context.ports.clock, ...options.registries));
  if (options.dryRun) companions.push(brokerComparison(context.source, targetBrokers(cluster)));
  return companions;
}

export function warn(warnings: readonly string[]): void {
  for (const text of warnings) note(`warning: ${text}`);
}
