/**
 * Runs a state machine on one partition of an internal topic, for one leader epoch. It loads the state
 * from the log, then takes calls, appends what they propose, and answers when that is committed.
 *
 * Nothing is rolled back. An appended record stays in the leader's log, so either it is committed or
 * leadership moves and the next leader loads the log again. If the disk refuses an append, the shard
 * retries in the same order. Meanwhile callers time out with an unknown outcome.
 */
import type {
  CoordinatorError,
  Now,
  StateMachine,
  Token,
} from "../../core/coordinator/state-machine.ts";
import type { Compression } from "../../core/model/compression.ts";
import { toOttlaError } from "../../core/model/errors.ts";
import type { Offset, PartitionIndex } from "../../core/model/ids.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { splitBatches } from "../../core/record/batch.ts";
import type { Ports } from "../../ports/ports.ts";
import { OncePerTurn } from "../concurrency/once-per-turn.ts";
import type { LeaderReplica } from "../replication/leader-replica.ts";
import type { LeaderListener } from "../replication/readable-replica.ts";
import { sealBatches } from "./batches.ts";
import { readRecords } from "./log-reader.ts";

/** What the runtime provides to each shard. */
export interface ShardContext {
  readonly leader: LeaderReplica;
  readonly now: () => Now;
  /** Called after each change, because the next deadline may have moved forward. */
  readonly onDeadline: (atMs: number) => void;
  readonly onClosed: () => void;
}

export interface ShardOptions<Machine> {
  /** Returns an empty state. A failed load starts over with a new one. */
  readonly createMachine: () => Machine;
  /** How long to collect proposals before an append. 0 waits for one turn of the event loop. */
  readonly appendLingerMs: number;
  readonly compression: Compression;
  readonly loadBufferBytes: number;
}

export interface LoadSummary {
  readonly endOffset: Offset;
  readonly durationMs: number;
}

interface Append {
  /** Sealed and not in the log yet. */
  readonly batches: Uint8Array[];
  readonly sequence: number;
  endOffset: Offset;
}

interface Caller {
  readonly resolve: (result: unknown) => void;
  readonly refuse: (error: CoordinatorError) => unknown;
}

const RETRY_MS = 100;
const RELOAD_MS = 1_000;

export abstract class CoordinatorShard<Machine extends StateMachine> implements LeaderListener {
  readonly partition: PartitionIndex;
  readonly #ports: Ports;
  readonly #context: ShardContext;
  readonly #options: ShardOptions<Machine>;
  /** The partition as messages name it. */
  readonly #name: string;
  readonly #callers = new Map<Token, Caller>();
  readonly #flush: OncePerTurn;
  #machine: Machine;
  #state: "loading" | "active" | "closed" = "loading";
  #token = 0;
  /** At most one append is in flight. */
  #append: Append | undefined;
  #lingering = false;
  #wakeLoader: (() => void) | undefined;

  constructor(ports: Ports, context: ShardContext, options: ShardOptions<Machine>) {
    const { partition, topic } = context.leader.name;
    this.partition = partition;
    this.#ports = ports;
    this.#context = context;
    this.#options = options;
    this.#name = `partition ${partition} of ${topic}`;
    this.#machine = options.createMachine();
    this.#flush = new OncePerTurn(ports, () => this.#startAppend());
  }

  /** Runs when the log has been replayed. Calls are refused until it resolves. */
  protected abstract afterReplay(): Promise<void>;
  /** Runs before the first call. It may propose records. */
  protected abstract onLoaded(summary: LoadSummary): void;
  /** Runs after each change of the state, when the ready answers have been delivered. */
  protected abstract onChanged(): void;

  /** Starts the load. This is separate from the constructor because the load calls the subclass. */
  start(): void {
    const { leader } = this.#context;
    leader.addReader(this);
    leader.log.compaction
      .pausedDuring(() => this.#load())
      .catch((error: unknown) => this.#ports.fatal(`could not load ${this.#name}`, error));
  }

  get active(): boolean {
    return this.#state === "active";
  }

  /** The state is complete only while the shard is active. */
  get machine(): Machine {
    return this.#machine;
  }

  /** Why the shard takes no calls at the moment. Undefined if it does. */
  get refusal(): CoordinatorError | undefined {
    if (this.#state === "active") return undefined;
    if (this.#state === "closed") return notCoordinator();
    const message = `the coordinator is loading ${this.#name}`;
    return { code: "COORDINATOR_LOAD_IN_PROGRESS", message };
  }

  /** Like `refusal`, for calls that write to the log. */
  get writeRefusal(): CoordinatorError | undefined {
    if (this.refusal !== undefined) return this.refusal;
    const { leader } = this.#context;
    const code = "COORDINATOR_NOT_AVAILABLE";
    if (leader.underMinIsr) {
      const message = `${this.#name} has ${leader.isr.length} in-sync replicas, min.insync.replicas is ${leader.config.minInsyncReplicas}`;
      return { code, message, field: "min.insync.replicas" };
    }
    const { waitingBytes } = this.#machine.proposals;
    if (waitingBytes > LIMITS.groupPendingBytes) {
      return { code, message: `${waitingBytes} bytes are waiting to be written to ${this.#name}` };
    }
    return undefined;
  }

  /**
   * Runs a call on the state machine, and resolves with the answer that carries its token. If the shard
   * closes first, `refuse` turns NOT_COORDINATOR into the result.
   */
  submit<Result>(
    run: (machine: Machine, token: Token, now: Now) => void,
    refuse: (error: CoordinatorError) => Result,
  ): Promise<Result> {
    return new Promise((resolve) => {
      const token = ++this.#token;
      this.#callers.set(token, { resolve: resolve as Caller["resolve"], refuse });
      this.#guarded(() => run(this.#machine, token, this.#context.now()));
      this.afterChange();
    });
  }

  tick(now: Now): void {
    if (this.#state !== "active") return;
    this.#guarded(() => this.#machine.tick(now));
    this.afterChange();
  }

  onWatermark(): void {
    this.#wakeLoader?.();
    const append = this.#append;
    if (append === undefined || append.batches.length > 0) return;
    if (this.#context.leader.highWatermark < append.endOffset) return;
    this.#append = undefined;
    this.#machine.proposals.onCommitted(append.sequence);
    this.afterChange();
  }

  onLeaderGone(): void {
    this.close();
  }

  /** Waiting calls get NOT_COORDINATOR. Idempotent. */
  close(): void {
    if (this.#state === "closed") return;
    this.#state = "closed";
    this.#context.leader.removeReader(this);
    this.#wakeLoader?.();
    const callers = [...this.#callers.values()];
    this.#callers.clear();
    for (const { refuse, resolve } of callers) resolve(refuse(notCoordinator()));
    this.#context.onClosed();
  }

  /** Delivers ready answers, and schedules the next tick and append. */
  protected afterChange(): void {
    if (this.#state !== "active") return;
    const { proposals } = this.#machine;
    for (const { result, token } of proposals.takeAnswers()) {
      const caller = this.#callers.get(token);
      this.#callers.delete(token);
      caller?.resolve(result);
    }
    this.onChanged();
    this.#context.onDeadline(this.#machine.nextDeadlineMs);
    if (this.#append === undefined && proposals.waitingBytes > 0) this.#scheduleAppend();
  }

  /**
   * Replays everything that was in the log when this epoch began, waiting for it to be committed.
   */
  async #load(): Promise<void> {
    const { leader } = this.#context;
    const { clock, logger, timers } = this.#ports;
    const startedMs = clock.monotonicMs();
    const target = leader.log.logEndOffset;
    let at = leader.log.logStartOffset;
    while (this.#state === "loading" && at < target) {
      const upTo = Math.min(target, leader.highWatermark);
      if (at >= upTo) {
        await new Promise<void>((resolve) => {
          this.#wakeLoader = resolve;
        });
        this.#wakeLoader = undefined;
        continue;
      }
      try {
        at = await readRecords(this.#ports, at, {
          leader,
          upTo,
          maxBytes: this.#options.loadBufferBytes,
          stopped: () => this.#state !== "loading",
          visit: (key, value, producer) => this.#machine.replay(key, value, producer),
          visitMarker: (marker) => this.#machine.replayMarker?.(marker),
        });
      } catch (thrown) {
        if (this.#state !== "loading") return;
        const { code, message } = toOttlaError(thrown);
        if (code === "UNKNOWN_SERVER_ERROR") throw thrown;
        logger.warn("failed to load an internal topic; starting over", {
          topic: leader.name.topic,
          partition: this.partition,
          code,
          cause: message,
        });
        await timers.sleep(RELOAD_MS);
        this.#machine = this.#options.createMachine();
        at = leader.log.logStartOffset;
      }
    }
    await this.afterReplay();
    if (this.#state !== "loading") return;
    this.#state = "active";
    this.#machine.loaded(this.#context.now());
    this.onLoaded({ endOffset: target, durationMs: Math.round(clock.monotonicMs() - startedMs) });
    this.afterChange();
  }

  /** An exception may leave the state half changed, so it is fatal. */
  #guarded(change: () => void): void {
    try {
      change();
    } catch (thrown) {
      this.#ports.fatal(`a coordinator invariant is broken in ${this.#name}`, thrown);
      throw thrown;
    }
  }

  /** Proposals from one turn, or made during an append, share the next append. */
  #scheduleAppend(): void {
    const { appendLingerMs } = this.#options;
    if (appendLingerMs <= 0) this.#flush.schedule();
    else if (!this.#lingering) {
      this.#lingering = true;
      this.#ports.timers.after(appendLingerMs, () => {
        this.#lingering = false;
        this.#startAppend();
      });
    }
  }

  #startAppend(): void {
    if (this.#state !== "active" || this.#append !== undefined) return;
    const taken = this.#machine.proposals.take();
    if (taken === undefined) return;
    const { proposals, sequence } = taken;
    const append: Append = { batches: [], sequence, endOffset: Number.POSITIVE_INFINITY };
    this.#append = append;
    sealBatches(proposals, this.#ports, this.#options.compression)
      .then((batches) => {
        append.batches.push(...batches);
        this.#continueAppend(append);
      })
      .catch((error: unknown) => this.#ports.fatal(`could not write to ${this.#name}`, error));
  }

  #continueAppend(append: Append): void {
    const { leader } = this.#context;
    for (let batch = append.batches[0]; batch !== undefined; batch = append.batches[0]) {
      if (this.#state !== "active") return;
      try {
        for (const each of splitBatches(batch)) leader.append(each);
        append.endOffset = leader.log.logEndOffset;
      } catch (thrown) {
        const { code } = toOttlaError(thrown);
        if (code === "UNKNOWN_SERVER_ERROR") throw thrown;
        this.#ports.logger.warn("failed to append to an internal topic; retrying", {
          topic: leader.name.topic,
          partition: this.partition,
          code,
        });
        this.#ports.timers.after(RETRY_MS, () => this.#continueAppend(append));
        return;
      }
      append.batches.shift();
    }
    this.onWatermark();
  }
}

function notCoordinator(): CoordinatorError {
  return {
    code: "NOT_COORDINATOR",
    message: "this broker is no longer the coordinator",
  };
}
