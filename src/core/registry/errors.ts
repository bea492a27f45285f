/** Confluent's error codes. The HTTP status is the first three digits. */
import { type ErrorCode, OttlaError } from "../model/errors.ts";

export const REGISTRY_CODES = {
  forbidden: 40301,
  subjectNotFound: 40401,
  versionNotFound: 40402,
  schemaNotFound: 40403,
  subjectSoftDeleted: 40404,
  subjectNotSoftDeleted: 40405,
  versionSoftDeleted: 40406,
  versionNotSoftDeleted: 40407,
  noSubjectConfig: 40408,
  noSubjectMode: 40409,
  incompatible: 40901,
  /** Only Ottla has this code. */
  outdated: 40990,
  invalidSchema: 42201,
  invalidVersion: 42202,
  invalidConfig: 42203,
  invalidMode: 42204,
  notPermitted: 42205,
  referenced: 42206,
  idMismatch: 42207,
  invalidSubject: 42208,
  tooLarge: 42209,
  store: 50001,
  timeout: 50002,
  forwarding: 50003,
  noLeader: 50004,
} as const;

export type RegistryProblem = keyof typeof REGISTRY_CODES;

const OWN_CODES: Partial<Record<RegistryProblem, ErrorCode>> = {
  forbidden: "SUBJECT_AUTHORIZATION_FAILED",
  outdated: "PREVIEW_OUTDATED",
};

export class RegistryError extends OttlaError {
  readonly problem: RegistryProblem;
  readonly registryCode: number;
  /** A subject that the message names as `subject 'name'`, although the request did not. */
  readonly otherSubject: string | undefined;

  constructor(problem: RegistryProblem, message: string, otherSubject?: string) {
    const registryCode = REGISTRY_CODES[problem];
    const code = registryCode < 50_000 ? "INVALID_REQUEST" : "LEADER_NOT_AVAILABLE";
    super(OWN_CODES[problem] ?? code, message);
    this.problem = problem;
    this.otherSubject = otherSubject;
    this.registryCode = registryCode;
  }
}
