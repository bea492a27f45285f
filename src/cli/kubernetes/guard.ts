/**
 * Keeps the PodDisruptionBudget closed while an eviction would take a partition below
 * `min.insync.replicas`.
 *
 * A budget counts ready pods, but a broker that falls behind stays ready, and a broker without a pod
 * is not counted at all. The guard therefore lists a pod in the budget's `status.disruptedPods`, where
 * Kubernetes counts it as unavailable. Helm does not manage the status, and Kubernetes drops an entry
 * after two minutes, so a guard that dies cannot block evictions for good.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { Admin } from "../../client/index.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { onStopSignals } from "../../main/stop-signals.ts";
import type { KubernetesApi, Log } from "./api.ts";
import { type Hazard, hazardOf } from "./core/eviction.ts";
import { POLL_MS } from "./wait.ts";

export interface GuardSpec {
  /** Of the budget and of the StatefulSet. */
  readonly name: string;
  readonly strict: boolean;
}

type GuardAdmin = Pick<Admin, "listTopics" | "describeConfigs">;

interface Budget {
  readonly metadata: { readonly resourceVersion: string };
  readonly status?: { expectedPods: number; disruptedPods?: Readonly<Record<string, string>> };
}

const REFRESH_MS = 30_000;
const CHECK_MS = 10_000;

export async function runGuard(api: KubernetesApi, admin: GuardAdmin, spec: GuardSpec, log: Log) {
  const stop = new AbortController();
  onStopSignals({ onStop: () => stop.abort() });
  const guard = new Guard(api, admin, spec, log);
  while (!stop.signal.aborted) {
    await guard.check(Date.now()).catch((thrown: Error) => log(thrown.message));
    await sleep(2 * POLL_MS, undefined, { signal: stop.signal }).catch(() => undefined);
  }
}

export class Guard {
  readonly #api: KubernetesApi;
  readonly #admin: GuardAdmin;
  readonly #spec: GuardSpec;
  readonly #log: Log;
  /** This guard's entry. The other entries are evictions in progress. */
  #mark: { readonly pod: string; readonly atMs: number } | undefined;
  #said = "";

  constructor(api: KubernetesApi, admin: GuardAdmin, spec: GuardSpec, log: Log) {
    this.#api = api;
    this.#admin = admin;
    this.#spec = spec;
    this.#log = log;
  }

  async check(ownMs: number): Promise<void> {
    const hazard = await this.#hazard().catch(
      ({ message }: Error): Hazard => ({ absent: undefined, reason: message }),
    );
    const line = hazard ? `evictions are held: ${hazard.reason}` : "evictions are not held";
    if (line !== this.#said) this.#log(line);
    this.#said = line;
    if (hazard === undefined && this.#mark === undefined) return;

    const { name } = this.#spec;
    const path = `/apis/policy/v1/namespaces/{namespace}/poddisruptionbudgets/${name}/status`;
    const budget = await this.#api.get<Budget>(path);
    if (budget?.status === undefined) return;
    // Kubernetes would drop an entry at once if it had the time of a clock that is behind.
    const nowMs = this.#api.answeredAtMs ?? ownMs;
    const { disruptedPods = {}, expectedPods } = budget.status;
    // If the absent broker's pod is not ready either, it uses up the budget only once.
    const { absent = 1 } = hazard ?? {};
    const pod = hazard && `${name}-${absent >= 1 && absent <= expectedPods ? absent - 1 : 0}`;
    const mark = this.#mark;
    const isMarked = mark && Date.parse(disruptedPods[mark.pod] ?? "") === mark.atMs;
    if (isMarked && mark.pod === pod && nowMs - mark.atMs < REFRESH_MS) return;

    // Kubernetes stores whole seconds.
    const atMs = nowMs - (nowMs % 1_000);
    await this.#api.patch(path, {
      metadata: { resourceVersion: budget.metadata.resourceVersion },
      status: {
        disruptedPods: {
          ...(isMarked && { [mark.pod]: null }),
          ...(pod && { [pod]: new Date(atMs).toISOString() }),
        },
      },
    });
    this.#mark = pod === undefined ? undefined : { pod, atMs };
  }

  async #hazard(): Promise<Hazard | undefined> {
    const { strict } = this.#spec;
    const options = { timeoutMs: CHECK_MS };
    const topics = (await this.#admin.listTopics(options)).filter(
      ({ partitions }) =>
        strict || partitions.some((each) => each.isr.length < each.replicas.length),
    );
    while (topics.length > 0) {
      const batch = topics.splice(0, LIMITS.topicsPerRequestCount);
      const resources = batch.map(({ name }) => ({ type: "topic", name }) as const);
      const configs = await this.#admin.describeConfigs(resources, options);
      const partitions = batch.flatMap(({ name, partitions }, index) => {
        const entry = configs[index]?.entries.find(({ key }) => key === "min.insync.replicas");
        const minIsr = Number(entry?.value ?? 1);
        return partitions.map((each) => ({ ...each, name: `${name}-${each.partition}`, minIsr }));
      });
      const hazard = hazardOf(partitions, strict);
      if (hazard) return hazard;
    }
    return undefined;
  }
}
