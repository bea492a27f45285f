/** The contexts in subjects' names. `:.:` names the default context. */

/** Such as `:.staging:`, or empty if the subject names no context. */
export function contextPrefix(subject: string): string {
  return /^:\.[^:]*:/.exec(subject)?.[0] ?? "";
}

/** A subject that names no context belongs to that of `parent`. */
export function inContextOf(parent: string, subject: string): string {
  return contextPrefix(subject) === "" ? contextPrefix(parent) + subject : subject;
}
