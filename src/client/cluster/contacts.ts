/** Tracks which brokers answer, for connection events and `status()`. */
import { OttlaError } from "../../core/model/errors.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Observer } from "../observability/observer.ts";
import type { BrokerStatus } from "../observability/status.ts";
import type { Connection, StreamEvents } from "./transport.ts";

interface Contact {
  readonly address: string;
  /** Undefined until the first attempt has ended. */
  connected: boolean | undefined;
  lastContactAt: number | null;
}

export class Contacts {
  /** When any broker last answered, in ms since the Unix epoch. */
  lastContactAt: number | null = null;
  readonly #clock: Clock;
  readonly #observer: Observer;
  readonly #contacts = new Map<string, Contact>();
  #answeredMs = Number.NEGATIVE_INFINITY;
  #askedMs: number | undefined;

  constructor(clock: Clock, observer: Observer) {
    this.#clock = clock;
    this.#observer = observer;
  }

  /** The time since any broker answered. */
  silenceMs(): number {
    return this.#clock.monotonicMs() - this.#answeredMs;
  }

  /** How long the client has been asking without an answer. Silence alone may be an idle client's. */
  unansweredMs(): number {
    return this.#askedMs === undefined ? 0 : this.#clock.monotonicMs() - this.#askedMs;
  }

  /** Notes a request that any live broker answers at once. */
  onAsked(): void {
    this.#askedMs ??= this.#clock.monotonicMs();
  }

  brokers(): BrokerStatus[] {
    return [...this.#contacts.values()].map((each) => ({
      ...each,
      connected: each.connected === true,
    }));
  }

  /**
   * Returns a connection that notes each answer and failure. Callers get the original promises, so
   * the order in which they resume is unchanged.
   */
  watch(address: string, connection: Connection): Connection {
    const contact: Contact = { address, connected: undefined, lastContactAt: null };
    this.#contacts.set(address, contact);
    let answersCount = 0;
    const answered = (): void => {
      answersCount++;
      this.#onAnswer(contact);
    };
    const failed = (error: unknown): void => this.#onFailure(contact, error);
    // A broker that has answered something else during a wait is slow, but still connected.
    const timedOut = (answersBefore: number, error: unknown): void => {
      if (answersCount === answersBefore) failed(error);
    };
    const watched = <Response>(events: StreamEvents<Response>): StreamEvents<Response> => ({
      onMessage: (response) => {
        answered();
        events.onMessage(response);
      },
      onReceiving: events.onReceiving,
      onEnd: (error, isClean) => {
        if (isClean !== true) failed(error);
        events.onEnd(error, isClean);
      },
    });
    return {
      call: (name, request, options) => {
        const response = connection.call(name, request, options);
        const before = answersCount;
        response.then(answered, (error: unknown) => {
          const isLate = error instanceof OttlaError && error.code === "REQUEST_TIMED_OUT";
          if (isLate) timedOut(before, error);
          else failed(error);
        });
        return response;
      },
      openProduce: (events) => connection.openProduce(watched(events)),
      openFetch: (events) => connection.openFetch(watched(events)),
      openSession: (events) => connection.openSession(watched(events)),
      openShare: (events) => connection.openShare(watched(events)),
      ready: (timeoutMs) => {
        const ready = connection.ready(timeoutMs);
        const before = answersCount;
        // Success is no answer, because the connection to a frozen broker stays open.
        ready.catch((error: unknown) => timedOut(before, error));
        return ready;
      },
      mayBeQueued: () => connection.mayBeQueued?.() === true,
      close: () => {
        this.#contacts.delete(address);
        connection.close();
      },
    };
  }

  #onAnswer(contact: Contact): void {
    this.#askedMs = undefined;
    this.#answeredMs = this.#clock.monotonicMs();
    this.lastContactAt = this.#clock.wallMs();
    contact.lastContactAt = this.lastContactAt;
    if (contact.connected === true || !this.#isOpen(contact)) return;
    contact.connected = true;
    this.#observer.emit("connection", { state: "connected", address: contact.address });
  }

  #onFailure(contact: Contact, error: unknown): void {
    if (contact.connected === false || !this.#isOpen(contact) || !isSilence(error)) return;
    contact.connected = false;
    this.#observer.emit("connection", { state: "disconnected", address: contact.address, error });
  }

  #isOpen(contact: Contact): boolean {
    return this.#contacts.get(contact.address) === contact;
  }
}

function isSilence(error: unknown): error is OttlaError {
  const code = error instanceof OttlaError ? error.code : undefined;
  return code === "NETWORK_EXCEPTION" || code === "REQUEST_TIMED_OUT" || code === "SHUTTING_DOWN";
}
