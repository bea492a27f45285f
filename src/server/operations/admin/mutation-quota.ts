/** A broker's part in `controller_mutation_rate`: it names the client to the controller, which counts. */
import type { MutationClient, MutationReply } from "../../../core/metadata/mutation-quota.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Caller } from "../caller.ts";

/** Serves one request of a client, which may take several requests to the controller. */
export class MutationQuota {
  readonly #client: MutationClient | undefined;
  #throttleMs = 0;

  constructor({ clientId, principal, protocol }: Caller, isStrict = true) {
    this.#client = protocol === "internal" ? undefined : { principal, clientId, isStrict };
  }

  /** How long the client must wait after this request. */
  get throttleMs(): number {
    return this.#throttleMs;
  }

  async send<Request, Reply>(
    request: Request,
    send: (request: Request) => Promise<Reply>,
  ): Promise<Reply> {
    const reply = await send({ ...request, client: this.#client });
    const { refusal, throttleMs = 0 } = reply as MutationReply;
    this.#throttleMs = Math.max(this.#throttleMs, throttleMs);
    if (refusal !== undefined) throw new OttlaError(refusal.code, refusal.message);
    return reply;
  }
}
