/** Refuses an unconfirmed change that would cost stored records. It asks the partitions' leaders what they store. */

import { RETENTION_HOLD } from "../../../core/config/group-config.ts";
import {
  type Risk,
  requireNoLoss,
  risksOfPartitions,
  risksOfSettings,
  SOON_MS,
  type Stored,
} from "../../../core/metadata/confirmations.ts";
import { type AlterConfigs, configChanges } from "../../../core/metadata/decide/alter-configs.ts";
import type { CreatePartitions } from "../../../core/metadata/decide/topics/create-partitions.ts";
import { type BrokerId, NONE } from "../../../core/model/ids.ts";
import type { MeasuredPartition } from "../../../core/queue/messages.ts";
import { appendedSince } from "../../../core/replica/append-times.ts";
import { untieredBytes } from "../../../core/tier/upload-rules.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { Lifecycle } from "../../lifecycle/lifecycle.ts";
import type { QueueLinks } from "./queue-links.ts";
import type { RetentionHolds } from "./retention-holds.ts";

/** A search by time opens a segment, so further partitions count as unknown. */
const MEASURED_COUNT = 2_000;
/** How long a partition that is new, or changes its leader, is asked again. */
const PATIENCE_MS = 2_000;
const PAUSE_MS = 100;
/** A leader of 0.6.0 cannot measure. It would accept the change unasked, so its partitions stand in no request's way. */
const UNCHECKED: Stored = { recordsCount: 0, expiringCount: 0, sizeBytes: 0 };

export class Confirmations {
  readonly #ports: Ports;
  readonly #lifecycle: Lifecycle;
  readonly #links: QueueLinks;
  readonly #holds: RetentionHolds;

  constructor(ports: Ports, lifecycle: Lifecycle, links: QueueLinks, holds: RetentionHolds) {
    this.#ports = ports;
    this.#lifecycle = lifecycle;
    this.#links = links;
    this.#holds = holds;
  }

  /** Rejects with CONFIRMATION_REQUIRED. This broker's metadata must be current. */
  async check(request: AlterConfigs | CreatePartitions): Promise<void> {
    const { config, loader } = this.#lifecycle;
    const risks =
      "resources" in request
        ? await this.#risksOf(request)
        : risksOfPartitions(loader.image, request, config);
    const itemsOf = ({ olderThanMs, topic }: Risk): MeasuredPartition[] =>
      topic.partitions.map((_, partition) => ({ topicId: topic.id, partition, olderThanMs }));
    const items = new Map(risks.map((risk) => [risk, itemsOf(risk)]));
    const answers = await this.#ask([...items.values()].flat().slice(0, MEASURED_COUNT));
    requireNoLoss(risks, (risk) => items.get(risk)!.map((item) => answers.get(item) ?? null));
  }

  async #risksOf(request: AlterConfigs): Promise<Risk[]> {
    const { config, loader } = this.#lifecycle;
    const { image } = loader;
    const { changes } = configChanges(image, request, config);
    const changesHold = changes.some(({ key }) => key === RETENTION_HOLD);
    const holds = changesHold ? await this.#holds.describe([...image.topicIds.keys()]) : [];
    return risksOfSettings(image, changes, config, holds);
  }

  async #ask(items: readonly MeasuredPartition[]): Promise<Map<MeasuredPartition, Stored>> {
    const { clock, timers } = this.#ports;
    const leaderOf = ({ partition, topicId }: MeasuredPartition): BrokerId =>
      this.#lifecycle.loader.image.topics.get(topicId)?.partitions[partition]?.leader ?? NONE;
    const deadlineMs = clock.monotonicMs() + PATIENCE_MS;
    const answers = new Map<MeasuredPartition, Stored>();
    for (;;) {
      const open = items.filter((item) => !answers.has(item));
      for (const [item, stored] of await this.#links.ask("stored", open, leaderOf)) {
        if (stored !== null) answers.set(item, stored);
        else if (this.#links.isTooOld(leaderOf(item), "stored")) answers.set(item, UNCHECKED);
      }
      if (answers.size === items.length || clock.monotonicMs() >= deadlineMs) return answers;
      await timers.sleep(PAUSE_MS);
    }
  }

  /** Null unless this broker leads the partition and can read it. */
  async measure({ olderThanMs, partition, topicId }: MeasuredPartition): Promise<Stored | null> {
    const leader = this.#lifecycle.replicas.get(topicId, partition)?.leader;
    if (leader === undefined) return null;
    const { log, unifiedLog } = leader;
    const [start, end] = [unifiedLog.logStartOffset, log.logEndOffset];
    const { tiered } = unifiedLog;
    const sizeBytes = tiered
      ? tiered.sizeBytes + untieredBytes(log, tiered.endOffset)
      : log.sizeBytes;
    const stored = { recordsCount: end - start, expiringCount: 0, sizeBytes };
    if (olderThanMs === undefined || start === end) return stored;
    const keptMs = Math.max(0, Math.floor(this.#ports.clock.wallMs() + SOON_MS - olderThanMs));
    const found = await unifiedLog.offsetForTimestamp(keptMs, end).catch(() => null);
    if (found === null) return null;
    const firstKept = Math.min(found?.offset ?? end, appendedSince(log.appendTimes, keptMs));
    return { ...stored, expiringCount: Math.max(0, firstKept - start) };
  }
}
