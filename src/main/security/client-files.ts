/** Keeps the brokers' addresses in the client files current. The operator's other edits stay. */
import { existsSync } from "node:fs";
import { savedText } from "../../adapters/system/saved-text.ts";
import { splitList } from "../../core/config/definitions.ts";
import { readBytes, type Texts } from "./files.ts";
import { securityFiles } from "./layout.ts";
import { type Bootstrap, bootstrapOf, type Manifest, placeBrokers } from "./settings.ts";

type Update = (kind: keyof Bootstrap, list: readonly string[]) => readonly string[];

/** The key with its separator, and the value with its continuation lines. */
const SERVERS_LINE =
  /^((?:\xEF\xBB\xBF)?[ \t]*bootstrap\.servers[ \t]*[=: \t][ \t]*)((?:\\(?:\r\n|\r|\n)|.)*)/gm;

/** Returns the files that change, and a note for each file that the operator must edit. */
export function updateClientFiles(
  directory: string,
  before: Manifest,
  after: Manifest,
): { readonly texts: Texts; readonly notes: readonly string[] } {
  const [old, current] = [bootstrapOf(placeBrokers(before)), bootstrapOf(placeBrokers(after))];
  const update: Update = (kind, list) => updatedList(list, old[kind], current[kind]);
  const { java, librdkafka, profile } = securityFiles(directory);
  const texts = new Map<string, Buffer>();
  const notes: string[] = [];
  for (const path of [profile, java, librdkafka].filter((each) => existsSync(each))) {
    const bytes = readBytes(path);
    const updated = (path === profile ? updatedProfile : updatedProperties)(bytes, update);
    if (updated === undefined) notes.push(`Edit ${path} yourself: its addresses cannot be read.`);
    else if (!updated.equals(bytes)) texts.set(path, updated);
  }
  return { texts, notes };
}

/** A list that names no broker, such as a load balancer's address, stays as it is. */
function updatedList(
  list: readonly string[],
  before: readonly string[],
  after: readonly string[],
): readonly string[] {
  if (!list.some((each) => before.includes(each))) return list;
  const kept = list.filter((each) => after.includes(each) || !before.includes(each));
  if (kept.length === 0) return after;
  return [...new Set([...kept, ...after.filter((each) => !before.includes(each))])];
}

function updatedProfile(bytes: Buffer, update: Update): Buffer | undefined {
  let profile: Record<string, unknown>;
  try {
    profile = { ...JSON.parse(savedText(bytes, { name: "the profile" })) };
  } catch {
    return undefined;
  }
  const fields = { bootstrapServers: "bootstrapServers", registryUrl: "httpUrls" } as const;
  let isChanged = false;
  for (const [field, kind] of Object.entries(fields)) {
    const list = splitList(String(profile[field] ?? ""));
    const updated = update(kind, list);
    if (updated.join() === list.join()) continue;
    profile[field] = updated;
    isChanged = true;
  }
  return isChanged ? Buffer.from(`${JSON.stringify(profile, undefined, 2)}\n`) : bytes;
}

/** Latin-1 keeps every byte of the other lines. */
function updatedProperties(bytes: Buffer, update: Update): Buffer | undefined {
  const text = bytes.toString("latin1");
  if (text.search(SERVERS_LINE) < 0) return undefined;
  const updated = text.replace(SERVERS_LINE, (line, start: string, value: string) => {
    const list = splitList(value.replace(/\\(?:[\r\n]\s*)?/g, ""));
    const servers = update("kafkaBootstrapServers", list).join();
    return servers === list.join() ? line : start + servers;
  });
  return Buffer.from(updated, "latin1");
}
