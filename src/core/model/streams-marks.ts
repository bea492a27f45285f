/** What tells the group of a streams application from other groups, for the SDK and for coordinators. */

export const ASSIGNOR_NAME = "ottla-streams";
export const LEDGER_SUFFIX = "-streams.ledger";
export const KEPT_SUFFIX = "-streams.kept";
/** The first word of the metadata of an application's commits. */
export const NOTES_MARK = "streams/1";

interface Commit {
  readonly offset: number;
  readonly metadata: string;
}

/** An operator may have deleted the group or moved its offsets, so these topics count too. */
export function ownTopicsOf(applicationId: string): readonly string[] {
  return [applicationId + LEDGER_SUFFIX, applicationId + KEPT_SUFFIX];
}

/** The application whose ledger or kept records a topic has, judging by its name. */
export function applicationOfTopic(topic: string): string | undefined {
  const suffix = [LEDGER_SUFFIX, KEPT_SUFFIX].find((each) => topic.endsWith(each));
  return suffix && topic.slice(0, -suffix.length);
}

/** An offset that an operator has set has no notes. */
export function hasNotes(metadata: string): boolean {
  return metadata.split(" ", 1)[0] === NOTES_MARK;
}

/** It names its offset, so that an operator who moves the offset and keeps the metadata is obeyed. */
export function startNote(offset: number): string {
  return `streams/start ${offset}`;
}

export function isStart({ metadata, offset }: Commit): boolean {
  return metadata === startNote(offset);
}

export function isApplicationCommit(commit: Commit): boolean {
  return commit.metadata !== "" && (hasNotes(commit.metadata) || isStart(commit));
}
