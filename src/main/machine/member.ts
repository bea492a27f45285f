/** One broker of a machine, as its supervisor sees it. */
import { hostname } from "node:os";
import { formatAddress } from "../../core/base/text.ts";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import type { OttlaError } from "../../core/model/errors.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import type { Logger } from "../../ports/logger.ts";
import { BrokerProcess } from "../broker-process.ts";
import { RestartingBroker } from "../restarting-broker.ts";
import { formatListeners } from "./core/layout.ts";
import type { ClusterView } from "./core/membership.ts";
import type { Health, Scrape } from "./core/reports.ts";
import { type Answerers, Questions } from "./questions.ts";

const RESTART_MS = 1_000;
const STABLE_MS = 10_000;
/** Less than the timeouts of `ottla health` and of the shipped scrape configuration. */
const ANSWER_TIMEOUT_MS = 2_000;
const SCRAPE_TIMEOUT_MS = 30_000;
/** On top of `controlled.shutdown.max.ms`. The broker's own deadline comes first. */
const STOP_SLACK_MS = 12_000;

export interface MemberOptions {
  readonly config: BrokerConfig;
  readonly nodeArguments: readonly string[];
  readonly logger: Logger;
  readonly answerers: Answerers;
  onReady(): void;
  /** If set, a broker that refuses to start before it was ever ready is not restarted. */
  readonly onRefusal: ((refusal: OttlaError) => void) | undefined;
}

export class Member {
  readonly id: BrokerId;
  readonly config: BrokerConfig;
  readonly child: RestartingBroker;
  #questions: Questions | undefined;

  constructor(options: MemberOptions) {
    const { answerers, config, nodeArguments } = options;
    this.id = config.nodeId;
    this.config = config;
    const logger = options.logger.child({ nodeId: this.id });
    let { onRefusal } = options;
    this.child = new RestartingBroker({
      restartMs: RESTART_MS,
      stableMs: STABLE_MS,
      spawn: () => {
        const process = BrokerProcess.startSupervised(this.id, nodeArguments);
        this.#questions = new Questions(process.channel, answerers);
        const listeners = formatListeners(config.listeners);
        logger.info("a broker process has started", { pid: process.pid, listeners });
        return process;
      },
      mayRestart: ({ refusal }) => refusal === undefined || onRefusal === undefined,
      onReady: () => {
        onRefusal = undefined;
        options.onReady();
      },
      onExit: ({ pid, refusal }, exit, restartInMs) => {
        if (this.child.isHeld && exit.code === 0) return;
        const fields = { pid, ...exit, reason: refusal?.message, restartInMs };
        logger.warn("a broker process has exited", fields);
        if (refusal !== undefined) onRefusal?.(refusal);
      },
      onSpawnFailure: (error, retryInMs) =>
        logger.error("a broker process cannot be started", { error, retryInMs }),
    });
  }

  async health(subject: "health" | "caughtUp"): Promise<Health> {
    if (this.#questions === undefined) {
      return { live: true, ready: false, reason: "it starts once the first broker is ready" };
    }
    const health = await this.#questions.ask(subject, ANSWER_TIMEOUT_MS);
    const reason = `its process ${this.child.process?.running ? "does not respond" : "has exited"}`;
    return health ?? { live: false, ready: false, reason };
  }

  /** A large scrape may take long, but a frozen broker must not delay the others' metrics. */
  async scrape(): Promise<Scrape> {
    const { advertisedListeners: listeners } = this.config;
    const http = listeners.find(({ protocol }) => protocol === "HTTP");
    const internal = listeners.find(({ protocol }) => protocol === "INTERNAL");
    const instance = formatAddress({ host: internal?.host || hostname(), port: http?.port ?? 0 });
    const { live } = await this.health("health");
    const text = live ? await this.#questions?.ask("metrics", SCRAPE_TIMEOUT_MS) : undefined;
    return { instance, text };
  }

  async clusterView(): Promise<ClusterView | undefined> {
    return await this.#questions?.ask("cluster", ANSWER_TIMEOUT_MS);
  }

  stop(): Promise<void> {
    return this.child.stop(this.config.controlledShutdownMaxMs + STOP_SLACK_MS);
  }
}
