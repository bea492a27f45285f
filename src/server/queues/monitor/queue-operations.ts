/** Assembles the parts of a broker that keep queues' jobs, and that report their problems. */

import type { InspectedPartition } from "../../../core/queue/messages.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { GroupCoordinator } from "../../coordinator/groups/group-coordinator.ts";
import type { Lifecycle } from "../../lifecycle/lifecycle.ts";
import type { Topics } from "../../operations/topics.ts";
import type { ShareService } from "../share/share-service.ts";
import { Confirmations } from "./confirmations.ts";
import { DeadLetterTopics } from "./dead-letter-topics.ts";
import { LetterCounts } from "./letter-counts.ts";
import { OldStarts } from "./old-starts.ts";
import { QueueLinks } from "./queue-links.ts";
import { QueueMonitor } from "./queue-monitor.ts";
import { RetentionHolds } from "./retention-holds.ts";
import type { WorkerObstacles } from "./worker-obstacles.ts";

export interface QueueOperationsOptions {
  readonly lifecycle: Lifecycle;
  readonly groups: GroupCoordinator;
  readonly shares: Pick<ShareService, "inspect">;
  readonly topics: Topics;
  readonly obstacles: WorkerObstacles;
}

export class QueueOperations {
  readonly monitor: QueueMonitor;
  readonly holds: RetentionHolds;
  readonly confirmations: Confirmations;
  readonly #links: QueueLinks;
  readonly #oldStarts: OldStarts;

  constructor(ports: Ports, options: QueueOperationsOptions) {
    const { groups, lifecycle, obstacles, shares, topics } = options;
    const { config, loader, logs } = lifecycle;
    const inspect = async (id: InspectedPartition) => {
      const report = await shares.inspect(id);
      return report && { obstacle: obstacles.of(id.groupId, report.jobs?.quietMs ?? 0), ...report };
    };
    const links = new QueueLinks(ports, {
      self: config.nodeId,
      image: () => loader.image,
      interBrokerListenerName: config.interBrokerListenerName,
      serve: {
        inspect,
        starts: async (groupId) => this.monitor.startsOf(groupId),
        marks: async (groupId) => this.monitor.marksOf(groupId),
        queues: async (partition) => this.monitor.queuesOf(partition),
        unread: async (partition) => this.monitor.unreadOf(partition),
        nearlyFull: async (replica) => this.holds.held.isNearlyFull(replica),
        stored: (partition) => this.confirmations.measure(partition),
      },
    });
    const deadLetterTopics = new DeadLetterTopics(ports, topics);
    const holds = new RetentionHolds(ports, lifecycle, links);
    const oldStarts = new OldStarts(ports, lifecycle, groups);
    const letterCounts = new LetterCounts(ports, lifecycle, groups);
    ports.meter.onCollect((set) => letterCounts.collect(set));
    this.#oldStarts = oldStarts;
    this.monitor = new QueueMonitor(ports, {
      lifecycle,
      groups,
      links,
      deadLetterTopics,
      oldStarts,
    });
    this.#links = links;
    this.holds = holds;
    this.confirmations = new Confirmations(ports, lifecycle, links, holds);
    lifecycle.onQueuesStream = (stream) => links.accept(stream);
    logs.jobHoldMs = (replica, endOffset, moment) => holds.holdMs(replica, endOffset, moment);
    holds.onMetadata();
    loader.subscribe((delta, image) => {
      links.onMetadata();
      holds.onMetadata();
      deadLetterTopics.onMetadata(delta, image);
    });
  }

  close(): void {
    this.monitor.close();
    this.holds.close();
    this.#oldStarts.close();
    this.#links.close();
  }
}
