import { inContextOf } from "../../client/schema/contexts.ts";
import { formatChanges } from "./changes.ts";
import { about, type CurrentSubject, type Plan, type Subject } from "./model.ts";

export function planSubject(plan: Plan, entry: Subject, found: CurrentSubject): void {
  const { absent, compatibility, id, schema } = entry;
  const { config, latestVersion, version } = found;
  const step = { entry, item: entry };
  const warn = (message: string): void => void plan.warnings.push(about(entry, message));
  if (absent) {
    if (latestVersion === undefined) return;
    plan.steps.push({ action: "delete-subject", ...step, text: `delete ${id}`, needs: "delete" });
    return;
  }
  const level = config?.compatibilityLevel;
  if (config === undefined) {
    warn("its compatibility level was not compared; that needs DescribeConfigs on the subject");
  } else if (level !== undefined && compatibility === undefined && Object.keys(config).length > 1) {
    const message = `its level cannot be removed without its other settings; write compatibility: ${level}`;
    plan.conflicts.push(about(entry, message));
  } else if (level !== compatibility) {
    const change = formatChanges(
      { compatibility: compatibility ?? null },
      { compatibility: level },
    );
    plan.steps.push({ action: "set-compatibility", ...step, text: `change ${id}: ${change}` });
  }
  if (schema === undefined) return;
  if (version === undefined) {
    const text = latestVersion === undefined ? `create ${id}` : `add a version to ${id}`;
    plan.steps.push({ action: "register-schema", ...step, text });
  } else if (version !== latestVersion) {
    const message = `the schema is version ${version}, and the registry also has the newer version ${latestVersion}`;
    warn(message);
    plan.drift.push(about(entry, message));
  }
}

/** Puts each subject after those that it references. Adds to `mistakes` if that is impossible. */
export function inReferenceOrder(subjects: readonly Subject[], mistakes: string[]): Subject[] {
  const byName = new Map(subjects.map((subject) => [subject.name, subject]));
  const [started, ordered] = [new Set<Subject>(), new Set<Subject>()];
  const visit = (entry: Subject): void => {
    if (started.has(entry)) return;
    started.add(entry);
    for (const { subject, version } of entry.references) {
      const other = byName.get(inContextOf(entry.name, subject));
      if (other === undefined) continue;
      visit(other);
      if (other.absent) {
        mistakes.push(
          about(entry, `it references ${subject}, which ${other.at()} deletes`, "references"),
        );
      } else if (version === undefined && !ordered.has(other)) {
        mistakes.push(
          about(
            entry,
            `its reference to ${subject} leads back to it; give a version`,
            "references",
          ),
        );
      }
    }
    ordered.add(entry);
  };
  subjects.forEach(visit);
  return [...ordered];
}
