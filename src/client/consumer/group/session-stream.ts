/** One coordinator's Session stream, which carries a group's calls and their answers. */
import type { OttlaError } from "../../../core/model/errors.ts";
import type { GroupCallsMessage, GroupResponse } from "../../cluster/messages.ts";
import type { ClientStream, Connection } from "../../cluster/transport.ts";
import type { SendCallsEffect } from "./core/session-calls.ts";

export interface SessionStreamEvents {
  onAnswers(answers: readonly GroupResponse[]): void;
  onEnd(error: OttlaError): void;
}

export class SessionStream {
  readonly #stream: ClientStream<GroupCallsMessage>;

  constructor(connection: Connection, events: SessionStreamEvents) {
    this.#stream = connection.openSession({
      onMessage: ({ answers }) => events.onAnswers(answers),
      onEnd: (error) => events.onEnd(error),
    });
  }

  send({ calls }: SendCallsEffect, leavesWhenClosed: boolean): void {
    this.#stream.send({ calls, leavesWhenClosed });
  }

  close(): void {
    this.#stream.close();
  }
}
