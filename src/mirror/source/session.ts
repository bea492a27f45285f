/** The start of a connection: version negotiation, the SASL login, and the broker's first metadata. */
import { APIS, type ApiName } from "../../core/kafka-wire/api-keys.ts";
import type { RequestInputs, Responses } from "../../core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../core/kafka-wire/reader.ts";
import { ERRORS, OttlaError } from "../../core/model/errors.ts";
import type { Clock } from "../../ports/clock.ts";
import { NEEDS_TOPIC_IDS, throwIfFailed } from "./core/responses.ts";
import type { KafkaConnection } from "./kafka-connection.ts";

const METADATA_WITH_TOPIC_IDS = 10;
/** The share of a login's lifetime in which new requests are sent. */
const USABLE_SHARE = 0.75;

export interface SaslLogin {
  readonly mechanism: string;
  /** `exchange` sends one SASL message and returns the broker's reply. */
  run(exchange: (message: Uint8Array) => Promise<Uint8Array>): Promise<void>;
}

export function metadataRequest(topics: readonly string[] | undefined): RequestInputs["Metadata"] {
  return {
    topics: topics?.map((name) => ({ name, topicId: ZERO_UUID })) ?? null,
    allowAutoTopicCreation: false,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  };
}

export class Session {
  readonly connection: KafkaConnection;
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  #versions: Responses["ApiVersions"]["apiKeys"] = [];
  #usableUntilMs = Infinity;

  /** `timeoutMs` is for each request of the start. */
  constructor(connection: KafkaConnection, clock: Clock, timeoutMs: number) {
    this.connection = connection;
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  /** False before the login expires. A new connection replaces this one, with a fresh login. */
  get isUsable(): boolean {
    return !this.connection.ended && this.#clock.monotonicMs() < this.#usableUntilMs;
  }

  async negotiate(): Promise<void> {
    // Every broker answers version 0, which has no fields.
    const body = { clientSoftwareName: "", clientSoftwareVersion: "" };
    const response = await this.connection.ask("ApiVersions", 0, body, this.#timeoutMs);
    throwIfFailed(response.errorCode, "list its API versions");
    this.#versions = response.apiKeys;
    if (!response.apiKeys.some(({ apiKey }) => apiKey === APIS.Metadata.key)) {
      throw new OttlaError(
        "INVALID_ARGUMENT",
        "the port is a controller's; give a broker's address",
      );
    }
    if (this.#versionOf("Metadata") < METADATA_WITH_TOPIC_IDS) {
      throw new OttlaError("UNSUPPORTED_VERSION", `the broker is too old; ${NEEDS_TOPIC_IDS}`);
    }
  }

  async logIn({ mechanism, run }: SaslLogin): Promise<void> {
    const { errorCode, mechanisms } = await this.ask("SaslHandshake", () => ({ mechanism }));
    if (errorCode === ERRORS.ILLEGAL_SASL_STATE.kafka) {
      const message = "the listener does not use SASL; set security.protocol to PLAINTEXT or SSL";
      throw new OttlaError("ILLEGAL_SASL_STATE", message);
    }
    if (errorCode !== 0) {
      const message = `sasl.mechanism is ${mechanism}, but the listener offers ${mechanisms.join(", ")}`;
      throw new OttlaError("UNSUPPORTED_SASL_MECHANISM", message);
    }
    await run(async (authBytes) => {
      const sentAtMs = this.#clock.monotonicMs();
      const response = await this.ask("SaslAuthenticate", () => ({ authBytes }));
      if (response.errorCode !== 0) {
        const message = `the ${mechanism} login was refused: ${response.errorMessage ?? "no reason given"}`;
        throw new OttlaError("SASL_AUTHENTICATION_FAILED", message);
      }
      this.#usableUntilMs = sentAtMs + (response.sessionLifetimeMs || Infinity) * USABLE_SHARE;
      return response.authBytes;
    });
  }

  /** Rejects if the listener needs a login. A handshake for no mechanism makes it list its own. */
  async checkNeedsNoLogin(): Promise<void> {
    const { errorCode, mechanisms } = await this.ask("SaslHandshake", () => ({ mechanism: "" }));
    if (errorCode !== ERRORS.UNSUPPORTED_SASL_MECHANISM.kafka) return;
    const message = `the listener needs a SASL login (${mechanisms.join(", ")}); set security.protocol to SASL_SSL or SASL_PLAINTEXT in --source-config`;
    throw new OttlaError("SASL_AUTHENTICATION_FAILED", message);
  }

  async ask<Name extends ApiName>(
    api: Name,
    body: (version: number) => RequestInputs[Name],
    timeoutMs: number = this.#timeoutMs,
  ): Promise<Responses[Name]> {
    const version = this.#versionOf(api);
    return this.connection.ask(api, version, body(version), timeoutMs);
  }

  #versionOf(api: ApiName): number {
    const { highest, key, lowest } = APIS[api];
    const range = this.#versions.find(({ apiKey }) => apiKey === key);
    if (range === undefined || range.maxVersion < lowest || range.minVersion > highest) {
      const message = `the broker does not support ${api} in versions ${lowest} to ${highest}`;
      throw new OttlaError("UNSUPPORTED_VERSION", message);
    }
    return Math.min(highest, range.maxVersion);
  }
}
