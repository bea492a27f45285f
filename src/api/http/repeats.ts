/**
 * A browser repeats a request when its connection breaks, and its page sees only the last answer. The
 * console therefore gives each change an id, and the listener says whether it has seen that id before.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { base64Url } from "../../core/base/bytes.ts";
import { Lru } from "../../core/base/lru.ts";
import { REPEAT_HEADERS } from "../../core/model/repeat-headers.ts";
import type { Ports } from "../../ports/ports.ts";

/** A repeat comes within a minute, and people make far fewer changes in that time. */
const IDS_COUNT = 10_000;
const ID_CHARACTERS = 64;

export class Repeats {
  readonly #seen = new Lru<string, true>();
  /** Another listener, or this one after a restart, has not seen these ids. */
  readonly #name: string;

  constructor({ random }: Pick<Ports, "random">) {
    this.#name = base64Url(random.bytes(9));
  }

  /** Call it before any refusal, which may also answer a repeat. */
  mark({ headers }: IncomingMessage, response: ServerResponse): void {
    response.setHeader(REPEAT_HEADERS.listener, this.#name);
    const id = headers[REPEAT_HEADERS.change];
    if (typeof id !== "string" || id.length > ID_CHARACTERS) return;
    if (this.#seen.get(id)) response.setHeader(REPEAT_HEADERS.repeat, "true");
    this.#seen.set(id, true, 1);
    this.#seen.trim(IDS_COUNT);
  }
}
