/**
 * Damaged messages for the SASL parsers. A parser must read or refuse each without throwing, what it
 * reads must be well formed, and a SCRAM proof that was changed must never be accepted.
 */
import { NODE_HASHES } from "../../src/adapters/login/node-hashes.ts";
import { concatBytes, text, utf8 } from "../../src/core/base/bytes.ts";
import { Prng } from "../../src/core/base/prng.ts";
import { parseAuthorization } from "../../src/core/security/sasl/authorization-header.ts";
import { parseOAuthBearer } from "../../src/core/security/sasl/oauth-bearer.ts";
import { parsePlain } from "../../src/core/security/sasl/plain.ts";
import {
  challenge,
  parseClientFirst,
  verifyClientFinal,
} from "../../src/core/security/sasl/scram.ts";
import { scramClientFinal, scramVerifier } from "../support/scram-client.ts";
import type { FuzzOptions } from "./kafka-wire.ts";

const PIECES = [",", "=", "=2C", "=3D", "\0", "\x01", " ", ":", "a=", "r=", ",p=", "é", "\n"].map(
  utf8,
);
const PROGRESS_COUNT = 10_000;

interface Target {
  readonly name: string;
  readonly samples: readonly string[];
  /** Returns whether the message was accepted. Throws if an invariant is broken. */
  readonly accepts: (bytes: Uint8Array) => boolean;
}

/** Returns how often each parser accepted and refused. */
export function fuzzSasl({ inputs, onProgress, seed }: FuzzOptions): ReadonlyMap<string, number> {
  const prng = new Prng(seed);
  const all = targets();
  const outcomes = new Map<string, number>();
  for (let done = 0; done < inputs; done++) {
    const { accepts, name, samples } = all[done % all.length] as Target;
    let bytes = utf8(samples[prng.below(samples.length)] as string);
    for (let left = prng.between(1, 3); left > 0; left--) bytes = damaged(prng, bytes);
    try {
      const outcome = `${name} ${accepts(bytes) ? "accepted" : "refused"}`;
      outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
    } catch (cause) {
      const input = Buffer.from(bytes).toString("hex");
      throw new Error(`${name} failed on input ${done} of seed ${seed}: ${input}`, { cause });
    }
    if (done % PROGRESS_COUNT === 0) onProgress?.(done);
  }
  return outcomes;
}

function targets(): readonly Target[] {
  return [
    {
      name: "PLAIN",
      samples: ["\0alice\0secret", "zoë\0zoë\0pass word"],
      accepts: (bytes) =>
        holds(parsePlain(bytes), ({ authorizationId, password, username }) => {
          const again = [authorizationId, username, password].join("\0");
          return username !== "" && password !== "" && Buffer.from(again).equals(bytes);
        }),
    },
    {
      name: "SCRAM first",
      samples: ["n,,n=alice,r=nonce", "y,a=a=2Cb,n=a=2Cb,r=n%,traceId=7"],
      accepts: (bytes) =>
        holds(
          parseClientFirst(bytes),
          ({ bare, header, nonce, username }) =>
            username !== "" && /^[^,\s]+$/.test(nonce) && Buffer.from(header + bare).equals(bytes),
        ),
    },
    scramFinalTarget(),
    {
      name: "OAUTHBEARER",
      samples: ["n,,\x01auth=Bearer a.b.c\x01\x01", "n,a=u,\x01host=h\x01auth=bearer t==\x01\x01"],
      accepts: (bytes) =>
        holds(
          parseOAuthBearer(bytes),
          ({ token }) => /^[!-~]+$/.test(token) && text(bytes).includes(token),
        ),
    },
    {
      name: "authorization",
      samples: [`Basic ${btoa("alice:se:cret")}`, "Bearer a.b.c"],
      accepts: (bytes) =>
        holds(parseAuthorization(text(bytes)), (given) =>
          given.scheme === "Bearer"
            ? /^[!-~]+$/.test(given.token)
            : /^[^:]+$/.test(given.username) && given.password !== "",
        ),
    },
  ];
}

function scramFinalTarget(): Target {
  const mechanism = "SCRAM-SHA-256";
  const first = parseClientFirst(utf8("n,,n=alice,r=nonce"));
  if (first === undefined) throw new Error("the sample is refused");
  const sent = challenge(first, scramVerifier(mechanism, "secret"), "fresh");
  const login = {
    mechanism,
    password: "secret",
    bare: first.bare,
    serverFirst: sent.serverFirst,
  } as const;
  const samples = ["", "nonce"].map((noncePrefix) => scramClientFinal({ ...login, noncePrefix }));
  // The last character of base64 has unused bits, so several texts encode one proof.
  const canonical = (message: string): string =>
    message.replace(/(?<=,p=)[^,]*$/, (proof) => btoa(atob(proof)));
  return {
    name: "SCRAM final",
    samples,
    accepts: (bytes) => {
      const { outcome } = verifyClientFinal(NODE_HASHES[mechanism], sent, bytes);
      const proven = outcome === "proven" ? text(bytes) : undefined;
      return holds(proven, (message) => samples.includes(canonical(message)));
    },
  };
}

function holds<Parsed>(
  parsed: Parsed | undefined,
  invariant: (parsed: Parsed) => boolean,
): boolean {
  if (parsed === undefined) return false;
  if (!invariant(parsed)) throw new Error(`accepted as ${JSON.stringify(parsed)}`);
  return true;
}

function damaged(prng: Prng, bytes: Uint8Array): Uint8Array {
  const at = prng.below(bytes.length + 1);
  const head = bytes.subarray(0, at);
  switch (prng.below(5)) {
    case 0:
      return head;
    case 1:
      return concatBytes([head, prng.bytes(1), bytes.subarray(at + 1)]);
    case 2:
      return concatBytes([
        head,
        PIECES[prng.below(PIECES.length)] as Uint8Array,
        bytes.subarray(at),
      ]);
    case 3:
      return concatBytes([head, bytes.subarray(at + prng.between(1, 4))]);
    default:
      return concatBytes([head, bytes.subarray(prng.below(bytes.length + 1))]);
  }
}
