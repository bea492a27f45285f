/** The results of changes to ACLs, users, quotas and limits. */
import type { ChangeOutcomes } from "../../../core/metadata/security-commands.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Verdict } from "../../../core/security/verdicts.ts";
import type { Out } from "../../../gen/ottla.codecs.js";
import { errorMessage } from "../calls/status.ts";

/** One refusal fails the whole call, so that no Allow is added without the Deny that came with it. */
export function accepted(field: string, verdicts: readonly Verdict[]): readonly Verdict[] {
  for (const [at, { refusal }] of verdicts.entries()) {
    if (refusal === undefined) continue;
    const start =
      verdicts.length === 1 ? "" : `${field}[${at}] is refused, so nothing was changed: `;
    throw new OttlaError("INVALID_REQUEST", start + refusal.message, { field: refusal.field });
  }
  return verdicts;
}

export function resultsOf(
  { errors, unchanged }: ChangeOutcomes,
  verdicts: readonly Verdict[] = [],
): Out.ItemResult[] {
  const same = new Set(unchanged);
  return errors.map((error, at) => ({
    error: errorMessage(error),
    changed: error === null && !same.has(at),
    warnings: verdicts[at]?.warnings ?? [],
  }));
}
