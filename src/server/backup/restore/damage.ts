import { OttlaError } from "../../../core/model/errors.ts";

export function needsAllowMissing(problem: string): OttlaError {
  const advice = "put the object back, or add --allow-missing to restore everything else";
  return new OttlaError("REMOTE_OBJECT_DAMAGED", `${problem}; ${advice}`);
}
