/**
 * The host of an ACL: `*`, an IP address, or a range in CIDR notation (KIP-1276). Addresses are
 * compared as numbers, because Kafka writes `::1` as `0:0:0:0:0:0:0:1`.
 */
import { WILDCARD } from "./binding.ts";

/** An IPv4 address has the value of its IPv4-mapped form, and matches no IPv6 range. */
interface Range {
  readonly address: bigint;
  readonly isV4: boolean;
  /** The number of low bits that may differ. */
  readonly freeBits: bigint;
}

const V4_MAPPED = 0xffffn;
const V4 = /^(?:(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(?:\.(?!$)|$)){4}$/;

export function isHostPattern(pattern: string): boolean {
  return pattern === WILDCARD || rangeOf(pattern) !== undefined;
}

export function coversHost(pattern: string, host: string): boolean {
  if (pattern === WILDCARD || pattern === host) return true;
  const [range, client] = [rangeOf(pattern), rangeOf(host)];
  if (range === undefined || range.isV4 !== client?.isV4) return false;
  return range.address >> range.freeBits === client.address >> range.freeBits;
}

function rangeOf(pattern: string): Range | undefined {
  const [, text, prefix] = /^([\da-f:.]+)(?:%[\w.-]+)?(?:\/(\d{1,3}))?$/i.exec(pattern) ?? [];
  if (text === undefined) return undefined;
  const bitsCount = text.includes(":") ? 128 : 32;
  const address = addressOf(bitsCount === 32 ? `::ffff:${text}` : text);
  const freeBits = bitsCount - Number(prefix ?? bitsCount);
  if (address === undefined || freeBits < 0 || (bitsCount === 32 && !V4.test(text))) {
    return undefined;
  }
  const isV4 = address >> 32n === V4_MAPPED && freeBits <= 32;
  return { address, isV4, freeBits: BigInt(freeBits) };
}

function addressOf(text: string): bigint | undefined {
  const [head = [], tail, more] = text
    .replace(/[\d.]+$/, groupsOfV4)
    .split("::")
    .map(groupsOf);
  const missingCount = 8 - head.length - (tail?.length ?? 0);
  if (more !== undefined || (tail === undefined ? missingCount !== 0 : missingCount < 1)) {
    return undefined;
  }
  const groups = [...head, ...Array<string>(missingCount).fill("0"), ...(tail ?? [])];
  if (!groups.every((group) => /^[\da-f]{1,4}$/i.test(group))) return undefined;
  return BigInt(`0x${groups.map((group) => group.padStart(4, "0")).join("")}`);
}

function groupsOf(text: string): string[] {
  return text === "" ? [] : text.split(":");
}

/** The last 32 bits of an IPv6 address may be written like an IPv4 address. */
function groupsOfV4(text: string): string {
  if (!V4.test(text)) return text;
  const bytes = text.split(".").map((part) => Number(part).toString(16).padStart(2, "0"));
  return `${bytes[0]}${bytes[1]}:${bytes[2]}${bytes[3]}`;
}
