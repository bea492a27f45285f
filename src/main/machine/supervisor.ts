/**
 * Runs the brokers of `ottla broker --processes`. It follows the cluster through the first broker:
 * it starts a new broker if its id is free, stops a decommissioned one, and stores which are members.
 */
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import type { Logger } from "../../ports/logger.ts";
import { type ClusterView, checkIdIsFree, isMember } from "./core/membership.ts";
import { combineHealth, combineMetrics, type Health } from "./core/reports.ts";
import { Member } from "./member.ts";
import { storeBrokers } from "./stored-brokers.ts";

const FOLLOW_INTERVAL_MS = 1_000;

export interface SupervisorOptions {
  readonly first: BrokerConfig;
  readonly further: readonly BrokerConfig[];
  readonly stored: readonly BrokerId[];
  readonly nodeArguments: readonly string[];
  readonly logger: Logger;
  /** The machine cannot run as configured. The caller stops the supervisor. */
  onRefusal(thrown: unknown): void;
}

export class Supervisor {
  readonly #options: SupervisorOptions;
  readonly #first: Member;
  readonly #further: readonly Member[];
  /** The new brokers that wait for the check of their ids. */
  #unchecked: readonly Member[];
  /** The ids that this run has stored last. */
  #written = "";
  #following: Promise<void> = Promise.resolve();
  #timer: NodeJS.Timeout | undefined;
  #isStopping = false;

  constructor(options: SupervisorOptions) {
    this.#options = options;
    this.#first = this.#memberOf(options.first);
    this.#further = options.further.map((config) => this.#memberOf(config));
    this.#unchecked = this.#further.filter(({ id }) => !options.stored.includes(id));
  }

  start(): void {
    for (const member of this.#members) {
      if (!this.#unchecked.includes(member)) member.child.resume();
    }
  }

  /** The first broker stops last, because the others may need its vote to hand over leaderships. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    for (const { child } of this.#members) child.hold();
    await Promise.all(this.#further.map((member) => member.stop()));
    this.#follow();
    await this.#following;
    await this.#first.stop();
  }

  kill(): void {
    for (const { child } of this.#members) child.process?.kill("SIGKILL");
  }

  get #members(): readonly Member[] {
    return [this.#first, ...this.#further];
  }

  /** Leaves out the brokers that were stopped after a decommission. */
  get #expected(): readonly Member[] {
    return this.#members.filter(({ child }) => this.#isStopping || !child.isHeld);
  }

  #memberOf(config: BrokerConfig): Member {
    const { first, logger, nodeArguments, onRefusal, stored } = this.#options;
    const isFirst = config === first;
    return new Member({
      config,
      nodeArguments,
      logger,
      answerers: {
        assignment: () => ({ config, isFirst }),
        health: () => this.#health("health"),
        caughtUp: () => this.#health("caughtUp"),
        metrics: () => this.#metrics(),
      },
      onReady: () => {
        this.#follow();
        if (!this.#expected.every(({ child }) => child.isReady)) return;
        logger.info("all brokers are ready", { brokerIds: this.#expected.map(({ id }) => id) });
      },
      // One further broker with a damaged directory must not keep the whole machine down.
      onRefusal: isFirst || !stored.includes(config.nodeId) ? onRefusal : undefined,
    });
  }

  async #health(subject: "health" | "caughtUp"): Promise<Health> {
    const asked = this.#expected.map(async (each) => ({
      id: each.id,
      ...(await each.health(subject)),
    }));
    return combineHealth(await Promise.all(asked));
  }

  async #metrics(): Promise<string | undefined> {
    const [first, ...further] = await Promise.all(this.#expected.map((each) => each.scrape()));
    return first?.text === undefined ? undefined : combineMetrics(first.text, further);
  }

  /** Rounds run one after another, so that an older view is never stored last. */
  #follow(): void {
    this.#following = this.#following
      .then(async () => {
        clearTimeout(this.#timer);
        const view = await this.#first.clusterView();
        if (view !== undefined) {
          if (!this.#isStopping) this.#startAndStop(view);
          await this.#store(view);
        }
        if (!this.#isStopping) this.#timer = setTimeout(() => this.#follow(), FOLLOW_INTERVAL_MS);
      })
      .catch(this.#options.onRefusal);
  }

  #startAndStop(view: ClusterView): void {
    for (const { config } of this.#unchecked) checkIdIsFree(view, config);
    for (const { child } of this.#unchecked) child.resume();
    this.#unchecked = [];
    for (const member of this.#further) {
      const { child, id } = member;
      if (child.isHeld) {
        // The decommission may be cancelled before the broker is unregistered.
        if (isMember(view, id)) child.resume();
      } else if (view.drained.includes(id)) {
        const action = "Lower --processes before the next start, or the broker joins again.";
        this.#options.logger.info("stopping a decommissioned broker", { nodeId: id, action });
        void member.stop();
      }
    }
  }

  async #store(view: ClusterView): Promise<void> {
    const own = this.#further.filter((member) => !this.#unchecked.includes(member));
    const ids = [this.#first, ...own.filter(({ id }) => isMember(view, id))].map(({ id }) => id);
    if (ids.join() === this.#written) return;
    try {
      await storeBrokers(this.#first.config.logDirs, {
        processes: this.#members.length,
        brokerIds: ids,
      });
      this.#written = ids.join();
    } catch (error) {
      this.#options.logger.warn("the list of brokers cannot be stored; retrying", { error });
    }
  }
}
