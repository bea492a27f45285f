/** Plans and carries out the recovery of a cluster on one stopped node, after the quorum was lost. */
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import { isStrict } from "../../core/metadata/image-configs.ts";
import { migrated, migratedName } from "../../core/metadata/migration.ts";
import { isLostBroker, recoveriesOf } from "../../core/metadata/recoveries.ts";
import { unknownChangesOf } from "../../core/metadata/remote-settings.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { type BrokerId, partitionKey, sortedIds, uuidFrom } from "../../core/model/ids.ts";
import { majorityCount } from "../../core/model/majority.ts";
import { hasClone } from "../../core/tier/clones.ts";
import type { Ports } from "../../ports/ports.ts";
import { withOnlyVoter } from "../lifecycle/voter-discovery.ts";
import type { RaftHello } from "../quorum/cluster-formation.ts";
import { lineageOf } from "../quorum/lineage.ts";
import { listStoredReplicas, type StoredReplica } from "../storage/directory/inventory.ts";
import { directoryIdOf, readOrMakeMeta } from "../storage/directory/meta.ts";
import { findDamage } from "../storage/verify/verify.ts";
import { type LostNodes, lostNodes, type NamedNodes } from "./lost-nodes.ts";
import { type RecoveredPartition, recoverImage } from "./recovered-image.ts";
import { runningVoters } from "./running-voters.ts";
import {
  readStoredMetadata,
  replaceStoredMetadata,
  type StoredMetadata,
} from "./stored-metadata.ts";
import { keepUnaccounted, type TieredData, withFoundTopics } from "./tiered-data.ts";

export interface RecoveryPlan extends LostNodes {
  readonly before: StoredMetadata;
  readonly image: MetadataImage;
  /** The node was recovered and has not run since, and no further broker is lost. */
  readonly isDone: boolean;
  /** The logs were read, so `partitions` shows their damage. */
  readonly isVerified: boolean;
  readonly partitions: readonly RecoveredPartition[];
  /** Topics that only the disk or the store knew, or of which they had more partitions. */
  readonly restoredTopics: readonly string[];
  /** Replicas that stay on disk without being served. */
  readonly unassigned: readonly StoredReplica[];
  readonly tiered: TieredData;
  /** Why the plan must not be carried out now. */
  readonly objection: OttlaError | undefined;
}

export interface PlanOptions extends NamedNodes {
  /** Whether to read every log and look for damage. Default true. */
  readonly verify?: boolean;
  /** Accepts what a known clone has written to the object store. */
  readonly despiteClone?: boolean;
}

/** The caller holds the locks of the node's directories. */
export async function planRecovery(
  ports: Ports,
  config: BrokerConfig,
  { despiteClone, verify = true, ...named }: PlanOptions = {},
): Promise<RecoveryPlan> {
  const { nodeId: self } = config;
  const stored = await storedReplicas(ports, config, verify);
  const before = await readStoredMetadata(ports, config);
  await checkCluster(ports, config, before);
  const wanted = before.image.voters?.ids ?? config.voters.map(({ id }) => id);
  const voters = [...before.voters.map(({ id }) => id), ...wanted];
  const nodes = lostNodes(before.image, self, voters, named);
  const found = await withFoundTopics(ports, config, migrated(before.image), stored);
  const { image, partitions } = recoverImage(withUsableVoters(found.image, config), {
    id: uuidFrom(ports.random.bytes(16)),
    self,
    lost: nodes.lost,
    term: before.term,
    stored,
    directories: (await dataDirectories(ports, config)).map(({ directoryId }) => directoryId),
    // Lost metadata may have taken the node out of the ISR, and a crash may have been a power loss.
    mayLackTail: ({ hadCleanShutdown, isBesideLoss }, topic) =>
      isBesideLoss ||
      before.missingCount > 0 ||
      !(hadCleanShutdown || isStrict(found.image, topic, config.properties)),
    storedEpochs: found.storedEpochs,
    wallMs: Math.floor(ports.clock.wallMs()),
  });
  const isFresh = before.entriesCount === 0 && before.image.brokers.get(self)?.fenced !== false;
  const losesMore = named.lostBrokers?.some(
    (id) => before.image.brokers.has(id) && !isLostBroker(before.image, id),
  );
  return {
    before,
    image,
    isDone: isFresh && !losesMore && recoveriesOf(before.image).length > 0 && isOnlyVoter(before),
    isVerified: verify,
    ...nodes,
    partitions,
    restoredTopics: [...image.topics.values()]
      .filter(
        ({ id, partitions }) =>
          before.image.topics.get(id)?.partitions.length !== partitions.length,
      )
      .map(({ name }) => name),
    unassigned: stored.filter(
      ({ topicId, partition }) =>
        image.topics.get(topicId)?.partitions[partition]?.replicas.includes(self) !== true,
    ),
    tiered: found.tiered,
    objection:
      notAVoter(config, before) ??
      liveCluster(before, await runningVoters(ports, config, before)) ??
      (despiteClone ? undefined : knownClone(before, config)),
  };
}

/** Returns the directory that keeps the old metadata log. */
export async function executeRecovery(ports: Ports, plan: RecoveryPlan): Promise<string> {
  await keepUnaccounted(ports, plan.image, plan.tiered);
  return await replaceStoredMetadata(ports, plan.before, plan.image);
}

/**
 * The properties name the voters again if the survivor is not a stored one. They also do if they name
 * no other node, as on a copy that must stay away from the running cluster.
 */
function withUsableVoters(image: MetadataImage, config: BrokerConfig): MetadataImage {
  const { nodeId } = config;
  const { voters, ...without } = image;
  const namesOthers =
    withOnlyVoter(config).bootstrapServers?.length || config.voters.some(({ id }) => id !== nodeId);
  return namesOthers && voters?.ids.includes(nodeId) ? image : without;
}

function knownClone({ image }: StoredMetadata, config: BrokerConfig): OttlaError | undefined {
  if (!hasClone(image.remoteTokens) && unknownChangesOf(image, config) !== "ignore")
    return undefined;
  const message =
    "a clone of this cluster has written to the object store, and a recovery would take its records, topics and deletions for those of the lost nodes. If the cluster can still start, first follow the runbook for OttlaStoreSharedWithClone, and delete remote.log.unknown.changes=ignore if you set it. Otherwise restore a backup, or accept that with --despite-clone";
  return new OttlaError("INVALID_ARGUMENT", message, { field: "--despite-clone" });
}

function isOnlyVoter({ self, voters }: StoredMetadata): boolean {
  return voters.every(({ id }) => id === self.id);
}

async function storedReplicas(
  ports: Ports,
  config: BrokerConfig,
  verify: boolean,
): Promise<StoredReplica[]> {
  const replicas = new Map<string, StoredReplica>();
  for (const { path, directoryId, version } of await dataDirectories(ports, config)) {
    const listed = await listStoredReplicas(ports, { path, directoryId });
    const isReadable = listed.some((replica) => replica.damage === undefined);
    const damage = verify && isReadable ? await findDamage(ports, path) : undefined;
    for (const replica of listed) {
      const key = partitionKey(replica.topicId, replica.partition);
      const topic = migratedName(replica.topic, version);
      const copy = { damage: damage?.get(key), ...replica, topic };
      replicas.set(key, mergeCopies(replicas.get(key), copy));
    }
  }
  return [...replicas.values()];
}

/** A broker with two different copies guesses which is right, and reports the replica as lost. */
function mergeCopies(first: StoredReplica | undefined, second: StoredReplica): StoredReplica {
  if (first === undefined) return second;
  const lead = first.leaderEpoch - second.leaderEpoch || first.logEndOffset - second.logEndOffset;
  const [chosen, spare] = lead >= 0 ? [first, second] : [second, first];
  if (lead === 0 || spare.logEndOffset === 0) return chosen;
  return { ...chosen, damage: chosen.damage ?? "two log directories have different copies" };
}

/** The entries of `log.dirs` that have been used. Rejects with DIRECTORY_FOREIGN. */
async function dataDirectories(ports: Ports, { logDirs, nodeId }: BrokerConfig) {
  const found = [];
  for (const path of logDirs) {
    if ((await directoryIdOf(ports, path)) === undefined) continue;
    found.push({ path, ...(await readOrMakeMeta(ports, { path, brokerId: nodeId })) });
  }
  return found;
}

async function checkCluster(
  ports: Ports,
  config: BrokerConfig,
  { directory, image }: StoredMetadata,
): Promise<void> {
  const claims = (await dataDirectories(ports, config)).map(
    ({ path, clusterId }) => [`${path} belongs to cluster`, clusterId] as const,
  );
  for (const [whose, clusterId] of [...claims, ["cluster.id is", config.clusterId] as const]) {
    if (clusterId === null || clusterId === image.clusterId) continue;
    const message = `${whose} ${clusterId}, but the metadata log in ${directory} is of cluster ${image.clusterId}`;
    throw new OttlaError("INCONSISTENT_CLUSTER_ID", message, { field: "cluster.id" });
  }
}

/** A node that is neither listed nor a stored voter has no controller, and no other node would find it. */
function notAVoter(config: BrokerConfig, before: StoredMetadata): OttlaError | undefined {
  const { bootstrapServers = [], nodeId } = config;
  const voters = bootstrapServers.length > 0 ? before.voters : config.voters;
  if (voters.some(({ id }) => id === nodeId)) return undefined;
  if (before.image.voters?.ids.includes(nodeId)) return undefined;
  const message = `node ${nodeId} is not a voter. Recover on a voter. If none is left, first list this node in controller.quorum.voters on every node`;
  return new OttlaError("INVALID_CONFIG", message, { field: "controller.quorum.voters" });
}

function liveCluster(before: StoredMetadata, hellos: readonly RaftHello[]): OttlaError | undefined {
  const { image, self, voters } = before;
  const own = recoveriesOf(image);
  const members = hellos.filter(({ clusterId }) => clusterId === image.clusterId);
  const recovered = members.find(({ recoveries }) =>
    ["newer", "rival"].includes(lineageOf(recoveries, own)),
  );
  if (recovered !== undefined) {
    const message = `the cluster has already been recovered, and node ${recovered.node.id} runs in it. Start this node as it is, and it joins`;
    return new OttlaError("INVALID_REQUEST", message);
  }
  const peers = members.filter(({ recoveries }) => lineageOf(recoveries, own) === "same");
  // Once the voters are stored, the peers name them, and a listed node may have lost its vote.
  const named = sortedIds(peers.flatMap((hello) => hello.voters ?? []).map(({ id }) => id));
  const votes = (id: BrokerId): boolean => named.length === 0 || named.includes(id);
  const running = sortedIds(peers.map(({ node }) => node.id)).filter(
    (id) => id !== self.id && votes(id),
  );
  const needed = majorityCount(named.length || voters.length);
  if (running.length === 0 || running.length + Number(votes(self.id)) < needed) return undefined;
  const message = `the majority is not lost: with this node, the running voters (${running.join(", ")}) are enough for a quorum. Start this node. If no controller is elected, stop every node and run the command again`;
  return new OttlaError("INVALID_REQUEST", message);
}
