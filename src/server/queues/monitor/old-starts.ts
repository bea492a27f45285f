/**
 * Migrates the queues of releases up to 0.6.0, whose default start was `latest`. Such a queue gets that
 * value as a setting of its own, unless it has one. Its coordinator then marks it, so this happens once.
 * While such a release may still lead a partition, a new queue gets `earliest` as its setting too.
 */
import { AUTO_OFFSET_RESET } from "../../../core/config/group-config.ts";
import { ShareGroups } from "../../../core/group/share/share-groups.ts";
import { configResource } from "../../../core/metadata/image-configs.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import type { Timer } from "../../../ports/clock.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { GroupCoordinator } from "../../coordinator/groups/group-coordinator.ts";
import type { Lifecycle } from "../../lifecycle/lifecycle.ts";

/** Between two steps, the leaders learn the setting. */
const STEP_MS = 500;
const CONTROLLER_TIMEOUT_MS = 10_000;
const QUEUES_PER_STEP = Math.min(100, LIMITS.topicsPerRequestCount);

export class OldStarts {
  readonly #ports: Ports;
  readonly #lifecycle: Pick<Lifecycle, "loader" | "session">;
  readonly #groups: Pick<GroupCoordinator, "shards" | "shardFor">;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(
    ports: Ports,
    lifecycle: Pick<Lifecycle, "loader" | "session">,
    groups: Pick<GroupCoordinator, "shards" | "shardFor">,
  ) {
    this.#ports = ports;
    this.#lifecycle = lifecycle;
    this.#groups = groups;
  }

  /** Called when this broker may have loaded such a queue. */
  wake(): void {
    if (this.#isClosed) return;
    this.#timer ??= this.#ports.timers.after(STEP_MS, () => {
      this.#step().then(
        () => {
          this.#timer = undefined;
          if (this.#wanted().length > 0) this.wake();
        },
        (error: unknown) => this.#ports.fatal("the migration of queues failed", error),
      );
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #wanted(): (readonly [groupId: string, start: string])[] {
    return [...this.#groups.shards()].flatMap((shard) => [
      ...shard.kind(ShareGroups).wantedStarts(),
    ]);
  }

  /** Whatever fails is tried again in the next step. */
  async #step(): Promise<void> {
    const { loader, session } = this.#lifecycle;
    const unset = new Map<string, string>();
    for (const [groupId, start] of this.#wanted()) {
      if (loader.image.configs.get(configResource("group", groupId))?.has(AUTO_OFFSET_RESET)) {
        this.#mark(groupId);
      } else unset.set(groupId, start);
    }
    if (unset.size === 0) return;
    const resources = [...unset].slice(0, QUEUES_PER_STEP).map(([name, value]) => {
      const operations = [{ key: AUTO_OFFSET_RESET, operation: "set" as const, value }];
      return { resource: "group" as const, name, operations };
    });
    try {
      const request = { resources, validateOnly: false };
      const reply = await session.request("alter-configs", request, CONTROLLER_TIMEOUT_MS);
      for (const { error, name: groupId } of reply.resources) {
        if (error !== null) continue;
        const fields = { groupId, value: unset.get(groupId) };
        this.#ports.logger.info(`a queue has stored its ${AUTO_OFFSET_RESET}`, fields);
      }
    } catch (thrown) {
      if (!(thrown instanceof OttlaError)) throw thrown;
    }
  }

  #mark(groupId: string): void {
    const shard = this.#groups.shardFor(groupId);
    if ("code" in shard || (shard.refusal ?? shard.writeRefusal) !== undefined) return;
    void shard.submit<unknown>(
      (groups, token, now) => groups.kind(ShareGroups).markStartKept(token, groupId, now),
      (error) => error,
    );
  }
}
