/** Injects the faults of a plan. It disturbs one broker at a time, which the cluster promises to survive. */
import type { SimBroker } from "../cluster/sim-cluster.ts";
import { seconds } from "../report/timeline.ts";
import type { Machine } from "../run/machine.ts";
import type { Stage, TakenStep } from "../run/stage.ts";
import type { Incarnation } from "../world/sim-node.ts";
import type { Fault } from "./plan.ts";

export class Nemesis {
  /** The faults whose time has come. */
  readonly reached: Fault[] = [];
  /** The timeline's lines for the faults that happened. */
  readonly happened: string[] = [];
  /** When a session timeout last began, in `runningMs`. */
  lastStallMs = Number.NEGATIVE_INFINITY;
  /** See `Outcome`. */
  workloadMs = 0;
  #startMs = 0;
  readonly #stage: Stage;
  readonly #machines: ReadonlyMap<string, Machine>;
  /** The faults that wait for steps, and for how many more. */
  readonly #armed = new Map<Fault, number>();
  /** The processes that have received records. Only their steps work off a backlog. */
  readonly #consumers = new Set<Incarnation | undefined>();
  /** Also true while shrinking has left no fault, so that `heal` waits as in the failed run. */
  readonly #isEnabled: boolean;
  #forBacklog: readonly Fault[] = [];
  #phase: "test" | "backlog" | "stopped" = "test";
  /** Of the backlog. */
  #finishedShare: () => number = () => 0;
  #messagesCount = 0;
  #atStop: { readonly finishedCount: number; readonly messagesCount: number } | undefined;

  constructor(stage: Stage, machines: ReadonlyMap<string, Machine>, isEnabled: boolean) {
    this.#stage = stage;
    this.#machines = machines;
    this.#isEnabled = isEnabled;
    stage.onStep.add((step) => this.#count(step));
  }

  start(plan: readonly Fault[]): void {
    this.#startMs = this.#stage.runningMs;
    this.#forBacklog = plan.filter(({ inBacklog }) => inBacklog !== undefined);
    for (const fault of plan.filter(({ inBacklog }) => inBacklog === undefined)) {
      this.#later(fault.atMs, () => {
        this.reached.push(fault);
        if (fault.steps.length === 0) this.#inject(fault, undefined);
        else this.#armed.set(fault, fault.count);
      });
    }
  }

  /** Returns false if faults are off. */
  endTimedFaults(): boolean {
    if (!this.#isEnabled || this.#phase !== "test") return false;
    this.#phase = "backlog";
    this.#armed.clear();
    return true;
  }

  /** Arms the faults that are spread over the records. */
  aimAtBacklog(recordsCount: number): void {
    if (this.#phase !== "backlog") return;
    const { workload } = this.#stage;
    const { finishedCount } = workload;
    this.#finishedShare = () => (workload.finishedCount - finishedCount) / recordsCount;
    for (const fault of this.#forBacklog) {
      if (!this.reached.includes(fault)) this.reached.push(fault);
      this.#armed.set(
        fault,
        fault.count + Math.floor(recordsCount * (fault.inBacklog?.stepsPerRecord ?? 0)),
      );
    }
  }

  stop(): void {
    this.#phase = "stopped";
    this.#armed.clear();
    this.#atStop ??= {
      finishedCount: this.#stage.workload.finishedCount,
      messagesCount: this.#messagesCount,
    };
  }

  /** See `SeedResult`. */
  workUnderFaults(): number {
    if (this.happened.length === 0) return 0;
    const { workload } = this.#stage;
    const recordsCount = workload.finishedCount + workload.backlog();
    if (recordsCount > 0) return (this.#atStop ?? workload).finishedCount / recordsCount;
    return this.#atStop && this.#messagesCount > 0
      ? this.#atStop.messagesCount / this.#messagesCount
      : 1;
  }

  /** Each phase ends with a repair of all faults, so its pending actions are dropped. */
  #later(delayMs: number, action: () => void): void {
    const phase = this.#phase;
    this.#stage.afterRunning(delayMs, () => {
      if (this.#phase === phase) action();
    });
  }

  #count(step: TakenStep): void {
    const machine = this.#machines.get(step.machine);
    if (this.#phase === "test" && step.type !== "wait")
      this.workloadMs = this.#stage.runningMs - this.#startMs;
    if (step.type === "write" || (machine && step.bringsRecords)) this.#messagesCount++;
    if (machine && step.bringsRecords) this.#consumers.add(machine.node.incarnation);
    const isWork = this.#consumers.has(machine?.node.incarnation) && this.#finishedShare() < 1;
    if (this.#phase === "backlog" && !isWork) return;
    for (const [fault, left] of this.#armed) {
      if (!fault.steps.includes(step.type) || !mayHit(fault, machine)) continue;
      if (this.#finishedShare() < (fault.inBacklog?.share ?? 0)) continue;
      this.#armed.set(fault, left - 1);
      if (left > 1) continue;
      this.#armed.delete(fault);
      // The process finishes its turn first, because JavaScript cannot be stopped in the middle.
      this.#later(0, () => this.#inject(fault, step));
    }
  }

  #inject(fault: Fault, step: TakenStep | undefined): void {
    const { cluster, timeline } = this.#stage;
    const machines = this.#machines;
    const report = (who: string, text: string): void => {
      this.happened.push(timeline.addFault(who, text));
    };
    if (fault.kind === "lose response") {
      step?.loseResponse?.(report);
    } else if (fault.kind.endsWith("process")) {
      const targets = [...machines.values()].filter((each) => mayHit(fault, each));
      const machine = step ? machines.get(step.machine) : targets[fault.target % targets.length];
      if (machine === undefined || !this.#stage.isUndisturbed(machine.node)) return;
      report(
        machine.name,
        this.#hitProcess(fault, machine) + (step ? `, just after it ${step.text}` : ""),
      );
    } else if (cluster.brokers.every((each) => this.#isHealthy(each))) {
      const broker =
        cluster.brokers.find(({ node }) => node.name === step?.broker) ??
        cluster.broker(1 + (fault.target % cluster.brokers.length));
      const cause = step?.broker ? `, just after ${step.machine} ${step.text}` : "";
      report(broker.node.name, this.#hitBroker(fault, broker) + cause);
    }
  }

  #isHealthy(broker: SimBroker): boolean {
    const stage = this.#stage;
    return broker.wanted && stage.cluster.isReady(broker) && stage.isUndisturbed(broker.node);
  }

  #hitProcess({ durationMs, kind }: Fault, machine: Machine): string {
    this.lastStallMs = this.#stage.runningMs + durationMs;
    if (kind === "crash process") {
      machine.crash({ downMs: durationMs });
      return "crashes";
    }
    if (kind === "freeze process") {
      machine.freeze(durationMs);
      return `freezes for ${seconds(durationMs)}`;
    }
    this.#later(durationMs, this.#stage.isolate(machine.node));
    return `is cut off for ${seconds(durationMs)}`;
  }

  #hitBroker({ durationMs, kind }: Fault, broker: SimBroker): string {
    const stage = this.#stage;
    // A new coordinator gives a crashed member a whole new session.
    if (this.lastStallMs >= 0)
      this.lastStallMs = Math.max(this.lastStallMs, stage.runningMs + durationMs);
    const lasting = `for ${seconds(durationMs)}`;
    if (kind === "isolate broker") {
      this.#later(durationMs, stage.isolate(broker.node));
      return `is cut off ${lasting}`;
    }
    if (kind === "split brokers") {
      this.#later(durationMs, stage.isolate(broker.node, "brokers"));
      return `is cut off from the other brokers ${lasting}`;
    }
    if (kind === "freeze broker") {
      stage.cluster.pause(broker);
      this.#later(durationMs, () => stage.thaw(broker.node));
      return `freezes ${lasting}`;
    }
    this.#later(durationMs, () => stage.startBroker(broker));
    if (kind === "restart broker") {
      stage.stopBroker(broker);
      return `shuts down ${lasting}`;
    }
    stage.cluster.kill(broker, kind === "power loss" ? kind : "crash");
    return `${kind === "power loss" ? "loses power" : "is killed and stays down"} ${lasting}`;
  }
}

/** `machine` is undefined for the test function, whose clients see only faults of brokers and responses. */
function mayHit({ kind }: Fault, machine: Machine | undefined): boolean {
  if (!kind.endsWith("process")) return true;
  return machine !== undefined && (machine.crashes || kind === "isolate process");
}
