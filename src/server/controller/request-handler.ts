/** Answers the requests that brokers send to the controller: decide, await the commit, reply. */

import type { BrokerConfig } from "../../core/config/broker-config.ts";
import type {
  AlterPartition,
  ControllerRequestName,
  ControllerRequests,
  DecidedRequestName,
  ItemError,
} from "../../core/metadata/commands.ts";
import { decideRegisterBroker } from "../../core/metadata/decide/brokers/register-broker.ts";
import { decideAssignDirectories } from "../../core/metadata/decide/brokers/replica-reports.ts";
import type { DecideContext, Decision } from "../../core/metadata/decide/decision.ts";
import type { BrokerLiveness } from "../../core/metadata/health/liveness.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import { isMutation } from "../../core/metadata/mutation-quota.ts";
import { STATEFUL_REQUESTS } from "../../core/metadata/requests.ts";
import type { ControllerDown, ControllerUp } from "../../core/metadata/session-messages.ts";
import type { QuorumFacts } from "../../core/metadata/voters.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { type LogIndex, partitionKey, uuidFrom } from "../../core/model/ids.ts";
import { LIMITS } from "../../core/model/limits.ts";
import type { Ports } from "../../ports/ports.ts";
import { isConfirmedSoon } from "../quorum/clock-confirmation.ts";
import type { MetadataLog } from "../quorum/metadata-log.ts";
import type { ActiveTerm } from "./active-term.ts";
import type { AutoRepair } from "./auto-repair.ts";
import { AWAIT_VOTERS_MS, awaitsVoter } from "./awaited-voters.ts";
import { type BrokerFencing, PARTITIONS_PER_DECISION } from "./broker-fencing.ts";
import { decideRequest, isRequestName, parseRequest } from "./decisions.ts";
import type { LeaveReason } from "./isr-log.ts";
import type { MetadataChanges } from "./metadata-changes.ts";
import { MutationMeter } from "./mutation-meter.ts";
import { describeQuorum } from "./quorum.ts";
import type { RecentDeletions } from "./recent-deletions.ts";

const DELETION_POLL_MS = 5;

export interface RequestHandlerOptions {
  readonly committedImage: () => MetadataImage;
  readonly deletions: RecentDeletions;
  readonly config: BrokerConfig;
  readonly changes: MetadataChanges;
  readonly liveness: BrokerLiveness;
  readonly repair: AutoRepair;
  readonly log: () => MetadataLog;
  readonly quorum: () => QuorumFacts;
  /** Both are undefined unless this node is the active controller. */
  readonly active: () => ActiveTerm | undefined;
  readonly fencing: () => BrokerFencing | undefined;
  readonly forElections: (image: MetadataImage) => MetadataImage;
  readonly fenceDeadBrokers: () => void;
}

export class RequestHandler {
  readonly #ports: Ports;
  readonly #config: BrokerConfig;
  readonly #options: RequestHandlerOptions;
  readonly #mutations: MutationMeter;
  #requestsInFlight = 0;

  constructor(ports: Ports, options: RequestHandlerOptions) {
    this.#ports = ports;
    this.#config = options.config;
    this.#options = options;
    this.#mutations = new MutationMeter(ports, options.config);
  }

  get pendingCount(): number {
    return this.#requestsInFlight;
  }

  async answer(
    id: number,
    { name, body }: Extract<ControllerUp, { readonly type: "request" }>,
    send: (reply: ControllerDown) => void,
  ): Promise<void> {
    this.#requestsInFlight++;
    let reply: ControllerDown;
    try {
      let result: unknown;
      try {
        result = await this.#handle(name, body);
      } catch (thrown) {
        const needsClock = toOttlaError(thrown).code === "CLOCK_OUT_OF_STEP";
        if (!needsClock || !(await isConfirmedSoon(this.#ports))) throw thrown;
        result = await this.#handle(name, body);
      }
      reply = { type: "reply", id, body: result, error: null };
    } catch (thrown) {
      reply = { type: "reply", id, body: null, error: this.#errorOf(name, thrown) };
    } finally {
      this.#requestsInFlight--;
    }
    send(reply);
  }

  #errorOf(name: string, thrown: unknown): ItemError {
    const { code, message, field } = toOttlaError(thrown);
    if (!(thrown instanceof OttlaError)) {
      this.#ports.logger.error("a request failed", { request: name, reason: message });
    }
    return field === undefined ? { code, message } : { code, message, field };
  }

  async #handle(name: ControllerRequestName, body: unknown): Promise<unknown> {
    if (!isRequestName(name)) {
      throw new OttlaError("INVALID_REQUEST", `unknown controller request ${String(name)}`, {
        field: "name",
      });
    }
    const active = this.#options.active();
    if (active?.accepting !== true) {
      throw new OttlaError("NOT_CONTROLLER", `node ${this.#config.nodeId} is not active`);
    }
    if (this.#requestsInFlight > LIMITS.controllerPendingCount) {
      throw new OttlaError(
        "LIMIT_EXCEEDED",
        `${LIMITS.controllerPendingCount} requests are already pending in the controller`,
      );
    }
    switch (name) {
      case "describe-quorum": {
        STATEFUL_REQUESTS[name](body, "");
        const { wait } = this.#options.repair;
        return {
          ...describeQuorum(this.#options.log(), this.#config.sessionTimeoutMs),
          ...(active.image.voters && { areVotersStored: true }),
          ...(wait && { repairWait: wait.message }),
        };
      }
      case "report-storage":
        this.#options.repair.onReport(STATEFUL_REQUESTS[name](body, ""));
        return {};
      case "register-broker":
        return this.#register(active, STATEFUL_REQUESTS[name](body, ""));
      case "assign-directories": {
        const request = STATEFUL_REQUESTS[name](body, "");
        const { index } = await this.#decided(
          active,
          () => "its replica lost records",
          (image) => decideAssignDirectories(image, request, this.#context(0)),
        );
        return { index };
      }
      default:
        if (!isMutation(name)) return this.#decide(active, name, body);
        return this.#mutations.run(active.image.clientQuotas, body, (charge) =>
          this.#decide(active, name, body, charge),
        );
    }
  }

  async #register(
    active: ActiveTerm,
    request: ControllerRequests["register-broker"]["request"],
  ): Promise<ControllerRequests["register-broker"]["reply"]> {
    const { brokerId } = request;
    this.#options.fenceDeadBrokers();
    if (this.#options.fencing()?.isAboutToFence(brokerId) === true) {
      const message = "the controller is still finding out which brokers have restarted";
      throw new OttlaError("BROKER_NOT_AVAILABLE", message);
    }
    const why = () => "it has restarted";
    const { reply, index } = await this.#decided(active, why, (image) => {
      const known = image.brokers.get(brokerId)?.incarnationId;
      const nowMs = this.#ports.clock.monotonicMs();
      const alive =
        known !== undefined && this.#options.liveness.verdict(brokerId, known, nowMs) === "alive";
      return decideRegisterBroker(image, request, {
        ...this.#context(0),
        liveIncarnation: alive ? known : undefined,
      });
    });
    if (active === this.#options.active()) this.#options.fencing()?.onRegistered(brokerId, index);
    return { ...reply, index };
  }

  async #decide<Name extends DecidedRequestName>(
    active: ActiveTerm,
    name: Name,
    body: unknown,
    charge?: DecideContext["charge"],
  ): Promise<ControllerRequests[Name]["reply"]> {
    const request = parseRequest(name, body);
    const names =
      name === "create-topics" || name === "start-restore" || name === "follow-topics"
        ? (request as { readonly topics: readonly { name: string }[] }).topics.map(
            (one) => one.name,
          )
        : [];
    while (active === this.#options.active() && this.#options.deletions.blocks(names, active.image))
      await this.#ports.timers.sleep(DELETION_POLL_MS);
    const context = {
      ...this.#context(Math.min(names.length, LIMITS.topicsPerRequestCount)),
      charge,
    };
    const { reply } = await this.#decided<ControllerRequests[Name]["reply"]>(
      active,
      leaveReasonOf(name, request),
      (image, previous) => decideRequest(name, image, request, context, previous),
    );
    return reply;
  }

  /** A reply depends on the speculative image, so it waits for the commit. So does a refusal. */
  async #decided<Reply>(
    active: ActiveTerm,
    why: LeaveReason,
    decide: (image: MetadataImage, previous?: Reply) => Decision<Reply>,
    previous?: Reply,
  ): Promise<{ readonly reply: Reply; readonly index: LogIndex }> {
    let decision: Decision<Reply>;
    try {
      decision = decide(active.image, previous);
    } catch (refusal) {
      await active.committed();
      throw refusal;
    }
    const { records, reply, isPart } = decision;
    if (records.length > 0) {
      const index = await this.#options.changes.commit(active, records, why);
      return isPart === true
        ? await this.#decideNextPart(active, why, decide, reply)
        : { reply, index };
    }
    await active.committed();
    return { reply, index: this.#options.committedImage().index };
  }

  /**
   * Decides the next part of a request after one part was committed. NOT_CONTROLLER becomes
   * REQUEST_TIMED_OUT, because it would make the broker resend the whole request, including that
   * part.
   */
  async #decideNextPart<Reply>(
    active: ActiveTerm,
    why: LeaveReason,
    decide: (image: MetadataImage, previous?: Reply) => Decision<Reply>,
    previous: Reply,
  ): Promise<{ readonly reply: Reply; readonly index: LogIndex }> {
    try {
      return await this.#decided(active, why, decide, previous);
    } catch (thrown) {
      const { code, message } = toOttlaError(thrown);
      if (code !== "NOT_CONTROLLER") throw thrown;
      throw new OttlaError("REQUEST_TIMED_OUT", `the request was partly applied: ${message}`);
    }
  }

  #awaitsVoter(): boolean {
    const active = this.#options.active();
    if (!active || this.#ports.clock.monotonicMs() - active.sinceMs > AWAIT_VOTERS_MS) return false;
    if (active.image.voters !== undefined) return false;
    return awaitsVoter(active.image, this.#config, this.#options.log().status().voters);
  }

  #context(topicsCount: number): DecideContext {
    const { random } = this.#ports;
    return {
      properties: this.#config.properties,
      votersCount:
        this.#options.committedImage().voters?.ids.length ??
        (this.#config.bootstrapServers?.length || this.#config.voters.length),
      quorum: this.#options.quorum,
      awaitsVoter: topicsCount > 0 && this.#awaitsVoter(),
      isGone: (image, id) => this.#options.repair.isGone(image, id),
      forElections: this.#options.forElections,
      logEnds: () => this.#options.fencing()?.reportedLogEnds(),
      seed: random.below(2 ** 32),
      topicIds: Array.from({ length: topicsCount }, () => uuidFrom(random.bytes(16))),
      limit: PARTITIONS_PER_DECISION,
      wallMs: Math.floor(this.#ports.clock.wallMs()),
      isClockUnconfirmed: this.#ports.clock.isUnconfirmed,
    };
  }
}

function leaveReasonOf(name: DecidedRequestName, request: unknown): LeaveReason {
  if (name === "replicas-failed") return () => "its storage has failed, is full or is being moved";
  if (name !== "alter-partition") return () => `the controller got the request ${name}`;
  const { partitions } = request as AlterPartition;
  const byKey = new Map(partitions.map((one) => [partitionKey(one.topicId, one.partition), one]));
  return (id, key) =>
    byKey.get(key)?.leaving?.find(({ brokerId }) => brokerId === id)?.reason ??
    "its leader requested it";
}
