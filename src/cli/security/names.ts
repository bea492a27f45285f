/** Parses the names that go into certificates. */
import { isIP } from "node:net";
import { InvalidArgumentError } from "commander";

const HOSTS_MAX = 100;
const LABEL = "[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?";
const HOST_NAME = new RegExp(`^(?=.{1,253}$)${LABEL}(?:\\.${LABEL})*$`);

export function host(text: string): string {
  const name = text.trim().toLowerCase();
  const isAddress = isIP(name) !== 0 && !/^[0.:]+$|%/.test(name);
  if (isAddress || (HOST_NAME.test(name) && !/^[\d.]+$/.test(name))) return name;
  throw new InvalidArgumentError(
    `${JSON.stringify(text)} is not a host name or an IP address that clients can reach; give no port.`,
  );
}

export function brokerIdOrHost(text: string): number | string {
  return /^\s*\d{1,10}\s*$/.test(text) ? Number(text) : host(text);
}

export function hosts(text: string): readonly string[] {
  return split(text).map(host);
}

export function rack(text: string): string {
  if (text.trim() !== "") return text.trim();
  throw new InvalidArgumentError("Expected the name of a rack, not an empty one.");
}

export function racks(text: string): readonly string[] {
  return split(text).map(rack);
}

/** Also accepts a wildcard for the first label. */
export function certificateNames(text: string): readonly string[] {
  return split(text).map((each) =>
    each.startsWith("*.") ? `*.${host(each.slice(2))}` : host(each),
  );
}

/** The name becomes a directory, and a principal that needs no escapes. */
export function clientName(text: string): string {
  if (/^\w[\w.@-]{0,63}$/.test(text)) return text;
  throw new InvalidArgumentError(
    "Expected 1 to 64 letters, digits and _ . @ -, starting with a letter, a digit or _.",
  );
}

export function clusterId(text: string): string {
  if (/^[\w-]{1,64}$/.test(text)) return text;
  throw new InvalidArgumentError("Expected 1 to 64 letters, digits, _ and -.");
}

function split(text: string): readonly string[] {
  const names = text.split(",").map((each) => each.trim());
  if (names.length <= HOSTS_MAX) return names;
  throw new InvalidArgumentError(`Expected at most ${HOSTS_MAX} hosts, not ${names.length}.`);
}
