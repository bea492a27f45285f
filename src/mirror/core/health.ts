/**
 * Decides what a copier reports as not being copied. It renews its entries with every report, and
 * clears those that it has fixed. It takes over the entries of a silent copier whose mirrors it selects.
 */
import { compareText } from "../../core/base/text.ts";
import { isMirror, type MirrorRequests } from "../../core/metadata/mirrors.ts";
import { UNCOPIED_LIMITS, type UncopiedChange } from "../../core/metadata/uncopied.ts";
import type { ClusterId } from "../../core/model/ids.ts";
import { STALE_MS } from "../../core/model/mirror-status.ts";
import { type UncopiedEntry, uncopiedKey } from "../../core/model/uncopied.ts";
import { isSelected, type Selection, SHARED_TOPICS } from "./options.ts";

/** Three reports. A shorter failure or silence may be a leader change. */
const GRACE_MS = 15_000;
/** With the topics' entries, these must fit into one report. */
const NAMED_COUNT = 50;
const NAME_CHARACTERS = 256;

/** Times in this file are monotonic. */
export interface Fault {
  readonly name: string;
  readonly reason: string;
  readonly sinceMs: number;
}

/** One kind of thing that the copier copies in rounds. */
export class Rounds {
  /** Undefined until a round has succeeded. */
  #found: readonly Fault[] | undefined;
  #failure: Fault | undefined;
  #copiedAtMs: number;

  constructor(startMs: number) {
    this.#copiedAtMs = startMs;
  }

  /** A round that leaves `copiedAtMs` where it was may have done nothing, so it ends no failure. */
  onDone(faults: readonly Omit<Fault, "sinceMs">[], nowMs: number, copiedAtMs = nowMs): void {
    if (copiedAtMs > this.#copiedAtMs) {
      this.#copiedAtMs = copiedAtMs;
      this.#failure = undefined;
    } else if (copiedAtMs === -Infinity && faults.length === 0) return;
    const since = new Map(this.#found?.map(({ name, sinceMs }) => [name, sinceMs]));
    this.#found = faults.map((fault) => ({ sinceMs: since.get(fault.name) ?? nowMs, ...fault }));
  }

  onFailed(reason: string, nowMs: number): void {
    this.#failure = { name: "", reason, sinceMs: this.#failure?.sinceMs ?? nowMs };
  }

  /** Undefined while it is too early to tell. */
  faults(nowMs: number): readonly Fault[] | undefined {
    const [failure, found] = [this.#failure, this.#found];
    const named = found?.filter(({ name }) => name !== "") ?? [];
    if (failure !== undefined && nowMs - failure.sinceMs >= GRACE_MS) return [failure, ...named];
    if (nowMs - this.#copiedAtMs <= STALE_MS) return found;
    const reason =
      (failure ?? found?.find(({ name }) => name === ""))?.reason ??
      "no copy has finished for over a minute; it may be waiting for topics to catch up";
    return [{ name: "", reason, sinceMs: this.#copiedAtMs }, ...named];
  }
}

export interface CopierView {
  readonly sourceClusterId: ClusterId;
  readonly here: MirrorRequests["describe-mirrors"]["reply"];
  /** The controller's clock minus the copier's. */
  readonly clockOffsetMs: number;
}

export class Health {
  readonly #selection: Selection;
  readonly #kinds = new Map<string, Rounds>();
  #reported = new Set<string>();

  constructor(selection: Selection) {
    this.#selection = selection;
  }

  watch(kind: string, nowMs: number): Rounds {
    const rounds = new Rounds(nowMs);
    this.#kinds.set(kind, rounds);
    return rounds;
  }

  /** Undefined if there is nothing to store. */
  change(
    { clockOffsetMs, here, sourceClusterId }: CopierView,
    nowMs: number,
  ): UncopiedChange | undefined {
    const selects = (topic: string): boolean => isSelected(this.#selection, topic);
    const mirrors = here.mirrors
      .filter((one) => isMirror(one) && one.source?.clusterId === sourceClusterId)
      .map(({ name }) => name);
    const copierTopic = mirrors.find((name) => selects(name) && !SHARED_TOPICS.has(name)) ?? "";
    const faults = new Map([...this.#kinds].map(([kind, rounds]) => [kind, rounds.faults(nowMs)]));
    const entries = [...faults].flatMap(([kind, found = []]) =>
      bounded(found).map(
        ({ name, reason, sinceMs }): UncopiedEntry => ({
          kind,
          name,
          sourceClusterId,
          reason: shortened(reason, UNCOPIED_LIMITS.reasonCharacters),
          sinceMs: Math.max(0, Math.floor(sinceMs + clockOffsetMs)),
          reportedMs: 0,
          copierTopic,
        }),
      ),
    );
    const isOwn = (entry: UncopiedEntry): boolean =>
      this.#reported.has(uncopiedKey(entry)) ||
      (entry.kind === "topic" && entry.name !== "" && selects(entry.name)) ||
      (Math.abs(here.nowMs - entry.reportedMs) > GRACE_MS &&
        (selects(entry.copierTopic) || !mirrors.includes(entry.copierTopic)));
    const current = new Set(entries.map(uncopiedKey));
    const cleared = (here.uncopied ?? [])
      .filter((entry) => entry.sourceClusterId === sourceClusterId && isOwn(entry))
      .filter(({ kind }) => !faults.has(kind) || faults.get(kind) !== undefined)
      .map(uncopiedKey)
      .filter((key) => !current.has(key));
    this.#reported = current;
    return entries.length + cleared.length === 0 ? undefined : { entries, cleared };
  }
}

/** A name that cannot have its own entry joins the `reasons` in the entry without a name. */
export function companionFaults(
  reasons: readonly string[] = [],
  byName: ReadonlyMap<string, string> = new Map(),
): Omit<Fault, "sinceMs">[] {
  const faults: Omit<Fault, "sinceMs">[] = [];
  const rest = [...reasons];
  for (const [name, reason] of [...byName].sort(([left], [right]) => compareText(left, right))) {
    const fits = name !== "" && JSON.stringify(name).length <= NAME_CHARACTERS;
    if (fits && faults.length < NAMED_COUNT) faults.push({ name, reason });
    else rest.push(reason);
  }
  return rest.length === 0 ? faults : [{ name: "", reason: rest.join("; ") }, ...faults];
}

function bounded(faults: readonly Fault[]): readonly Fault[] {
  const rest = faults.slice(UNCOPIED_LIMITS.topicsCount);
  if (rest.length === 0) return faults;
  const reason = `${rest.length} more, which \`ottla mirror run --dry-run\` lists: ${rest.map(({ name }) => name).join(", ")}`;
  return [{ name: "", reason, sinceMs: rest[0]!.sinceMs }, ...faults.slice(0, -rest.length)];
}

export function shortened(text: string, mostCharacters: number): string {
  return text.length <= mostCharacters ? text : `${text.slice(0, mostCharacters - 3)}...`;
}
