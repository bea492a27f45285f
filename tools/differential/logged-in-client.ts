/** A bare connection that first logs in with SASL PLAIN. A user's password is the user's name. */
import { utf8 } from "../../src/core/base/bytes.ts";
import type { ApiName } from "../../src/core/kafka-wire/api-keys.ts";
import type { RequestInputs, Responses } from "../../src/core/kafka-wire/messages.ts";
import { RawKafkaClient } from "../support/raw-kafka-client.ts";

export class LoggedInClient extends RawKafkaClient {
  readonly #user: string;
  #loggedIn: Promise<void> | undefined;

  constructor(port: number, host: string, user: string) {
    super(port, host);
    this.#user = user;
  }

  override async ask<Name extends ApiName>(
    api: Name,
    version: number,
    body: RequestInputs[Name],
  ): Promise<Responses[Name]> {
    this.#loggedIn ??= this.#logIn();
    await this.#loggedIn;
    return super.ask(api, version, body);
  }

  async #logIn(): Promise<void> {
    await super.ask("SaslHandshake", 1, { mechanism: "PLAIN" });
    const authBytes = utf8(`\0${this.#user}\0${this.#user}`);
    const { errorCode, errorMessage } = await super.ask("SaslAuthenticate", 1, { authBytes });
    if (errorCode !== 0) throw new Error(`${this.#user} cannot log in: ${errorMessage}`);
  }
}
