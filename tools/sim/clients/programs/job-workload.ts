/** Starts, throttles and cancels rebalances and decommissions at random, through any broker. */

import type { Layout } from "../../../../src/client/admin/core/layout.ts";
import { planDecommission, planRebalance } from "../../../../src/client/admin/core/planner.ts";
import type { Prng } from "../../../../src/core/base/prng.ts";
import type {
  AdminRequestName,
  ControllerRequests,
} from "../../../../src/core/metadata/commands.ts";
import { isMoving } from "../../../../src/core/metadata/decide/partitions/reassignment-step.ts";
import type { MetadataImage } from "../../../../src/core/metadata/image.ts";
import { placeOf } from "../../../../src/core/metadata/machines.ts";
import { partitionHosts } from "../../../../src/core/metadata/node-roles.ts";
import { isActive } from "../../../../src/core/metadata/reassignment-job.ts";
import { NONE } from "../../../../src/core/model/ids.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { reassignmentJobs } from "../../invariants/controller/j-reassignment-jobs.ts";

const THROTTLES = [null, 2_000, 100_000];
const TIMEOUT_MS = 5_000;

/** The planner's input, with the same size for every partition. */
export function layoutOf(image: MetadataImage): Layout {
  return {
    brokers: partitionHosts(image).map((broker) => {
      return { ...placeOf(broker), live: !broker.fenced, roomBytes: Number.POSITIVE_INFINITY };
    }),
    partitions: [...image.topics.values()].flatMap(({ name, partitions }) =>
      partitions.map((state, partition) => ({
        topic: name,
        partition,
        replicas: state.replicas,
        sizeBytes: 1_000,
        hasLeader: state.leader !== NONE,
        moving: isMoving(state),
      })),
    ),
  };
}

export class JobWorkload {
  readonly #cluster: Cluster;
  readonly #prng: Prng;
  #jobsCount = 0;
  #isStopped = false;

  constructor(cluster: Cluster, prng: Prng) {
    this.#cluster = cluster;
    this.#prng = prng;
    cluster.watch([reassignmentJobs(cluster)]);
  }

  get ended(): boolean {
    return !isActive(this.#cluster.newestImage().reassignmentJob);
  }

  start(): void {
    this.#cluster.world.schedule(this.#prng.between(100, 900), "an operator acts", () => {
      if (this.#isStopped) this.#finish();
      else if (this.ended) this.#begin();
      else this.#interfere();
      this.start();
    });
  }

  /** Starts no more jobs. The last one must complete its moves without being cancelled. */
  stop(): void {
    this.#isStopped = true;
  }

  #begin(): void {
    const prng = this.#prng;
    const layout = layoutOf(this.#cluster.newestImage());
    const { kind, brokerId, moves, refusals } = prng.chance(1, 2)
      ? planRebalance(layout)
      : planDecommission(layout, prng.pick(this.#cluster.brokers).id, false);
    if (refusals.length > 0) return;
    this.#cluster.world.note(`a ${kind} with ${moves.length} moves is requested`);
    this.#send("start-reassignment", {
      id: `job-${++this.#jobsCount}`,
      kind,
      brokerId,
      moves,
      throttleBytesPerSecond: prng.pick(THROTTLES),
      maxMovesPerBroker: prng.between(1, 3),
    });
  }

  #interfere(): void {
    const prng = this.#prng;
    if (prng.chance(1, 8)) this.#send("cancel-reassignment", {});
    else if (prng.chance(1, 4)) {
      this.#send("throttle-reassignment", { throttleBytesPerSecond: prng.pick(THROTTLES) });
    } else this.#send("describe-reassignment", {});
  }

  #finish(): void {
    const job = this.#cluster.newestImage().reassignmentJob;
    if (job === undefined || this.ended) return;
    // The run keeps all of its brokers, so a drained one is never stopped.
    if (job.state === "drained") this.#send("cancel-reassignment", {});
    else if (job.throttleBytesPerSecond !== null) {
      this.#send("throttle-reassignment", { throttleBytesPerSecond: null });
    }
  }

  /** The answer is ignored, because the invariants check the outcome in the metadata log. */
  #send<Name extends AdminRequestName>(
    name: Name,
    request: ControllerRequests[Name]["request"],
  ): void {
    const apis = this.#cluster.brokers.flatMap(({ running }) => running?.api ?? []);
    if (apis.length === 0) return;
    this.#prng
      .pick(apis)
      .controller(name, request, TIMEOUT_MS)
      .catch(() => undefined);
  }
}
