/** Subject names. `:.context:name` is a subject in a context, and each context has its own ids. */
import { RegistryError } from "./errors.ts";
import { REGISTRY_LIMITS } from "./limits.ts";

export const DEFAULT_CONTEXT = ".";

export function splitSubject(subject: string): { readonly context: string; readonly name: string } {
  if (!subject.startsWith(":.")) return { context: DEFAULT_CONTEXT, name: subject };
  const end = subject.indexOf(":", 1);
  if (end < 0) return { context: subject.slice(1), name: "" };
  return { context: subject.slice(1, end), name: subject.slice(end + 1) };
}

export function contextOf(subject: string): string {
  return splitSubject(subject).context;
}

export function joinSubject(context: string, name: string): string {
  return context === DEFAULT_CONTEXT ? name : `:${context}:${name}`;
}

/** The one spelling of a subject. Without a context of its own, it belongs to `context`. */
export function qualify(subject: string, context = DEFAULT_CONTEXT): string {
  if (!subject.startsWith(":.")) return joinSubject(context, subject);
  const split = splitSubject(subject);
  return joinSubject(split.context, split.name);
}

/** Checks a name that is about to be stored. Only settings may name a bare context. */
export function checkSubject(subject: string, mayBeContext = false): void {
  const { subjectCharacters } = REGISTRY_LIMITS;
  if (subject.length > subjectCharacters) {
    const message = `the subject has ${subject.length} characters; the limit is ${subjectCharacters}`;
    throw new RegistryError("invalidSubject", message);
  }
  const { name } = splitSubject(subject);
  const isReserved = ["*", "__GLOBAL", "__EMPTY"].includes(name) || name.startsWith(":.");
  if (isReserved || /[\p{Cc}\p{Cs}]/u.test(subject) || (name === "" && !mayBeContext)) {
    const message = `the subject is ${JSON.stringify(subject)}; expected a name without control characters, other than *, __GLOBAL and __EMPTY`;
    throw new RegistryError("invalidSubject", message);
  }
}

/** A prefix selects within its context. `:*:` selects in all contexts. */
export function hasPrefix(subject: string, prefix: string): boolean {
  const { context, name } = splitSubject(subject);
  if (prefix.startsWith(":*:")) return name.startsWith(prefix.slice(3));
  const wanted = splitSubject(prefix);
  return context === wanted.context && name.startsWith(wanted.name);
}
