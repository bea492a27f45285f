/** Derives the settings of an added broker from the files of the others, which operators edit. */
import { existsSync } from "node:fs";
import { join, sep } from "node:path";
import { BROKER_CONFIG_KEYS, splitList } from "../../core/config/definitions.ts";
import { isLoopback } from "../../core/config/quorum-bootstrap.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import { decodeProperties, parseProperties } from "../properties.ts";
import { readBytes, refusal, type Texts } from "./files.ts";
import { brokerFiles } from "./layout.ts";
import {
  address,
  brokerProperties,
  type Manifest,
  type PlacedBroker,
  placeBrokers,
  voterEntry,
} from "./settings.ts";

type Properties = ReadonlyMap<string, string>;

interface Broker extends PlacedBroker {
  readonly generated: Properties;
}

interface Source extends Broker {
  readonly saved: Properties;
}

export interface Inheritance {
  readonly properties: Properties;
  /** Files for the new broker's directory that the settings name. */
  readonly files: Texts;
  readonly notes: readonly string[];
}

const VOTERS = "controller.quorum.voters";
const LISTENER_KEYS = ["listeners", "advertised.listeners"];
const NODE_KEYS = [
  /^(?:node\.id|broker\.(?:id|rack|machine)|process\.roles|log\.dirs?|metadata\.log\.dir)$/,
  /^controller\.quorum\.bootstrap\.servers$/,
  /^ssl\.(?:certificate|key|keystore)\./,
  /\.ssl\.keystore\.(?:key|certificate\.chain)$/,
];
const PATH_KEY = /\.(?:file|location)$/;
/** Files that a broker writes, or that identify it. */
const OWN_FILE_KEY = /^audit\.file$|\.ssl\.(?:certificate|key|keystore)\.location$/;

/** The settings of the manifest's last broker. Throws INVALID_ARGUMENT if the others disagree. */
export function inheritSettings(
  directory: string,
  manifest: Manifest,
  like: BrokerId | undefined,
): Inheritance {
  const others = brokersOf(manifest);
  const added = others.pop() as Broker;
  const chosen = others.filter(({ id }) => like === undefined || id === like);
  const sources = chosen.flatMap((broker) => readSource(directory, broker) ?? []);
  const unread = chosen.filter(({ id }) => !sources.some((source) => source.id === id));
  const notes = unread.map(
    ({ id }) => `${brokerFiles(directory, id).properties} is missing, so it was not compared.`,
  );
  if (like !== undefined && sources.length === 0) {
    const usable = others.filter(({ id }) => existsSync(brokerFiles(directory, id).properties));
    const message = `--like is ${like}; expected a broker with a broker.properties in ${directory}: ${idsOf(usable) || "there is none"}`;
    throw refusal(message, "--like");
  }
  const voters = voterList(manifest, sources, added);
  if (sources.length === 0) {
    notes.push(`Broker ${added.id} has only the generated settings. Add those of the others.`);
    return { properties: new Map(added.generated).set(VOTERS, voters), files: new Map(), notes };
  }

  const { differences, leftOut, properties } = merge(sources, added);
  if (differences.length > 0) {
    const message = `the brokers' settings in ${directory} differ in ${differences.join(", ")}; make them equal, or copy those of one broker with --like ID; nothing was written`;
    throw refusal(message, "--like");
  }
  properties.set(VOTERS, voters);
  const edits = [...properties].filter(
    ([key, value]) => key !== VOTERS && value !== added.generated.get(key),
  );
  const files = new Map<string, Buffer>();
  const needed: string[] = [];
  for (const [key, path] of edits.filter(([key, path]) => PATH_KEY.test(key) && path !== "")) {
    const file = sharedFile(directory, manifest, sources, added, path);
    if (file !== undefined && !OWN_FILE_KEY.test(key)) files.set(...file);
    else if (key !== "audit.file") needed.push(`${added.host} needs the file ${path} for ${key}.`);
  }
  const origin = `broker${sources.length > 1 ? "s" : ""} ${idsOf(sources)} in ${directory}`;
  const including = edits.length > 0 ? `, including ${edits.map(([key]) => key).join(", ")}` : "";
  notes.push(
    `Broker ${added.id} has the settings of ${origin}${including}.`,
    "Settings that exist only on the machines, in a file or a variable, were not copied.",
  );
  if (leftOut.length > 0) {
    const path = brokerFiles(directory, added.id).properties;
    notes.push(`These belong to one node, so check them in ${path}: ${leftOut.join(", ")}.`);
  }
  return { properties, files, notes: [...notes, ...needed] };
}

/** Names each broker whose list has a removed voter, and no remaining node but itself. */
export function staleVoterNotes(directory: string, manifest: Manifest): readonly string[] {
  const brokers = brokersOf(manifest);
  const isRemoved = (id: BrokerId): boolean => manifest.removedIds?.includes(id) === true;
  return brokers.flatMap((broker) => {
    const ids = votersOf(readSource(directory, broker)).map(idOf);
    if (!ids.some(isRemoved) || ids.some((id) => id !== broker.id && !isRemoved(id))) return [];
    const path = brokerFiles(directory, broker.id).properties;
    return `${VOTERS} in ${path} names no other remaining broker. Set it to the cluster's voters, here and on ${broker.host}.`;
  });
}

function brokersOf(manifest: Manifest): Broker[] {
  return placeBrokers(manifest).map((broker) => ({
    ...broker,
    generated: brokerProperties(manifest, broker),
  }));
}

function readSource(directory: string, broker: Broker): Source | undefined {
  const path = brokerFiles(directory, broker.id).properties;
  if (!existsSync(path)) return undefined;
  const entries = [...parseProperties(decodeProperties(readBytes(path), path), path)];
  return { ...broker, saved: new Map(entries.map(([key, value]) => [key, tidied(key, value)])) };
}

/** Drops the spaces that a broker ignores, so that they make no difference between two files. */
function tidied(key: string, value: string): string {
  const setting = key.replace(/^listener\.name\.[^.]+\./, "");
  if (BROKER_CONFIG_KEYS.get(setting)?.type === "list") return splitList(value).join();
  const isPrincipals = key === "super.users" || key === "inter.broker.principals";
  return (isPrincipals ? value.replace(/\s*;\s*/g, ";") : value).trim();
}

/** A difference names the key and the brokers that agree. It has no value, which may be a secret. */
function merge(
  sources: readonly Source[],
  added: Broker,
): { properties: Map<string, string>; differences: string[]; leftOut: string[] } {
  const properties = new Map(added.generated);
  const differences: string[] = [];
  const leftOut: string[] = [];
  const keys = new Set([
    ...properties.keys(),
    ...sources.flatMap(({ saved }) => [...saved.keys()]),
  ]);
  keys.delete(VOTERS);
  for (const key of keys) {
    if (sources.every(({ generated, saved }) => saved.get(key) === generated.get(key))) continue;
    const values = valuesFor(key, sources, added);
    const distinct = [...new Set(values)];
    const [value] = distinct;
    if (distinct.includes(null)) leftOut.push(key);
    else if (distinct.length > 1) {
      const groups = distinct.map((each) => sources.filter((_, index) => values[index] === each));
      differences.push(`${key} (${groups.map(idsOf).join(" against ")})`);
    } else if (typeof value === "string") properties.set(key, value);
    else properties.delete(key);
  }
  return { properties, differences, leftOut };
}

/** The value that each source gives the new broker. It is null if it belongs to one node. */
function valuesFor(
  key: string,
  sources: readonly Source[],
  added: Broker,
): readonly (string | undefined | null)[] {
  if (NODE_KEYS.some((pattern) => pattern.test(key))) return [null];
  const isShared =
    sources.length > 1 && new Set(sources.map(({ saved }) => saved.get(key))).size === 1;
  return sources.map((source) => {
    const value = source.saved.get(key);
    if (LISTENER_KEYS.includes(key)) return value ? movedListeners(key, source, added) : null;
    if (isShared || !PATH_KEY.test(key)) return value;
    return value?.replace(new RegExp(`\\bbroker-${source.id}\\b`, "g"), `broker-${added.id}`);
  });
}

/** Null if a listener has an address of which the new machine's counterpart is unknown. */
function movedListeners(key: string, source: Source, added: Broker): string | null {
  const entriesOf = (properties: Properties): readonly string[] =>
    splitList(properties.get(key) ?? "");
  const moved = entriesOf(source.saved).map((entry) => {
    const index = entriesOf(source.generated).indexOf(entry);
    if (index >= 0) return entriesOf(added.generated)[index];
    const [, name, host = "", port] = /^(.+):\/\/\[?(.*?)\]?:(\d+)$/.exec(entry) ?? [];
    // A listener on loopback must not become reachable from other machines.
    const isOwn =
      host.toLowerCase() === source.host && (!isLoopback(host) || isLoopback(added.host));
    const isKnown = isOwn || isLoopback(host) || ["", "0.0.0.0", "::"].includes(host);
    if (name === undefined || !isKnown) return undefined;
    const shift = Number(port) === 0 ? 0 : added.kafkaPort - source.kafkaPort;
    return `${name}://${address(isOwn ? added.host : host, Number(port) + shift)}`;
  });
  return moved.includes(undefined) ? null : moved.join();
}

/** The path and contents of a file that every source has in its own directory, with equal bytes. */
function sharedFile(
  directory: string,
  { installDirectory }: Manifest,
  sources: readonly Source[],
  added: Broker,
  path: string,
): readonly [string, Buffer] | undefined {
  const installed = brokerFiles(installDirectory, added.id).directory;
  if (!["/", sep].some((each) => path.startsWith(installed + each))) return undefined;
  const pathIn = ({ id }: Broker): string =>
    join(brokerFiles(directory, id).directory, path.slice(installed.length));
  if (!sources.every((source) => existsSync(pathIn(source)))) return undefined;
  const [first, ...rest] = sources.map((source) => readBytes(pathIn(source)));
  return first && rest.every((bytes) => bytes.equals(first)) ? [pathIn(added), first] : undefined;
}

/** Any remaining broker may have taken over the vote of a removed one, so all are then listed. */
function voterList(manifest: Manifest, sources: readonly Source[], added: Broker): string {
  const saved = sources.flatMap(votersOf);
  const { removedIds = [] } = manifest;
  const original = brokerProperties({ ...manifest, removedIds: [] }, added).get(VOTERS) ?? "";
  const listed = saved.length > 0 ? saved : splitList(original);
  const hasLostOne = listed.some((entry) => removedIds.includes(idOf(entry)));
  const entries = [...(hasLostOne ? placeBrokers(manifest).map(voterEntry) : []), ...listed];
  const byId = new Map(entries.map((entry) => [idOf(entry), entry]));
  for (const id of [added.id, ...removedIds]) byId.delete(id);
  return [...byId.values()].join();
}

function votersOf(source: Source | undefined): readonly string[] {
  return splitList(source?.saved.get(VOTERS) ?? "");
}

function idOf(voter: string): BrokerId {
  return Number.parseInt(voter, 10);
}

function idsOf(brokers: readonly Broker[]): string {
  return brokers.map(({ id }) => id).join(", ");
}
