/** The warnings of a restore. */
import type { ClusterId } from "../../../../core/model/ids.ts";
import { OFFSETS_TOPIC, SCHEDULED_TOPIC } from "../../../../core/model/internal-topics.ts";
import { SCHEMAS_TOPIC } from "../../../../core/model/schemas-topic.ts";
import { describeOffsets, type Finding } from "./findings.ts";
import type { Lack, LackKind } from "./inventory.ts";

const NAMES_COUNT = 5;

const LACKS: Readonly<Record<LackKind, string>> = {
  topic: "topics that this point lacks",
  empty: "topics without records that this point lacks",
  replaced: "the earlier records of topics that were deleted and created again",
  restored: "the originals, perhaps with other records, of topics that were restored since",
  excluded: "the records of topics that are no longer backed up",
  truncated: "records that were later lost from the end of",
  purged: "records that were later deleted from the start of",
  user: "users that this point lacks",
  acl: "ACLs that this point lacks",
};

const CONSEQUENCES: ReadonlyMap<string, string> = new Map([
  [
    OFFSETS_TOPIC,
    "groups and queues may have older positions or none; check them before consumers start",
  ],
  [
    SCHEDULED_TOPIC,
    "scheduled records may be lost, and delivered or cancelled ones may be delivered again",
  ],
  [SCHEMAS_TOPIC, "schemas may be lost; if the registry is read-only, run ottla schema adopt"],
]);

/** No note if there are no names. */
export function listed(sentence: string, names: readonly string[]): string[] {
  const more = names.length - NAMES_COUNT;
  const shown = names.slice(0, NAMES_COUNT).join(", ");
  return names.length === 0 ? [] : [`${sentence}: ${shown}${more > 0 ? ` and ${more} more` : ""}`];
}

/** One note for each sentence, with the names that it applies to. */
export function grouped(pairs: readonly (readonly [sentence: string, name: string])[]): string[] {
  const names = new Map<string, Set<string>>();
  for (const [sentence, name] of pairs)
    names.set(sentence, (names.get(sentence) ?? new Set<string>()).add(name));
  return [...names].flatMap(([sentence, some]) => listed(sentence, [...some]));
}

export function lackNotes(lacks: readonly Lack[], otherCluster?: ClusterId): string[] {
  const whose = otherCluster === undefined ? "" : ` of cluster ${otherCluster}`;
  return grouped(
    lacks.map(({ kind, name, point }) => [`point ${point}${whose} has ${LACKS[kind]}`, name]),
  );
}

export function retentionNotes(expiring: readonly Finding[]): string[] {
  return grouped(
    expiring.map((finding) => {
      const options = finding.reason
        .split(" and ")
        .map((one) => `--config ${one.split("=")[0]}=-1`);
      const sentence = `unless you add ${options.join(" ")}, retention will delete the records beyond ${finding.reason}`;
      return [sentence, describeOffsets(finding)];
    }),
  );
}

export function missingNotes(
  missing: readonly Finding[],
  isCompacted: (topic: string) => boolean,
): string[] {
  return grouped(
    missing.map(({ topic }) => {
      const usual = isCompacted(topic)
        ? "keys may have older values, and deleted keys may be back"
        : "consumers skip them";
      return [`offsets are missing, so ${CONSEQUENCES.get(topic) ?? usual}`, topic];
    }),
  );
}

export function ownClockNote(nowMs: number): string {
  return `the target has no confirmed cluster time, so the group offsets get this machine's, ${new Date(nowMs).toISOString()}; if that is behind, they expire early`;
}
