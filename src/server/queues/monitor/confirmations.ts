/** Refuses an unconfirmed change that would cost stored records. It asks the partitions' leaders what they store. */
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
import type { MeasuredPartition } from "../../../core/queue/messages.ts";
import { appendedSince } from "../../../core/replica/append-times.ts";
import { untieredBytes } from "../../../core/tier/upload-rules.ts";
import type { Clock } from "../../../ports/clock.ts";
import type { Lifecycle } from "../../lifecycle/lifecycle.ts";
import type { QueueLinks } from "./queue-links.ts";

/** A search by time opens a segment, so further partitions count as unknown. */
const MEASURED_COUNT = 2_000;

export class Confirmations {
  readonly #clock: Clock;
  readonly #lifecycle: Lifecycle;
  readonly #links: QueueLinks;

  constructor(clock: Clock, lifecycle: Lifecycle, links: QueueLinks) {
    this.#clock = clock;
    this.#lifecycle = lifecycle;
    this.#links = links;
  }

  /** Rejects with CONFIRMATION_REQUIRED. This broker's metadata must be current. */
  async check(request: AlterConfigs | CreatePartitions): Promise<void> {
    const { config, loader } = this.#lifecycle;
    const { image } = loader;
    const risks =
      "resources" in request
        ? risksOfSettings(image, configChanges(image, request, config).changes, config)
        : risksOfPartitions(image, request, config);
    const leaders = new Map<MeasuredPartition, number>();
    const itemsOf = ({ olderThanMs, topic }: Risk): MeasuredPartition[] =>
      topic.partitions.map(({ leader }, partition) => {
        const item = { topicId: topic.id, partition, olderThanMs };
        if (leaders.size < MEASURED_COUNT) leaders.set(item, leader);
        return item;
      });
    const items = new Map(risks.map((risk) => [risk, itemsOf(risk)]));
    const answers = await this.#links.ask("stored", [...leaders.keys()], (at) => leaders.get(at)!);
    requireNoLoss(risks, (risk) => items.get(risk)!.map((item) => answers.get(item) ?? null));
  }

  /** Null unless this broker leads the partition and can read it. */
  async measure({ olderThanMs, partition, topicId }: MeasuredPartition): Promise<Stored | null> {
    const leader = this.#lifecycle.replicas.get(topicId, partition)?.leader;
    if (leader === undefined) return null;
    const { log, whole } = leader;
    const [start, end] = [whole.logStartOffset, log.logEndOffset];
    const { tiered } = whole;
    const sizeBytes = tiered
      ? tiered.sizeBytes + untieredBytes(log, tiered.endOffset)
      : log.sizeBytes;
    const stored = { recordsCount: end - start, expiringCount: 0, sizeBytes };
    if (olderThanMs === undefined || start === end) return stored;
    const keptMs = Math.max(0, Math.floor(this.#clock.wallMs() + SOON_MS - olderThanMs));
    const found = await whole.offsetForTimestamp(keptMs, end).catch(() => null);
    if (found === null) return null;
    const firstKept = Math.min(found?.offset ?? end, appendedSince(log.appendTimes, keptMs));
    return { ...stored, expiringCount: Math.max(0, firstKept - start) };
  }
}
