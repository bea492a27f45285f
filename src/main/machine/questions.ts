/** Questions between the supervisor and a broker, in both directions over their IPC channel. */
import type { EventEmitter } from "node:events";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import type { ClusterView } from "./core/membership.ts";
import type { Health } from "./core/reports.ts";

/** A broker answers for itself, and the supervisor for the machine. */
export interface Answers {
  /** Sent over the channel because a file or a command line would expose its secrets. */
  readonly assignment: { readonly config: BrokerConfig; readonly isFirst: boolean };
  readonly cluster: ClusterView;
  readonly health: Health;
  readonly caughtUp: Health;
  readonly metrics: string;
}

type Subject = keyof Answers;
export type Answerers = {
  readonly [S in Subject]?: () => Answers[S] | undefined | Promise<Answers[S] | undefined>;
};

type Message =
  | { readonly type: "question"; readonly id: number; readonly subject: Subject }
  | { readonly type: "answer"; readonly id: number; readonly answer: unknown };

export interface Channel extends Pick<EventEmitter, "on"> {
  send(message: object, onSent: (error: Error | null) => void): unknown;
}

export class Questions {
  answerers: Answerers;
  readonly #channel: Channel;
  readonly #waiting = new Map<number, (answer?: unknown) => void>();
  #nextId = 0;

  constructor(channel: Channel, answerers: Answerers) {
    this.#channel = channel;
    this.answerers = answerers;
    channel.on("message", (message: Message) => {
      if (message.type === "answer") this.#waiting.get(message.id)?.(message.answer);
      else if (message.type === "question") void this.#answer(message.id, message.subject);
    });
    channel.on("disconnect", () => {
      for (const settle of this.#waiting.values()) settle();
    });
  }

  /** Resolves to undefined if the other process has exited, has no answer, or is too slow. */
  ask<S extends Subject>(subject: S, timeoutMs: number): Promise<Answers[S] | undefined> {
    const id = this.#nextId++;
    return new Promise((resolve) => {
      const settle = (answer?: unknown): void => {
        clearTimeout(timer);
        this.#waiting.delete(id);
        resolve(answer as Answers[S] | undefined);
      };
      const timer = setTimeout(settle, timeoutMs);
      this.#waiting.set(id, settle);
      this.#channel.send({ type: "question", id, subject }, (error) => error && settle());
    });
  }

  async #answer(id: number, subject: Subject): Promise<void> {
    const answer = await this.answerers[subject]?.();
    this.#channel.send({ type: "answer", id, answer }, () => undefined);
  }
}
