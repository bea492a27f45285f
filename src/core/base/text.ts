/** Orders text by UTF-16 code units, which does not depend on the machine's locale. */
export function compareText(left: string, right: string): number {
  if (left === right) return 0;
  return left < right ? -1 : 1;
}

/** `host:port`, with an IPv6 address in brackets. */
export function formatAddress({
  host,
  port,
}: {
  readonly host: string;
  readonly port: number;
}): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** "1 job" or "2 jobs". */
export function count(amount: number, noun: string): string {
  return `${amount} ${noun}${amount === 1 ? "" : "s"}`;
}

/** Such as `broker 4` or `brokers 4, 5`. */
export function named(noun: string, ids: Iterable<number>): string {
  const sorted = [...ids].sort((left, right) => left - right);
  return `${noun}${sorted.length === 1 ? "" : "s"} ${sorted.join(", ")}`;
}

/** Whether `search` is part of `name`, in any case. */
export function matches(name: string, search: string): boolean {
  return search === "" || name.toLowerCase().includes(search.toLowerCase());
}
