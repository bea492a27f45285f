/** The cryptography of logins: hashes for passwords, and the check of a signed token. */

export interface Hash {
  digest(data: Uint8Array): Uint8Array;
  hmac(key: Uint8Array, data: Uint8Array): Uint8Array;
  /** Takes the same time wherever the two differ. */
  equal(left: Uint8Array, right: Uint8Array): boolean;
  /** Runs off the event loop. The result is as long as a digest. */
  pbkdf2(password: Uint8Array, salt: Uint8Array, iterations: number): Promise<Uint8Array>;
}

export type Hashes = Readonly<Record<"SCRAM-SHA-256" | "SCRAM-SHA-512", Hash>>;

export type TokenResult =
  | {
      readonly outcome: "valid";
      /** From the claim that `sasl.oauthbearer.sub.claim.name` names. */
      readonly user: string;
      /** The `sub` claim. */
      readonly subject: string | undefined;
      readonly groups: readonly string[];
      readonly expiresAtMs: number;
    }
  /** `unavailable`: there is no key set to check with. A reason never quotes the token. */
  | {
      readonly outcome: "invalid" | "unavailable";
      readonly reason: string;
      /** Only of a genuine token. */
      readonly user?: string;
    };

export interface TokenVerifier {
  /** Never rejects. */
  verify(token: string): Promise<TokenResult>;
}
