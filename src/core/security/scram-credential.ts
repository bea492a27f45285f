/** What the cluster stores of a password: one SCRAM verifier (RFC 5802) for each mechanism. */
import { compareText } from "../base/text.ts";

export const SCRAM_MECHANISMS = ["SCRAM-SHA-256", "SCRAM-SHA-512"] as const;
export type ScramMechanism = (typeof SCRAM_MECHANISMS)[number];

/** Kafka's bounds. */
export const SCRAM_ITERATIONS_MIN = 4_096;
export const SCRAM_ITERATIONS_MAX = 16_384;
/** For a verifier that the broker derives from a password. */
export const SCRAM_ITERATIONS_DEFAULT = 8_192;

/** The bytes are in base64. They allow a dictionary attack, so no client API may return them. */
export interface ScramCredential {
  readonly salt: string;
  readonly storedKey: string;
  readonly serverKey: string;
  readonly iterations: number;
}

export type UserCredentials = ReadonlyMap<ScramMechanism, ScramCredential>;

/** By user name, without `User:`. Immutable: every change makes a new map. */
export type ScramCredentials = ReadonlyMap<string, UserCredentials>;

export function sameCredential(
  left: ScramCredential | undefined,
  right: ScramCredential | undefined,
): boolean {
  return (
    left?.salt === right?.salt &&
    left?.storedKey === right?.storedKey &&
    left?.serverKey === right?.serverKey &&
    left?.iterations === right?.iterations
  );
}

/** What a client may know of a user. */
export interface UserDescription {
  readonly name: string;
  readonly credentials: readonly {
    readonly mechanism: ScramMechanism;
    readonly iterations: number;
  }[];
}

/** Sorted by name. */
export function describeUsers(users: ScramCredentials): UserDescription[] {
  return [...users.keys()].sort(compareText).map((name) => ({
    name,
    credentials: SCRAM_MECHANISMS.flatMap((mechanism) => {
      const credential = users.get(name)?.get(mechanism);
      return credential === undefined ? [] : [{ mechanism, iterations: credential.iterations }];
    }),
  }));
}
