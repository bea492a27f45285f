/**
 * Cluster access for Producer, Consumer and Admin: broker connections, the metadata cache, and
 * unary calls that any broker can answer.
 */
import { systemDiagnostics } from "../../adapters/system/system-diagnostics.ts";
import { formatAddress } from "../../core/base/text.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import { LIMITS } from "../../core/model/limits.ts";
import type { Timer } from "../../ports/clock.ts";
import { type ClientEnvironment, clientEnvironment } from "../environment.ts";
import { abortedError, closedError, isUnreachable } from "../errors.ts";
import { Observer, type ObserverOptions } from "../observability/observer.ts";
import type { ClientStatus, StatusOptions } from "../observability/status.ts";
import {
  type ClientOptions,
  clientIdOption,
  integerOption,
  type SharedOptions,
  sharedOptions,
} from "../options.ts";
import { Pace } from "../pace.ts";
import { parseBootstrapServers } from "./addresses.ts";
import { Contacts } from "./contacts.ts";
import { type BrokerAddress, MetadataCache, type TopicMetadata } from "./core/metadata-cache.ts";
import { type RetryLimits, retryDelayMs } from "./core/retry-delay.ts";
import { TopicUses } from "./core/topic-uses.ts";
import type { LeaderHintMessage, MetadataResponse, UnaryCalls, UnaryName } from "./messages.ts";
import type { AttemptOptions, CallOptions, Connection } from "./transport.ts";

/** Bounds of the backoff between attempts to find a leader or a broker. */
export const RETRY_LIMITS: RetryLimits = { minMs: 20, maxMs: 250 };
/** If a broker has not begun to answer after this long, the request also goes to a second broker. */
const HEDGE_MS = 300;
/**
 * A failed broker ranks behind brokers whose answers were unhelpful up to this long after the
 * failure.
 */
const FAILED_MS = 1_000;
/**
 * How long a broker may be silent in one attempt at a request that any broker can answer. It doubles
 * after a round in which every broker timed out, because the link is then the likely cause.
 */
const ATTEMPT_MS = 2_000;
/** `status()` sends a request in the background at most this often. */
export const PROBE_INTERVAL_MS = 1_000;

/** Throws INVALID_ARGUMENT. */
export function unhealthyAfterMs(options: StatusOptions | undefined): number {
  return integerOption("unhealthyAfterMs", options?.unhealthyAfterMs, 5_000, { min: 1 });
}

export interface FindOptions extends CallOptions {
  /**
   * Whether a second broker may be asked while the first has not answered. Only for calls that are
   * safe to repeat.
   */
  readonly hedge: boolean;
}

export class ClusterClient {
  readonly cache = new MetadataCache();
  readonly environment: ClientEnvironment;
  readonly options: SharedOptions;
  readonly observer: Observer;
  readonly pace: Pace;
  readonly #contacts: Contacts;
  readonly #topicUses = new TopicUses();
  readonly #closing = new AbortController();
  readonly #bootstrap: readonly BrokerAddress[];
  readonly #hasConnectTimeout: boolean;
  readonly #connections = new Map<string, Connection>();
  readonly #addressWaiters: (() => void)[] = [];
  /** When each address last failed. A successful call removes the entry. */
  readonly #failedAtMs = new Map<string, number>();
  /** When each address last gave an unhelpful answer. */
  readonly #unhelpfulAtMs = new Map<string, number>();
  /**
   * Selects the broker to ask first. It stays the same while it answers, so that a call sees the
   * changes of the previous one.
   */
  #turn: number;
  #answeredLast: BrokerAddress | undefined;
  #known = false;
  #probing = false;
  #closed = false;

  constructor(options: ClientOptions & ObserverOptions) {
    const clientId = clientIdOption(options.clientId);
    this.environment = clientEnvironment(options.environment, clientId, options);
    this.options = sharedOptions(options);
    this.pace = new Pace(this.environment);
    this.#hasConnectTimeout = options.connectTimeoutMs !== undefined;
    this.#bootstrap = parseBootstrapServers(options.bootstrapServers);
    this.observer = new Observer(options, this.environment.diagnostics ?? systemDiagnostics);
    this.#contacts = new Contacts(this.environment.clock, this.observer);
    this.#turn = this.environment.random.below(1024);
  }

  get closed(): boolean {
    return this.#closed;
  }

  nowMs(): number {
    return this.environment.clock.monotonicMs();
  }

  /**
   * Returns what is known at once. If brokers have been silent, it also asks them in the background,
   * so that the next call can tell an idle client from an unreachable cluster.
   */
  status(options?: StatusOptions): ClientStatus {
    const limitMs = unhealthyAfterMs(options);
    const contacts = this.#contacts;
    const unansweredMs = contacts.unansweredMs();
    const problems: string[] = [];
    if (this.#closed) problems.push("the client is closed");
    else if (unansweredMs > limitMs)
      problems.push(`no broker has answered for ${Math.round(unansweredMs)} ms`);
    if (!this.#closed && contacts.silenceMs() >= PROBE_INTERVAL_MS) this.#probe();
    const { lastContactAt } = contacts;
    return { healthy: problems.length === 0, problems, lastContactAt, brokers: contacts.brokers() };
  }

  /** The connection to a broker, or undefined if its address is not known. */
  connection(brokerId: BrokerId): Connection | undefined {
    const address = this.cache.broker(brokerId);
    return address === undefined ? undefined : this.#connectionTo(address);
  }

  /** Whether a broker has ever sent metadata. That lists no broker while all of them are fenced. */
  get wasReached(): boolean {
    return this.#known;
  }

  /** Resolves when metadata or a leader hint next brings broker addresses, or the client closes. */
  nextAddresses(): Promise<void> {
    return new Promise((resolve) => this.#addressWaiters.push(resolve));
  }

  /**
   * Tries one broker after another, starting with those that worked last, until one answers or
   * `timeoutMs` has passed. Rejects with the broker's error or with NO_BROKER_REACHABLE.
   */
  async find<Name extends UnaryName>(
    name: Name,
    request: UnaryCalls[Name]["request"],
    options: FindOptions,
  ): Promise<UnaryCalls[Name]["response"]> {
    const startMs = this.nowMs();
    const { connectTimeoutMs } = this.options;
    // Fetch metadata first. That request can be hedged, so a hung broker costs little.
    if (!this.#known && name !== "Metadata") {
      const { signal, timeoutMs } = options;
      await this.refresh([], { timeoutMs, signal, allowAutoTopicCreation: false });
    }
    // Other calls may take long on a healthy broker.
    if (options.hedge) this.#contacts.onAsked();
    // Collected over all rounds, because the deadline may cut the last round short.
    const tried = new Set<string>();
    // It says more than a later timeout, or another broker that is down.
    let refusal: OttlaError | undefined;
    let patienceMs = Math.min(options.timeoutMs, connectTimeoutMs);
    let attemptMs = options.hedge ? ATTEMPT_MS : Number.POSITIVE_INFINITY;
    for (;;) {
      let triedCount = 0;
      let lateCount = 0;
      const spentMs = this.nowMs() - startMs;
      if (this.#known) patienceMs = options.timeoutMs;
      let lastError: OttlaError | undefined;
      for (const address of this.#candidates()) {
        if (this.#closed) throw closedError("client");
        const restMs = patienceMs - (this.nowMs() - startMs);
        if (restMs <= 0 && triedCount > 0) break;
        triedCount++;
        tried.add(formatAddress(address));
        try {
          const limitMs = Math.max(options.timeoutMs - (this.nowMs() - startMs), 1);
          const attempt = {
            ...options,
            timeoutMs: Math.min(Math.max(restMs, 1), attemptMs),
            limitMs,
          };
          const response = await this.#attempt(address, name, request, attempt);
          // Otherwise a client that only describes topics would depend on its bootstrap servers.
          if (name === "Metadata") this.#rememberBrokers(response as MetadataResponse);
          return response;
        } catch (thrown) {
          lastError = toOttlaError(thrown);
          if (lastError.code === "REQUEST_TIMED_OUT") lateCount++;
          if (lastError.code === "BROKER_NOT_AVAILABLE") refusal = lastError;
          // A change that timed out may have been applied, and a retry would apply it twice.
          const isUnknown = lastError.code === "REQUEST_TIMED_OUT" && !options.hedge;
          if (isUnknown || !isUnreachable(lastError)) throw lastError;
          if (!this.#hasConnectTimeout && this.#isBusy(address, lastError))
            patienceMs = options.timeoutMs;
        }
      }
      if (lateCount === triedCount) attemptMs *= 2;
      const waitMs = retryDelayMs(spentMs, RETRY_LIMITS);
      if (patienceMs - (this.nowMs() - startMs) <= waitMs) {
        const error = this.#unreachable(name, [...tried], patienceMs, refusal ?? lastError);
        this.observer.emit("error", { operation: "connect", error });
        throw error;
      }
      await this.environment.timers.sleep(waitMs, options.signal);
    }
  }

  /** Requests metadata for the brokers and the named topics, and caches it. */
  async refresh(
    topics: readonly string[],
    options: CallOptions & { readonly allowAutoTopicCreation: boolean },
  ): Promise<MetadataResponse> {
    const { allowAutoTopicCreation } = options;
    const most = LIMITS.topicsPerRequestCount;
    const first = topics.slice(0, most);
    const request = { topics: first, noTopics: first.length === 0, allowAutoTopicCreation };
    const response = await this.find("Metadata", request, { ...options, hedge: true });
    this.remember(response);
    if (topics.length <= most) return response;
    const rest = await this.refresh(topics.slice(most), options);
    return { ...rest, topics: [...response.topics, ...rest.topics] };
  }

  /**
   * Keeps the metadata and metric series of a topic for as long as `uses` is true for it. Other
   * topics are dropped as new metadata arrives.
   */
  keepTopics(uses: (topic: string) => boolean): void {
    this.#topicUses.addUser(uses);
  }

  remember(response: MetadataResponse): void {
    const nowMs = this.nowMs();
    this.#rememberBrokers(response);
    for (const { error, id, name, partitions } of response.topics) {
      if (error !== null) continue;
      const fresh: TopicMetadata = {
        name,
        id,
        partitions: partitions
          .map(({ partition, leader, leaderEpoch }) => ({ partition, leader, leaderEpoch }))
          .sort((left, right) => left.partition - right.partition),
      };
      this.cache.updateTopic(fresh);
      this.#topicUses.see(name, nowMs);
    }
    for (const name of this.#topicUses.takeUnused(nowMs)) {
      this.cache.removeTopic(name);
      this.observer.metrics?.forgetTopic(name);
    }
    this.#closeUnusedConnections();
    this.#wakeAddressWaiters();
  }

  /** Applies the leader hint from an error. Returns false if it changes nothing. */
  takeHint(topic: string, partition: number, hint: LeaderHintMessage | null): boolean {
    if (hint === null) return false;
    const { brokerId: leader, host, leaderEpoch, port } = hint;
    const isNew = this.cache.applyHint({ topic, partition, leader, leaderEpoch }, { host, port });
    if (isNew) this.#wakeAddressWaiters();
    return isNew;
  }

  /**
   * Sends the next request to another broker, because the last answer did not help. A broker that
   * is partitioned from the cluster still answers clients and names itself as the leader. A client
   * that asked only that broker would wait until the network heals.
   */
  rotateBroker(): void {
    if (this.#answeredLast === undefined) return;
    this.#unhelpfulAtMs.set(formatAddress(this.#answeredLast), this.nowMs());
    this.#answeredLast = undefined;
  }

  close(): void {
    this.#closed = true;
    this.#closing.abort();
    this.observer.close();
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
    this.#wakeAddressWaiters();
  }

  /** The short default timeout is for wrong addresses, not for a broker with a backlog of connections. */
  #isBusy(address: BrokerAddress, { code }: OttlaError): boolean {
    const connection = this.#connections.get(formatAddress(address));
    return code === "REQUEST_TIMED_OUT" && connection?.mayBeQueued?.() === true;
  }

  #wakeAddressWaiters(): void {
    for (const wake of this.#addressWaiters.splice(0)) wake();
  }

  #probe(): void {
    if (this.#probing) return;
    this.#probing = true;
    const done = (): void => {
      this.#probing = false;
    };
    const { requestTimeoutMs: timeoutMs } = this.options;
    const options = { timeoutMs, signal: this.#closing.signal, allowAutoTopicCreation: false };
    this.refresh([], options).then(done, done);
  }

  async #attempt<Name extends UnaryName>(
    address: BrokerAddress,
    name: Name,
    request: UnaryCalls[Name]["request"],
    options: FindOptions & AttemptOptions,
  ): Promise<UnaryCalls[Name]["response"]> {
    const { limitMs, signal, timeoutMs } = options;
    if (!options.hedge) return await this.#call(address, name, request, { signal, timeoutMs });
    const attempt = { signal, timeoutMs, limitMs };
    let hedge: Timer | undefined;
    // A second copy of a large answer would only take half of the link.
    const onReceiving = (): void => hedge?.cancel();
    const first = this.#call(address, name, request, { ...attempt, onReceiving });
    const other = this.#candidates().find((each) => !same(each, address));
    if (other === undefined) return await first;
    let ended = false;
    const second = new Promise<UnaryCalls[Name]["response"]>((resolve) => {
      hedge = this.environment.timers.after(HEDGE_MS, () => {
        this.#call(other, name, request, attempt).then(
          (answer) => {
            // The first broker has not answered yet, so it is asked last from now on.
            if (!ended) this.#failedAtMs.set(formatAddress(address), this.nowMs());
            resolve(answer);
          },
          () => resolve(first),
        );
      });
    });
    try {
      // Whichever answers first counts. If the first fails before the second is asked, the caller
      // goes on to the next broker itself; if the second fails, the first may still answer.
      return await Promise.race([first, second]);
    } finally {
      ended = true;
      hedge?.cancel();
    }
  }

  async #call<Name extends UnaryName>(
    address: BrokerAddress,
    name: Name,
    request: UnaryCalls[Name]["request"],
    options: AttemptOptions,
  ): Promise<UnaryCalls[Name]["response"]> {
    const key = formatAddress(address);
    try {
      const response = await this.#connectionTo(address).call(name, request, options);
      this.#failedAtMs.delete(key);
      this.#answeredLast = address;
      return response;
    } catch (thrown) {
      const error = toOttlaError(thrown);
      if (options.signal?.aborted === true) throw abortedError(options.signal);
      if (isUnreachable(error)) {
        this.#failedAtMs.set(key, this.nowMs());
        this.#turn++;
      }
      throw error;
    }
  }

  /**
   * Returns the known brokers, then the bootstrap addresses. Addresses with unhelpful answers sort
   * behind the rest, most recent last. A failure ranks one second later than it happened: a failed
   * broker may have fresh metadata by now, but trying it costs a hedge delay.
   */
  #candidates(): BrokerAddress[] {
    const known = this.cache.brokers();
    const first = known.length === 0 ? 0 : this.#turn % known.length;
    const rotated: BrokerAddress[] = [...known.slice(first), ...known.slice(0, first)];
    for (const address of this.#bootstrap) {
      if (!rotated.some((each) => same(each, address))) rotated.push(address);
    }
    const rank = (address: BrokerAddress): number => {
      const key = formatAddress(address);
      const failedAtMs = this.#failedAtMs.get(key);
      if (failedAtMs === undefined) return this.#unhelpfulAtMs.get(key) ?? 0;
      return failedAtMs + FAILED_MS;
    };
    return rotated.sort((left, right) => rank(left) - rank(right));
  }

  #rememberBrokers({ brokers }: MetadataResponse): void {
    this.cache.updateBrokers(brokers.map(({ id, host, port }) => ({ id, host, port })));
    this.#known = true;
  }

  #connectionTo(address: BrokerAddress): Connection {
    if (this.#closed) throw closedError("client");
    const key = formatAddress(address);
    let connection = this.#connections.get(key);
    if (connection === undefined) {
      connection = this.#contacts.watch(key, this.environment.transport.connect(address));
      this.#connections.set(key, connection);
    }
    return connection;
  }

  /** Closes connections to addresses that neither the cluster nor the caller names any more. */
  #closeUnusedConnections(): void {
    const wanted = new Set([...this.cache.brokers(), ...this.#bootstrap].map(formatAddress));
    for (const [key, connection] of this.#connections) {
      if (wanted.has(key)) continue;
      connection.close();
      this.#connections.delete(key);
      this.#failedAtMs.delete(key);
      this.#unhelpfulAtMs.delete(key);
    }
  }

  #unreachable(
    name: string,
    tried: readonly string[],
    patienceMs: number,
    cause: OttlaError | undefined,
  ): OttlaError {
    const last = cause === undefined ? "" : `; the last error was: ${cause.message}`;
    return new OttlaError(
      "NO_BROKER_REACHABLE",
      `no broker answered ${name} within ${patienceMs} ms; tried ${tried.join(", ")}${last}`,
      { cause },
    );
  }
}

function same(left: BrokerAddress, right: BrokerAddress): boolean {
  return left.port === right.port && left.host === right.host;
}
