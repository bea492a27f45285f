/**
 * Looks host names up for `dial`. While the name server fails or is slow, a name keeps the addresses
 * that it had last, so that an outage of DNS does not prevent a reconnect.
 */
import dns from "node:dns";
import { isIP } from "node:net";
import { Lru } from "../../core/base/lru.ts";

/** A slower lookup counts as failed until it ends, and a failed one is not repeated sooner. */
export const LOOKUP_MS = 1_000;
const NAMES_COUNT = 1_024;

type Addresses = readonly string[];

interface Name {
  last?: Addresses | undefined;
  /** A lookup cannot be cancelled and holds a thread, so callers share the one that is running. */
  shared?: { readonly answer: Promise<Addresses>; readonly untilMs: number };
}

const names = new Lru<string, Name>();

export function addressesOf(host: string): Promise<Addresses> {
  if (isIP(host) !== 0) return Promise.resolve([host]);
  const name = names.get(host) ?? {};
  if (name.shared !== undefined && performance.now() < name.shared.untilMs) {
    return name.shared.answer;
  }
  names.set(host, name, 1);
  names.trim(NAMES_COUNT);
  const answer = new Promise<Addresses>((resolve, reject) => {
    const slow = setTimeout(() => name.last && resolve(name.last), LOOKUP_MS).unref();
    dns.promises.lookup(host, { all: true }).then(
      (found) => {
        clearTimeout(slow);
        name.shared = { answer, untilMs: 0 };
        name.last = found.map(({ address }) => address);
        resolve(name.last);
      },
      (error: NodeJS.ErrnoException) => {
        clearTimeout(slow);
        // This is the name server's answer, and the address may belong to another host by now.
        if (error.code === "ENOTFOUND") name.last = undefined;
        name.shared = { answer, untilMs: performance.now() + LOOKUP_MS };
        if (name.last === undefined) reject(error);
        else resolve(name.last);
      },
    );
  });
  name.shared = { answer, untilMs: Number.POSITIVE_INFINITY };
  return answer;
}
