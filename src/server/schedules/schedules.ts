/**
 * A broker's part in scheduled records. It keeps an index for each local replica of `__scheduled`, and a
 * scheduler for each that leads. Until that topic exists, it has no timer and touches no file.
 */

import type { MetadataImage } from "../../core/metadata/image.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { NONE, type Offset, type PartitionIndex, partitionKey } from "../../core/model/ids.ts";
import { SCHEDULED_TOPIC } from "../../core/model/internal-topics.ts";
import { mergeStops, partitionOfSchedule } from "../../core/model/schedules.ts";
import { laneTarget } from "../../core/schedule/records.ts";
import { SteadyClock } from "../../core/schedule/steady-clock.ts";
import type { Timer } from "../../ports/clock.ts";
import type { SetGauge } from "../../ports/meter.ts";
import type { Ports } from "../../ports/ports.ts";
import type { Lifecycle } from "../lifecycle/lifecycle.ts";
import type { Partitions } from "../operations/partitions.ts";
import type { PartitionProduce, ProduceResult } from "../operations/produce/produce-api.ts";
import type { SchemaDemands } from "../operations/produce/schema-demands.ts";
import type { LeaderReplica } from "../replication/leader-replica.ts";
import type { ReplicaHost } from "../replication/replica-host.ts";
import type { PartitionLog } from "../storage/log-api.ts";
import { Expiry } from "./expiry.ts";
import { Intake, unconfirmedClock } from "./intake.ts";
import type { BrokerServices } from "./lane.ts";
import { stoppedLanes } from "./listing.ts";
import type { CancelSchedule, ListSchedules, ScheduleApi, ScheduleList } from "./schedule-api.ts";
import { ScheduleIndex } from "./schedule-index.ts";
import { Scheduler } from "./scheduler.ts";

export interface SchedulesOptions
  extends Pick<BrokerServices, "access" | "barrier" | "newProducerId" | "send"> {
  readonly lifecycle: Pick<Lifecycle, "config" | "configs" | "loader" | "logs" | "replicas">;
  readonly partitions: Partitions;
  readonly demands: SchemaDemands;
  readonly produce: (request: PartitionProduce) => Promise<ProduceResult>;
}

interface Replica {
  readonly log: PartitionLog;
  readonly index: ScheduleIndex;
  scheduler: Scheduler | undefined;
  expiry?: Expiry | undefined;
  /** Where the index was at the last tick. */
  tickOffset: Offset;
}

const FOLDER = "schedules";
/** Followers read their logs this often, which costs less than reading each batch. */
const TICK_MS = 250;
const REOPEN_MS = 5_000;

export class Schedules implements ScheduleApi {
  /** Pauses deliveries while a backup reads the ends of the logs. */
  readonly hold = {
    begin: (holdMs: number): void => {
      this.#heldUntilMs = this.#ports.clock.monotonicMs() + holdMs;
    },
    release: (): void => {
      this.#heldUntilMs = 0;
    },
  };
  readonly #ports: Ports;
  readonly #options: SchedulesOptions;
  readonly #broker: BrokerServices;
  readonly #replicas = new Map<PartitionIndex, Replica>();
  readonly #intakes = new WeakMap<LeaderReplica, Intake>();
  /** Closings and deletions of indexes, one after the other. Nothing is opened meanwhile. */
  #cleaning: Promise<void> | undefined;
  #timer: Timer | undefined;
  #reopenAtMs = 0;
  #heldUntilMs = 0;
  #closed = false;

  constructor(ports: Ports, options: SchedulesOptions) {
    const { barrier, lifecycle, newProducerId, send } = options;
    const { clock, meter } = ports;
    const steady = new SteadyClock();
    const image = (): MetadataImage => lifecycle.loader.image;
    this.#ports = ports;
    this.#options = options;
    this.#broker = {
      access: options.access,
      barrier,
      newProducerId,
      send,
      image,
      topicConfig: (topic) => lifecycle.configs.topic(image(), topic),
      now: () => steady.read(clock.wallMs(), clock.monotonicMs()),
      isHeld: () => clock.monotonicMs() < this.#heldUntilMs,
    };
    this.sync();
    meter.onCollect((set) => this.#collect(set));
    lifecycle.loader.subscribe(() => {
      this.sync();
      for (const { scheduler } of this.#replicas.values()) scheduler?.onMetadata();
    });
  }

  /** Brings indexes and schedulers in line with the local replicas and their roles. */
  sync(): void {
    const { topicIds, topics } = this.#broker.image();
    const topic = this.#closed ? undefined : topics.get(topicIds.get(SCHEDULED_TOPIC) ?? "");
    if (topic === undefined && this.#timer === undefined) return;
    const hostOf = (partition: PartitionIndex): ReplicaHost | undefined =>
      topic && this.#options.lifecycle.replicas.get(topic.id, partition);
    for (const [partition, { index, log }] of this.#replicas) {
      if (hostOf(partition)?.log !== log || index.isOutdated) this.#closeReplica(partition);
    }
    if (topic === undefined) {
      this.#timer?.cancel();
      this.#timer = undefined;
      return;
    }
    if (this.#timer === undefined) {
      this.#timer = this.#ports.timers.every(TICK_MS, () => this.#tick());
      this.#clean(() => this.#removeStrays());
      // An alert cannot see the increase of a counter that starts above 0.
      this.#ports.meter.count("ottla_scheduled_dropped_total", { reason: "deleted" }, 0);
      this.#ports.meter.count("ottla_scheduled_outdated_zone_runs_total", {}, 0);
    }
    for (const partition of topic.partitions.keys()) {
      const host = hostOf(partition);
      if (host !== undefined) this.#syncReplica(host);
    }
  }

  /** A client's batch for `__scheduled`. Never rejects. */
  produce(request: PartitionProduce): Promise<ProduceResult> {
    const { partitions, produce } = this.#options;
    const leader = partitions.leader(SCHEDULED_TOPIC, request.partition);
    if (leader !== undefined) return this.#intakeOf(leader).produce(request);
    // Without a leader here, the batch is refused before its admission.
    const admit = () => Promise.reject(new Error("not the leader"));
    return produce({
      ...request,
      writer: { kind: "schedule-intake", origin: request.writer, admit },
    });
  }

  async listSchedules(request: ListSchedules): Promise<ScheduleList> {
    return await this.#schedulerOf(request.partition).list(request);
  }

  async cancelSchedule(request: CancelSchedule): Promise<boolean> {
    const { topicIds, topics } = this.#broker.image();
    const count = topics.get(topicIds.get(SCHEDULED_TOPIC) ?? "")?.partitions.length ?? 1;
    return await this.#schedulerOf(partitionOfSchedule(request.id, count)).cancel(request);
  }

  /** Undefined if there is nothing to wait for. */
  close(): Promise<void> | undefined {
    this.#closed = true;
    this.sync();
    return this.#cleaning;
  }

  #schedulerOf(partition: PartitionIndex): Scheduler {
    const leader = this.#options.partitions.require(SCHEDULED_TOPIC, partition);
    const scheduler = this.#replicas.get(partition)?.scheduler;
    if (scheduler?.leader === leader) return scheduler;
    if (this.#ports.clock.isUnconfirmed) throw unconfirmedClock();
    throw new OttlaError(
      "LEADER_NOT_AVAILABLE",
      `${SCHEDULED_TOPIC}-${partition} is opening its index`,
    );
  }

  #intakeOf(leader: LeaderReplica): Intake {
    const { demands, produce } = this.#options;
    const index = () => this.#replicas.get(leader.name.partition)?.index;
    const scheduler = () => this.#replicas.get(leader.name.partition)?.scheduler;
    const intake =
      this.#intakes.get(leader) ??
      new Intake(this.#ports, { leader, index, scheduler, produce, demands, ...this.#broker });
    this.#intakes.set(leader, intake);
    return intake;
  }

  #tick(): void {
    // Until it is confirmed the clock may be wrong, and setting it would count as a jump.
    if (!this.#ports.clock.isUnconfirmed) this.#broker.now();
    this.sync();
    for (const replica of this.#replicas.values()) {
      replica.scheduler?.writes.forget(replica.tickOffset);
      replica.expiry?.tick();
      replica.tickOffset = replica.index.offset;
    }
  }

  #syncReplica(host: ReplicaHost): void {
    const { partition } = host.name;
    const replica = this.#replicas.get(partition) ?? this.#openReplica(host);
    if (replica === undefined) return;
    const { isUnconfirmed } = this.#ports.clock;
    // A partition that is being restored has no leader here.
    const leader = isUnconfirmed
      ? undefined
      : this.#options.partitions.leader(SCHEDULED_TOPIC, partition);
    if (replica.scheduler?.leader !== leader) {
      replica.scheduler?.close();
      const shared = { index: replica.index, broker: this.#broker };
      replica.scheduler =
        leader &&
        new Scheduler(this.#ports, { leader, writes: this.#intakeOf(leader).writes, ...shared });
      replica.expiry = replica.scheduler && new Expiry(replica.scheduler);
    }
    replica.index.follow((host.leader ?? host.follower)?.highWatermark ?? 0);
  }

  #openReplica({ log, name }: ReplicaHost): Replica | undefined {
    const { clock, logger } = this.#ports;
    const directory = this.#options.lifecycle.logs.pathOf(name);
    if (log === undefined || log.failure !== undefined || directory === undefined) return undefined;
    if (this.#cleaning !== undefined || clock.monotonicMs() < this.#reopenAtMs) return undefined;
    const path = `${directory}/${FOLDER}/${partitionKey(name.topicId, name.partition)}`;
    const onFailure = ({ code, message }: OttlaError): void => {
      logger.warn("the index of scheduled records failed; it will be opened again", {
        path,
        code,
        cause: message,
      });
      this.#reopenAtMs = clock.monotonicMs() + REOPEN_MS;
      this.#closeReplica(name.partition);
    };
    const index = new ScheduleIndex(this.#ports, { path, log, onFailure });
    const replica = { log, index, scheduler: undefined, tickOffset: NONE };
    this.#replicas.set(name.partition, replica);
    return replica;
  }

  #closeReplica(partition: PartitionIndex): void {
    const replica = this.#replicas.get(partition);
    this.#replicas.delete(partition);
    replica?.scheduler?.close();
    const closed = replica?.index.close();
    this.#clean(async () => {
      await closed;
      if (!this.#closed) await this.#removeStrays();
    });
  }

  #clean(work: () => Promise<void>): void {
    const cleaning: Promise<void> = (this.#cleaning ?? Promise.resolve())
      .then(work)
      // What could not be deleted is tried again at the next closing or start.
      .catch(() => undefined)
      .then(() => {
        if (this.#cleaning !== cleaning) return;
        this.#cleaning = undefined;
        this.sync();
      });
    this.#cleaning = cleaning;
  }

  /** Deletes the indexes of replicas that have left this broker or their directory. */
  async #removeStrays(): Promise<void> {
    const { config, logs } = this.#options.lifecycle;
    for (const directory of config.logDirs) {
      for (const name of await this.#ports.files.list(`${directory}/${FOLDER}`)) {
        const at = name.lastIndexOf("-");
        const replica = { topicId: name.slice(0, at), partition: Number(name.slice(at + 1)) };
        const replicas = this.#broker.image().topics.get(replica.topicId)?.partitions[
          replica.partition
        ]?.replicas;
        const isKept =
          replicas?.includes(config.nodeId) === true && logs.pathOf(replica) === directory;
        if (isKept || this.#replicas.get(replica.partition)?.log.topicId === replica.topicId)
          continue;
        await this.#ports.files.remove(`${directory}/${FOLDER}/${name}`);
      }
    }
  }

  #collect(set: SetGauge): void {
    for (const { expiry } of this.#replicas.values()) expiry?.collect(set);
    const topics = new Map<string, { count: number; overdueMs: number }>();
    const add = (topic: string, count: number, overdueMs: number): void => {
      const known = topics.get(topic) ?? { count: 0, overdueMs: 0 };
      topics.set(topic, {
        count: known.count + count,
        overdueMs: Math.max(known.overdueMs, overdueMs),
      });
    };
    for (const { index, scheduler } of this.#replicas.values()) {
      if (scheduler === undefined || scheduler.closed) continue;
      const nowMs = this.#broker.now().earliestMs;
      if (scheduler.loadingMs > 0) add(SCHEDULED_TOPIC, 0, scheduler.loadingMs);
      if (scheduler.standby !== undefined) {
        for (const [lane, count] of index.counts) add(laneTarget(lane).topic, count, 0);
      }
      for (const lane of scheduler.lanes()) {
        add(lane.target.topic, index.counts.get(lane.name) ?? 0, nowMs - lane.state.oldestDueMs);
      }
    }
    const stops = [...this.#replicas.values()].flatMap(({ scheduler }) =>
      scheduler === undefined ? [] : stoppedLanes(scheduler),
    );
    for (const { count, reason, topic } of mergeStops(stops)) {
      set("ottla_scheduled_stopped_records", { topic, reason }, count);
    }
    for (const [topic, { count, overdueMs }] of topics) {
      set("ottla_scheduled_records", { topic }, count);
      if (!stops.some((stop) => stop.topic === topic)) {
        set("ottla_scheduled_stopped_records", { topic, reason: "unauthorized" }, 0);
      }
      set("ottla_scheduled_overdue_seconds", { topic }, overdueMs / 1_000);
    }
  }
}
