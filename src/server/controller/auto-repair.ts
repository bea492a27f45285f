/**
 * Gathers the facts for `decideRepair`, and carries out its decisions. Every voter notes when brokers
 * stop and start, so that a controller failover does not restart the delay.
 */

import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { configNumber } from "../../core/config/values.ts";
import { decideRepair } from "../../core/metadata/decide/repair/decide-repair.ts";
import type {
  RepairDecision,
  RepairFacts,
  RepairWait,
} from "../../core/metadata/decide/repair/facts.ts";
import { decideGrowOwnTopics } from "../../core/metadata/decide/repair/grow-own-topics.ts";
import { isGone } from "../../core/metadata/decide/repair/outage.ts";
import { partitionsCountIn } from "../../core/metadata/decide/topics/assignment.ts";
import { decideRepairVoters } from "../../core/metadata/decide/voters/repair-voters.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import { configResource } from "../../core/metadata/image-configs.ts";
import type { StorageReport } from "../../core/metadata/reassignment-commands.ts";
import { isActive } from "../../core/metadata/reassignment-job.ts";
import type { QuorumFacts } from "../../core/metadata/voters.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import type { Ports } from "../../ports/ports.ts";
import type { MetadataLoader } from "../quorum/metadata-loader.ts";
import type { ActiveTerm } from "./active-term.ts";
import type { MetadataChanges } from "./metadata-changes.ts";

export interface AutoRepairOptions {
  readonly config: BrokerConfig;
  readonly changes: MetadataChanges;
  readonly loader: MetadataLoader;
  readonly quorum: () => QuorumFacts;
}

/** A decision visits every partition, so the pause grows with their number. */
const PAUSE_MS = 1_000;
const PARTITIONS_PER_PAUSE = 10_000;
/** A storage report is renewed at this age, and not used from twice this age. */
const REPORT_MS = 10_000;

export class AutoRepair {
  readonly #ports: Ports;
  readonly #options: AutoRepairOptions;
  readonly #startedMs: number;
  readonly #changes = new Map<BrokerId, { readonly fenced: boolean; readonly atMs: number }>();
  readonly #reports = new Map<BrokerId, StorageReport & { readonly atMs: number }>();
  #decision: RepairDecision = {};
  #decideAtMs = 0;
  #hadJob = false;

  constructor(ports: Ports, options: AutoRepairOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#startedMs = ports.clock.monotonicMs();
    options.loader.subscribe(({ changedBrokers }, image) => {
      for (const id of changedBrokers) {
        // A broker that registers and crashes again has not returned.
        const fenced = image.brokers.get(id)?.fenced ?? true;
        if (fenced !== this.#changes.get(id)?.fenced)
          this.#changes.set(id, { fenced, atMs: ports.clock.monotonicMs() });
      }
    });
  }

  get wait(): RepairWait | undefined {
    return this.#decision.wait;
  }

  isGone(image: MetadataImage, id: BrokerId): boolean {
    return isGone(image, id, this.#delays(image));
  }

  needsReportFrom(id: BrokerId): boolean {
    if (this.#decision.needsStorage !== true) return false;
    const report = this.#reports.get(id);
    return report === undefined || this.#ports.clock.monotonicMs() - report.atMs >= REPORT_MS;
  }

  onReport(report: StorageReport): void {
    this.#reports.set(report.brokerId, { ...report, atMs: this.#ports.clock.monotonicMs() });
  }

  reset(): void {
    this.#decision = {};
    this.#reports.clear();
  }

  tick(active: ActiveTerm): void {
    const { clock, logger } = this.#ports;
    const { changes, config } = this.#options;
    const { image } = active;
    const nowMs = clock.monotonicMs();
    // A new controller has yet to fence the brokers that failed with the old one.
    if (nowMs < this.#decideAtMs || nowMs - active.sinceMs <= config.sessionTimeoutMs) return;
    this.#decideAtMs =
      nowMs + PAUSE_MS * Math.max(1, partitionsCountIn(image) / PARTITIONS_PER_PAUSE);
    this.#forgetReports(isActive(image.reassignmentJob), nowMs);
    const { afterMs, unchangedMs } = this.#delays(image);
    const growth = decideGrowOwnTopics(image, config.properties, unchangedMs);
    if (growth.length > 0) {
      logger.info("adding replicas to the brokers' own topics, because the cluster has grown");
      changes.start(active, "add replicas", growth);
      return;
    }
    if (afterMs < 0 && image.reassignmentJob?.kind !== "repair") {
      this.reset();
      return;
    }
    const votes = decideRepairVoters(image, this.#options.quorum(), { afterMs, unchangedMs });
    if (votes.length > 0) {
      logger.warn("replacing a voter that did not return");
      changes.start(active, "replace a voter", votes);
      return;
    }
    const before = this.wait;
    this.#decision = decideRepair(image, {
      afterMs,
      throttleBytesPerSecond: this.#setting(image, "auto.repair.throttle.bytes.per.second"),
      wallMs: Math.floor(clock.wallMs()),
      unchangedMs,
      storage: this.#reports,
    });
    const { change, wait } = this.#decision;
    if (wait !== undefined && wait.reason !== before?.reason) {
      const level = wait.reason === "delay" || wait.reason === "measuring" ? "info" : "warn";
      logger[level]("automatic repair is waiting", { reason: wait.reason, detail: wait.message });
    }
    if (change === undefined) return;
    const message = this.#hadJob
      ? "cancelling the automatic repair"
      : "starting an automatic repair";
    logger.warn(message, { reason: change.why });
    this.#hadJob = true;
    changes.start(active, "repair replicas", change.records);
  }

  #delays(image: MetadataImage): Pick<RepairFacts, "afterMs" | "unchangedMs"> {
    const nowMs = this.#ports.clock.monotonicMs();
    const isCommitted = (id: BrokerId): boolean =>
      image.brokers.get(id)?.fenced === this.#options.loader.image.brokers.get(id)?.fenced;
    return {
      afterMs: this.#setting(image, "auto.repair.after.ms"),
      unchangedMs: (id) =>
        isCommitted(id) ? nowMs - (this.#changes.get(id)?.atMs ?? this.#startedMs) : 0,
    };
  }

  #setting({ configs }: MetadataImage, key: string): number {
    const { nodeId, properties } = this.#options.config;
    return configNumber("broker", key, {
      broker: configs.get(configResource("broker", String(nodeId))),
      allBrokers: configs.get(configResource("broker", "")),
      properties,
    });
  }

  /** The reports from before a job's end do not show all of its copies. */
  #forgetReports(hasJob: boolean, nowMs: number): void {
    for (const [id, { atMs }] of this.#reports) {
      if ((this.#hadJob && !hasJob) || nowMs - atMs >= 2 * REPORT_MS) this.#reports.delete(id);
    }
    this.#hadJob = hasJob;
  }
}
