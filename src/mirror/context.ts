/** What the parts of the copier share. */
import type { Offset, TopicId } from "../core/model/ids.ts";
import type { Ports } from "../ports/ports.ts";
import type { MirrorSource } from "./source/source.ts";
import type { MirrorTarget } from "./target.ts";

export interface MirrorContext {
  readonly ports: Pick<Ports, "clock" | "timers" | "codecs">;
  readonly source: MirrorSource;
  readonly target: MirrorTarget;
}

/** A topic that is being copied. The fields follow the copy. */
export interface CopiedTopic {
  readonly name: string;
  readonly sourceId: TopicId;
  readonly topicId: TopicId;
  /** The mirror's committed end in each partition; -1 until it is known. */
  readonly endOffsets: readonly Offset[];
  /** The mirror has all that the source had at this monotonic time; -Infinity until then. */
  readonly caughtUpAtMs: number;
  /** When the copy last skipped purged repartition records. Only other topics have their results. */
  readonly purgedAtMs?: number;
}

export interface CompanionResult {
  /** How many groups, ACLs or the like the mirror has from the source, or would get. */
  readonly count: number;
  /** One sentence for each thing that is left out or treated differently. */
  readonly warnings: readonly string[];
  /** From `follow`: those of the warnings that name something that should be copied and is not. */
  readonly uncopied?: readonly string[];
  /** From `follow`: further things that are not copied, with the reason for each name. */
  readonly uncopiedByName?: ReadonlyMap<string, string>;
  /** From `finish`: the obstacles that only the last copy shows. */
  readonly obstacles?: readonly string[];
}

/** Something that is copied beside the records, such as the groups' positions. */
export interface Companion {
  /** In the singular, such as "group". */
  readonly noun: string;
  /**
   * What the source had at this monotonic time is stored. A log start that the source got later must
   * wait, because a stored position may be below it.
   */
  readonly copiedAtMs?: number;
  /** Changes nothing. Rejects if an address or a right is wrong. */
  check(topics: readonly string[]): Promise<CompanionResult>;
  /**
   * Called about once a second, and again after it rejects. It sets its own pace, and may do nothing.
   * A rejection counts against the mirror's health until `copiedAtMs` rises, or without that field,
   * until a call resolves.
   */
  follow(topics: () => readonly CopiedTopic[]): Promise<CompanionResult>;
  /** One sentence for each reason why a promotion would lose or repeat something. */
  obstacles?(topics: readonly string[]): Promise<readonly string[]>;
  /** The last, complete copy before a promotion. The topics have caught up. */
  finish(topics: readonly CopiedTopic[]): Promise<CompanionResult>;
}
