/** Reads a security setting for one listener: `listener.name.<name>.<key>` replaces `<key>`. */
import type { BrokerConfig, Listener } from "../broker-config.ts";
import { knownConfig, splitList } from "../definitions.ts";
import { refuseJoinedSecret } from "../refuse.ts";

/** Errors repeat the values of these keys. */
const QUOTED_KEY = /\.(?:location|file|suites|rules|url)$/;

export type SecuritySources = Pick<BrokerConfig, "listeners" | "properties">;

export class ListenerValues {
  readonly #properties: ReadonlyMap<string, string>;
  readonly #prefixes: readonly string[];

  /** With `mechanism`, `listener.name.<name>.<mechanism>.<key>` comes first. */
  constructor(
    properties: ReadonlyMap<string, string>,
    listener: Pick<Listener, "name">,
    mechanism?: string,
  ) {
    this.#properties = properties;
    const prefix = listenerPrefix(listener);
    this.#prefixes = mechanism === undefined ? [prefix] : [`${prefix}${mechanism}.`, prefix];
  }

  /** The listener's own key for the setting, as it was written. */
  ownKey(key: string): string | undefined {
    for (const prefix of this.#prefixes) {
      for (const given of this.#properties.keys()) {
        if (given.toLowerCase() === prefix + key) return given;
      }
    }
    return undefined;
  }

  /** The key that decides the value, for error messages. */
  key(key: string): string {
    return this.ownKey(key) ?? key;
  }

  /** Undefined if the value is empty or missing. Throws INVALID_CONFIG. */
  text(key: string): string | undefined {
    const value = this.#properties.get(this.key(key)) ?? knownConfig("broker", key).defaultValue;
    if (QUOTED_KEY.test(key)) refuseJoinedSecret(this.key(key), value ?? "");
    return value?.trim() || undefined;
  }

  list(key: string): readonly string[] {
    return splitList(this.text(key) ?? "");
  }

  number(key: string): number {
    return Math.min(Number(this.text(key)), Number.MAX_SAFE_INTEGER);
  }
}

export function listenerPrefix({ name }: Pick<Listener, "name">): string {
  return `listener.name.${name.toLowerCase()}.`;
}

const LISTENER_KEY =
  /^listener\.name\.(.+?)\.(?:(?:plain|scram-sha-256|scram-sha-512|oauthbearer|gssapi)\.)?((?:ssl|sasl)\.(?!(?:ssl|sasl|plaintext|plain|oauthbearer\.sasl|scram-sha-\d+)\.).+|connections\.max\.reauth\.ms|connection\.failed\.authentication\.delay\.ms)$/i;

/** Splits a TLS or SASL key of one listener. Undefined for any other key. */
export function splitListenerKey(
  key: string,
): { readonly listenerName: string; readonly setting: string } | undefined {
  const [, name, setting] = LISTENER_KEY.exec(key) ?? [];
  if (name === undefined || setting === undefined) return undefined;
  return { listenerName: name.toUpperCase(), setting };
}
