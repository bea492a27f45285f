/** Injects the faults of a plan. It disturbs one broker at a time, which the cluster promises to survive. */
import type { SimBroker } from "../cluster/sim-cluster.ts";
import { seconds } from "../report/timeline.ts";
import type { Machine } from "../run/machine.ts";
import type { Stage, TakenStep } from "../run/stage.ts";
import type { Fault } from "./plan.ts";

export class Nemesis {
  /** The faults whose time has come. */
  readonly reached: Fault[] = [];
  /** The timeline's lines for the faults that happened. */
  readonly happened: string[] = [];
  readonly #stage: Stage;
  readonly #machines: ReadonlyMap<string, Machine>;
  /** The faults that wait for steps, and for how many more. */
  readonly #armed = new Map<Fault, number>();
  #isStopped = false;

  constructor(stage: Stage, machines: ReadonlyMap<string, Machine>) {
    this.#stage = stage;
    this.#machines = machines;
    stage.onStep.add((step) => this.#count(step));
  }

  start(plan: readonly Fault[]): void {
    for (const fault of plan) {
      this.#later(fault.atMs, () => {
        this.reached.push(fault);
        if (fault.steps.length === 0) this.#inject(fault, undefined);
        else this.#armed.set(fault, fault.count);
      });
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#armed.clear();
  }

  #later(delayMs: number, action: () => void): void {
    this.#stage.afterRunning(delayMs, () => {
      if (!this.#isStopped) action();
    });
  }

  #count(step: TakenStep): void {
    const machine = this.#machines.get(step.machine);
    for (const [fault, left] of this.#armed) {
      if (!fault.steps.includes(step.type) || !mayHit(fault, machine)) continue;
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
