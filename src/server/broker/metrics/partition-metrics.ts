/**
 * Metrics of this broker's replicas. Only the leader reports a partition, so that sums over brokers
 * are right. Every replica reports its own log (`kafka_log_log_*`). Collection yields to the event
 * loop, and the number of series is limited.
 */
import { effectiveMinIsr } from "../../../core/metadata/image-configs.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import type { SetGauge } from "../../../ports/meter.ts";
import type { Ports } from "../../../ports/ports.ts";
import { TimeSlices } from "../../concurrency/time-slices.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import type { ReplicaHost } from "../../replication/replica-host.ts";
import type { Logs, PartitionLog } from "../../storage/log-api.ts";

type ShownReplica = Pick<
  ReplicaHost,
  "assignment" | "follower" | "leader" | "log" | "logStartOffset" | "name" | "offline"
>;

export interface PartitionMetricsOptions {
  readonly replicas: { hosts(): Iterable<ShownReplica> };
  readonly logs: Pick<Logs, "offlineDirectories" | "pathOf">;
}

/** Ends, size and segments of the local log. */
const LOG_SERIES_COUNT = 4;
/** The number of series for a partition that this broker leads, and for each follower. */
const LED_SERIES_COUNT = 10;
const FOLLOWER_SERIES_COUNT = 2;
/** Additional series for a led partition that has transactions. */
const TRANSACTION_SERIES_COUNT = 3;

export async function showPartitions(
  set: SetGauge,
  ports: Pick<Ports, "clock" | "timers">,
  { logs, replicas }: PartitionMetricsOptions,
): Promise<void> {
  const slices = new TimeSlices(ports);
  const shown = new Shown(set, ports.clock);
  const offlineDirectories = new Set<string>();
  for (const host of replicas.hosts()) {
    shown.add(host);
    if (host.offline) {
      const directory = logs.pathOf(host.name);
      if (directory !== undefined) offlineDirectories.add(directory);
    }
    if (slices.due) await slices.pause();
  }
  shown.sums();
  const offline = new Set([...logs.offlineDirectories, ...offlineDirectories]);
  set("kafka_log_logmanager_offlinelogdirectorycount", {}, offline.size);
}

class Shown {
  readonly #set: SetGauge;
  readonly #nowMs: number;
  readonly #clock: Ports["clock"];
  #seriesCount = 0;
  #maxTransactionAgeSeconds = 0;
  #droppedCount = 0;
  #partitions = 0;
  #leaders = 0;
  #offline = 0;
  #diverged = 0;
  #underReplicated = 0;
  #underMinIsr = 0;
  #atMinIsr = 0;
  #reassigning = 0;
  #maxLag = 0;
  #queuedBytes = 0;
  #producesWaiting = 0;
  #deletesWaiting = 0;

  constructor(set: SetGauge, clock: Ports["clock"]) {
    this.#set = set;
    this.#nowMs = clock.monotonicMs();
    this.#clock = clock;
  }

  add(host: ShownReplica): void {
    this.#partitions++;
    if (host.offline) this.#offline++;
    const { follower, leader, log } = host;
    if (follower?.isDiverged === true) this.#diverged++;
    if (log !== undefined) {
      this.#queuedBytes += log.queuedBytes;
      if (this.#takes(LOG_SERIES_COUNT)) this.#log(host, log);
    }
    if (follower !== undefined) this.#maxLag = Math.max(this.#maxLag, follower.lagRecords);
    if (leader !== undefined) this.#leader(host, leader);
    if (leader?.log.producers.hasTransactions) this.#transactions(host, leader);
  }

  sums(): void {
    const set = this.#set;
    set("kafka_server_replicamanager_leadercount", {}, this.#leaders);
    set("kafka_server_replicamanager_partitioncount", {}, this.#partitions);
    set("kafka_server_replicamanager_underreplicatedpartitions", {}, this.#underReplicated);
    set("kafka_server_replicamanager_underminisrpartitioncount", {}, this.#underMinIsr);
    set("kafka_server_replicamanager_atminisrpartitioncount", {}, this.#atMinIsr);
    set("kafka_server_replicamanager_reassigningpartitions", {}, this.#reassigning);
    set("kafka_server_replicamanager_offlinereplicacount", {}, this.#offline);
    set("ottla_replica_diverged_count", {}, this.#diverged);
    set("kafka_server_replicafetchermanager_maxlag", { clientId: "Replica" }, this.#maxLag);
    const waiting = "kafka_server_delayedoperationpurgatory_purgatorysize";
    set(waiting, { delayedOperation: "Produce" }, this.#producesWaiting);
    set(waiting, { delayedOperation: "DeleteRecords" }, this.#deletesWaiting);
    set("ottla_storage_queued_bytes", {}, this.#queuedBytes);
    set("ottla_partition_open_transaction_max_age_seconds", {}, this.#maxTransactionAgeSeconds);
    set("ottla_partition_series_dropped", {}, this.#droppedCount);
  }

  #takes(count: number): boolean {
    const fits = this.#seriesCount + count <= LIMITS.partitionSeriesCount;
    if (fits) this.#seriesCount += count;
    else this.#droppedCount += count;
    return fits;
  }

  #log({ name: { topic, partition }, logStartOffset }: ShownReplica, log: PartitionLog): void {
    const labels = { topic, partition };
    this.#set("kafka_log_log_logendoffset", labels, log.logEndOffset);
    this.#set("kafka_log_log_logstartoffset", labels, logStartOffset ?? log.logStartOffset);
    this.#set("kafka_log_log_size", labels, log.sizeBytes);
    this.#set("kafka_log_log_numlogsegments", labels, log.segmentsCount);
  }

  #transactions(
    { name: { topic, partition } }: ShownReplica,
    { log, highWatermark }: LeaderReplica,
  ): void {
    const ageSeconds = log.producers.oldestTransactionAgeMs(this.#clock.wallMs()) / 1_000;
    this.#maxTransactionAgeSeconds = Math.max(this.#maxTransactionAgeSeconds, ageSeconds);
    if (!this.#takes(TRANSACTION_SERIES_COUNT)) return;
    const labels = { topic, partition };
    const stableOffset = log.lastStableOffset(highWatermark);
    this.#set("ottla_partition_last_stable_offset", labels, stableOffset);
    this.#set("kafka_cluster_partition_laststableoffsetlag", labels, highWatermark - stableOffset);
    this.#set("ottla_partition_open_transaction_age_seconds", labels, ageSeconds);
  }

  #leader({ assignment, name: { topic, partition } }: ShownReplica, leader: LeaderReplica): void {
    const set = this.#set;
    const { config, state } = assignment;
    const replicasCount = state.replicas.length;
    const isrCount = leader.isr.length;
    // Replicas that a reassignment is adding do not count (KIP-352).
    const isUnderReplicated = isrCount < replicasCount - state.adding.length;
    const isAtMinIsr = isrCount === effectiveMinIsr(config.minInsyncReplicas, state);
    this.#leaders++;
    if (isUnderReplicated) this.#underReplicated++;
    if (leader.underMinIsr) this.#underMinIsr++;
    if (isAtMinIsr) this.#atMinIsr++;
    if (state.adding.length + state.removing.length > 0) this.#reassigning++;
    this.#producesWaiting += leader.waiting.producesCount;
    this.#deletesWaiting += leader.waiting.deletesCount;
    const followersCount = replicasCount - 1;
    if (!this.#takes(LED_SERIES_COUNT + FOLLOWER_SERIES_COUNT * followersCount)) return;
    const labels = { topic, partition };
    set("kafka_topic_partition_current_offset", labels, leader.highWatermark);
    set("kafka_topic_partition_oldest_offset", labels, leader.unifiedLog.logStartOffset);
    set("kafka_topic_partition_leader", labels, state.leader);
    set("kafka_topic_partition_replicas", labels, replicasCount);
    set("kafka_topic_partition_in_sync_replica", labels, isrCount);
    const isPreferred = state.replicas[0] === state.leader;
    set("kafka_topic_partition_leader_is_preferred", labels, isPreferred ? 1 : 0);
    set("kafka_topic_partition_under_replicated_partition", labels, isUnderReplicated ? 1 : 0);
    set("kafka_cluster_partition_replicascount", labels, replicasCount);
    set("kafka_cluster_partition_atminisr", labels, isAtMinIsr ? 1 : 0);
    set("kafka_cluster_partition_underminisr", labels, leader.underMinIsr ? 1 : 0);
    for (const { id, lagRecords, caughtUpMs } of leader.followers()) {
      const own = { topic, partition, follower: id };
      set("ottla_replica_lag_records", own, lagRecords);
      const seconds = lagRecords === 0 ? 0 : Math.max(0, this.#nowMs - caughtUpMs) / 1_000;
      set("ottla_replica_lag_seconds", own, seconds);
    }
  }
}
