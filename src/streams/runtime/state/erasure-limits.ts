/**
 * Gives each changelog the smallest `max.compaction.lag.ms` of the compacted inputs that reach it.
 * Repartition topics and the topic of kept records get the application's smallest as their `segment.ms`.
 */
import { toOttlaError } from "../../../core/model/errors.ts";
import { KEPT_SUFFIX } from "../../core/kept-records.ts";
import type { Lineage } from "../../lineage.ts";
import type { Clients } from "../clients.ts";
import { erasureLimitMs, MAX_LAG, type TopicSettings } from "../core/topic-settings.ts";

/** Each refused request is a line in the brokers' audit log. */
const REFUSED_RETRY_MS = 300_000;
const SEGMENT = "segment.ms";
const MIN_LAG = "min.compaction.lag.ms";

function isUncompacted(name: string): boolean {
  return name.endsWith("-repartition") || name.endsWith(KEPT_SUFFIX);
}

export class ErasureLimits {
  readonly #clients: Clients;
  readonly #reachedBy: Lineage["reachedBy"];
  readonly #inputsMs = new Map<string, number>();
  /** By what was refused. */
  readonly #retryAtMs = new Map<string, number>();

  constructor(clients: Clients, { reachedBy }: Lineage) {
    this.#clients = clients;
    this.#reachedBy = reachedBy;
  }

  async readInputs(signal: AbortSignal): Promise<void> {
    const inputs = [...new Set([...this.#reachedBy.values()].flat())];
    const read = (topic: string): Promise<void> =>
      this.#unlessRefused(
        `cannot read ${MAX_LAG} of ${topic}, so its erased values may stay in the application's state; grant DescribeConfigs on that topic`,
        async () => {
          this.#inputsMs.set(topic, erasureLimitMs(await this.#clients.settingsOf(topic, signal)));
        },
      );
    await Promise.all(inputs.map(read));
  }

  /** The settings for an internal topic that is about to be created. */
  configsOf(name: string): Record<string, number> {
    const limitMs = this.#wantedMs(name);
    if (limitMs === Infinity) return {};
    return isUncompacted(name) ? { [SEGMENT]: limitMs } : { [MAX_LAG]: limitMs, [MIN_LAG]: 0 };
  }

  /** It never raises a limit: an operator may have set it, and the rows of earlier inputs are still there. */
  async limitChangelog(name: string, settings: TopicSettings, signal: AbortSignal): Promise<void> {
    const [wantedMs, ownMs] = [this.#wantedMs(name), erasureLimitMs(settings)];
    this.#clients.erasureLimitsMs.set(name, Math.min(wantedMs, ownMs));
    if (wantedMs < ownMs) await this.#lower(name, MAX_LAG, signal);
  }

  /** Deleted records stay on the brokers' disks until their segment is closed. The topic need not exist. */
  async limitSegments(name: string, signal: AbortSignal): Promise<void> {
    const wantedMs = this.#wantedMs(name);
    if (wantedMs === Infinity) return;
    await this.#unlessRefused(
      `cannot read ${SEGMENT} of ${name}; grant DescribeConfigs on that topic`,
      async () => {
        if ((await this.#clients.find(name, signal)) === undefined) return;
        const settings = await this.#clients.settingsOf(name, signal);
        if (wantedMs < Number(settings.get(SEGMENT))) await this.#lower(name, SEGMENT, signal);
      },
    );
  }

  #lower(name: string, setting: string, signal: AbortSignal): Promise<void> {
    const changes = Object.entries(this.configsOf(name)).map(([key, value]) => ({
      key,
      operation: "set" as const,
      value,
    }));
    return this.#unlessRefused(
      `cannot give ${name} the limit for erasure of its input, so erased values may stay in it; grant AlterConfigs on that topic, or run "ottla topic alter ${name} --config ${setting}=${this.#wantedMs(name)} --confirm"`,
      async () => {
        await this.#clients.admin.alterConfigs([{ type: "topic", name, changes }], {
          confirm: true,
          signal,
        });
      },
    );
  }

  #wantedMs(name: string): number {
    if (isUncompacted(name))
      return Math.min(...this.#inputsMs.values(), ...this.#clients.erasureLimitsMs.values());
    const inputs = this.#reachedBy.get(name) ?? [];
    return Math.min(...inputs.map((topic) => this.#inputsMs.get(topic) ?? Infinity));
  }

  /** No failure stops the application. The next check repeats the call. */
  async #unlessRefused(warning: string, call: () => Promise<void>): Promise<void> {
    const clients = this.#clients;
    if (clients.nowMs() < (this.#retryAtMs.get(warning) ?? -Infinity)) return;
    try {
      await call();
    } catch (thrown) {
      const { code, retriable } = toOttlaError(thrown);
      if (code === "ABORTED" || code === "CLOSED") throw thrown;
      if (retriable) return;
      this.#retryAtMs.set(warning, clients.nowMs() + REFUSED_RETRY_MS);
      clients.alertOnce("OTTLA_STREAMS_ERASURE", { code, warning }, `${warning} (${code})`);
    }
  }
}
