/** The operations on an application's kept records, for the SDK and the HTTP API alike. */
import { OttlaError } from "../../../core/model/errors.ts";
import { ownTopicsOf } from "../../../core/model/streams-marks.ts";
import { isApplication, noApplication, readGroup } from "./application-list.ts";
import { type ChangeRequest, changeKept, noChange } from "./kept-change.ts";
import { openKept, type PageRequest, pageOf } from "./kept-log.ts";
import type { KeptChange, KeptRecordPage } from "./operations-types.ts";
import { findTopics, type Operator } from "./operator.ts";

export async function listKept<Shown>(
  operator: Operator,
  applicationId: string,
  request: PageRequest<Shown>,
): Promise<KeptRecordPage<Shown>> {
  const log = await openKept(operator, applicationId);
  if (log === undefined) await checkExists(operator, applicationId);
  return await pageOf(operator, log, request);
}

export async function change(
  operator: Operator,
  applicationId: string,
  request: ChangeRequest,
): Promise<KeptChange> {
  if (request.before !== undefined && request.topicId === undefined) {
    const message = `before is ${request.before}, but topicId (--topic-id) is missing; give both from the application's description, because the offset means other records after a reset`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "topicId" });
  }
  const log = await openKept(operator, applicationId);
  if (log !== undefined) return await changeKept(operator, applicationId, log.topic, request);
  await checkExists(operator, applicationId);
  return noChange(request);
}

/** A misspelt id must not look like an application without kept records. */
async function checkExists(operator: Operator, applicationId: string): Promise<void> {
  if (isApplication(await readGroup(operator, applicationId))) return;
  const topics = await findTopics(operator, ownTopicsOf(applicationId));
  if (topics.size === 0) throw noApplication(applicationId);
}
