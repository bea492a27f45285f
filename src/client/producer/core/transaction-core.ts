/**
 * A transactional producer's decisions: which request its coordinator must answer next, and what an
 * answer means. The core is pure. It follows KIP-890, in which every end raises the epoch.
 *
 * A commit that was sent is only ever repeated. It turns into an abort only if the coordinator
 * answers that the transaction cannot commit.
 */
import { assert } from "../../../core/base/assert.ts";
import { type ErrorCode, OttlaError } from "../../../core/model/errors.ts";
import type { ProducerIdentity } from "./producer-identity.ts";

export type CoordinatorStep =
  | { readonly kind: "init" }
  | { readonly kind: "commit" | "abort"; readonly identity: ProducerIdentity };

/** `fenced` implies that the transaction did not commit. */
export type TransactionOutcome = "committed" | "aborted" | "fenced" | "unknown";

/** The coordinator knows this producer's id or epoch no longer. Asking for another would undo fencing. */
const FENCING: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "PRODUCER_FENCED",
  "INVALID_PRODUCER_EPOCH",
  "INVALID_PRODUCER_ID_MAPPING",
]);
/** Answers to a commit that prove that it did not take effect, for example after a timeout. */
const CANNOT_COMMIT: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "INVALID_TXN_STATE",
  "TRANSACTION_ABORTABLE",
]);

/** Whether the same request may succeed later. */
export function isTransient(error: OttlaError): boolean {
  return error.retriable || error.code === "NO_BROKER_REACHABLE";
}

export class TransactionCore {
  readonly #transactionalId: string;
  #identity: ProducerIdentity | undefined;
  #ending: "commit" | "abort" | undefined;
  /** An attempt of the pending commit failed in a way that does not rule out that it took effect. */
  #mayHaveCommitted = false;
  #outcome: TransactionOutcome = "aborted";
  #refusal: OttlaError | undefined;
  #fenced: OttlaError | undefined;

  constructor(transactionalId: string) {
    this.#transactionalId = transactionalId;
  }

  /** PRODUCER_FENCED, once the producer cannot begin another transaction. */
  get fenced(): OttlaError | undefined {
    return this.#fenced;
  }

  /** Undefined before the coordinator's first answer, and once the producer is fenced. */
  get identity(): ProducerIdentity | undefined {
    return this.#fenced === undefined ? this.#identity : undefined;
  }

  /** What is known about the transaction that ended last. */
  get outcome(): TransactionOutcome {
    return this.#outcome;
  }

  /** Why the coordinator refused the last commit, if it did. */
  get refusal(): OttlaError | undefined {
    return this.#refusal;
  }

  /** Returns the request to send, or undefined if none is pending. */
  next(): CoordinatorStep | undefined {
    if (this.#fenced !== undefined) return undefined;
    const identity = this.#identity;
    if (identity === undefined) return { kind: "init" };
    return this.#ending === undefined ? undefined : { kind: this.#ending, identity };
  }

  /** Returns the identity of a new transaction. Throws PRODUCER_FENCED. No request may be pending. */
  begin(): ProducerIdentity {
    if (this.#fenced !== undefined) throw this.#fenced;
    assert(
      this.#identity !== undefined && this.#ending === undefined,
      "a transaction begins after the previous one has ended",
    );
    return this.#identity;
  }

  end(how: "commit" | "abort"): void {
    assert(this.#ending === undefined, "a transaction ends once");
    this.#ending = how;
    this.#mayHaveCommitted = false;
    this.#refusal = undefined;
    this.#outcome = how === "commit" ? "unknown" : "aborted";
  }

  /** The pending request succeeded, and `identity` is for the next transaction. */
  onAnswer(identity: ProducerIdentity): void {
    if (this.#ending === "commit") this.#outcome = "committed";
    this.#ending = undefined;
    this.#identity = identity;
  }

  /**
   * The pending request failed. Returns "continue" if `next` has changed, "retry" if the request
   * should be repeated after a backoff, and "stop" if that would not help. It stays pending then.
   */
  onError(error: OttlaError): "continue" | "retry" | "stop" {
    if (this.#ending !== undefined && FENCING.has(error.code)) {
      // A successor erases the coordinator's memory of how this producer's transaction ended.
      this.#outcome = this.#mayHaveCommitted ? "unknown" : "fenced";
      this.#fenced = fencedError(this.#transactionalId, error);
      return "continue";
    }
    if (this.#ending === "commit" && CANNOT_COMMIT.has(error.code)) {
      // The answer to the abort has the epoch for the next transaction.
      this.#ending = "abort";
      this.#mayHaveCommitted = false;
      this.#outcome = "aborted";
      this.#refusal = error;
      return "continue";
    }
    if (this.#ending === "commit") this.#mayHaveCommitted = true;
    return isTransient(error) ? "retry" : "stop";
  }
}

function fencedError(transactionalId: string, cause: OttlaError): OttlaError {
  const why =
    cause.code === "INVALID_PRODUCER_ID_MAPPING"
      ? "has expired or belongs to a newer producer"
      : "belongs to a newer producer";
  return new OttlaError("PRODUCER_FENCED", `transactional id ${transactionalId} ${why}`, { cause });
}
