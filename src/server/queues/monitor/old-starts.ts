/**
 * Migrates the queues of releases up to 0.6.0, whose default start was `latest`. Such a queue gets that
 * value as a setting of its own, unless it has one. Its coordinator then marks it, so this happens once.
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
const KEEP_LATEST = [{ key: AUTO_OFFSET_RESET, operation: "set", value: "latest" }] as const;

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
          if (this.#oldIds().length > 0) this.wake();
        },
        (error: unknown) => this.#ports.fatal("the migration of queues failed", error),
      );
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #oldIds(): string[] {
    return [...this.#groups.shards()].flatMap((shard) => [...shard.kind(ShareGroups).oldStartIds]);
  }

  /** Whatever fails is tried again in the next step. */
  async #step(): Promise<void> {
    const { loader, session } = this.#lifecycle;
    const unset: string[] = [];
    for (const groupId of this.#oldIds()) {
      if (loader.image.configs.get(configResource("group", groupId))?.has(AUTO_OFFSET_RESET)) {
        this.#mark(groupId);
      } else unset.push(groupId);
    }
    if (unset.length === 0) return;
    const resources = unset
      .slice(0, QUEUES_PER_STEP)
      .map((name) => ({ resource: "group" as const, name, operations: KEEP_LATEST }));
    try {
      const request = { resources, validateOnly: false };
      const reply = await session.request("alter-configs", request, CONTROLLER_TIMEOUT_MS);
      for (const { error, name: groupId } of reply.resources) {
        if (error !== null) continue;
        this.#ports.logger.info(`an existing queue keeps ${AUTO_OFFSET_RESET}=latest`, { groupId });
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
