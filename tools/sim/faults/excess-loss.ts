/**
 * The checks that still apply after more disks were lost than the guarantees cover. No broker
 * serves wrong bytes, corrupts its metadata or enters a crash loop, and the loss is reported.
 * Invariants of durability and availability are suspended.
 */
import type { Cluster } from "../cluster/cluster.ts";
import type { Stage } from "./stage.ts";

/**
 * Presence of what was acknowledged or committed (P1, P2, P4, P5, P8 to P10, P12, P14, P16), of what
 * producers rely on (I: a log that begins anew knows no sequences), of what disks vouched for (S2,
 * S3, S6), liveness (L), and what clients conclude from all that.
 */
const EXCUSED =
  /^(?:P1|P2|P4|P5|P8|P9|P10|P12|P14|P16|I\d|S2|S3|S6|L\d+)\b|^(?:history|liveness)|consumer|fetch|produce/;
const LOSS = /^P1 /;
/** A broker that says which data it cannot find, or whose metadata nobody holds any more. */
const LOSS_REPORTS = /no leader|unclean election|quarantined|given up|lacks committed|lost/i;

const SETTLE_MS = 20_000;
const QUIET_MS = 10_000;

export class ExcessLoss {
  readonly #cluster: Cluster;
  readonly #stage: Stage;
  #lost: string | undefined;
  #told = false;

  constructor(stage: Stage) {
    this.#stage = stage;
    const { cluster } = stage;
    this.#cluster = cluster;
    cluster.excuse = (invariant, detail) => {
      if (!stage.lossBudget.isExceeded || !EXCUSED.test(invariant)) return false;
      if (LOSS.test(invariant)) this.#lost ??= detail;
      return true;
    };
    for (const { node } of cluster.brokers) {
      const { onLog } = node;
      node.onLog = (line) => {
        const isWarning = line.level === "warn" || line.level === "error";
        if (isWarning && stage.lossBudget.isExceeded && LOSS_REPORTS.test(line.message))
          this.#told = true;
        onLog(line);
      };
    }
  }

  get happened(): boolean {
    return this.#stage.lossBudget.isExceeded;
  }

  /** Everything has healed: brokers are up, stay up, and what is lost was told of. */
  async demand(): Promise<void> {
    const { world, brokers } = this.#cluster;
    await world.runFor(SETTLE_MS);
    const boots = brokers.map(({ node }) => node.incarnation?.boot ?? -1);
    await world.runFor(QUIET_MS);
    for (const [index, broker] of brokers.entries()) {
      const boot = broker.node.incarnation?.boot ?? -1;
      if (boot === boots[index] && this.#stage.isUp(broker)) continue;
      this.#cluster.fail(
        "no crash loop after a loss",
        `broker ${broker.id} was in life ${boots[index]}, ${QUIET_MS} ms later in ${boot}`,
      );
    }
    if (this.#lost === undefined || this.#told) return;
    this.#cluster.fail("a loss is told of", `no broker warned of it: ${this.#lost}`);
  }
}
