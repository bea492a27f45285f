/** The requests and responses of `/api/v1` for schemas. */
import { z } from "zod";
import { flag, int, page, paging, search } from "./contract.ts";

export const SchemaType = z.enum(["AVRO", "JSON", "PROTOBUF"]);
export type SchemaType = z.infer<typeof SchemaType>;

export const SubjectsQuery = z.strictObject({
  ...paging,
  search,
  deleted: flag.default(false).describe("Include subjects whose versions are all soft-deleted"),
});

export const SubjectVersion = z.object({
  version: int,
  id: int,
  guid: z.string(),
  type: SchemaType,
  deleted: z.boolean(),
});
export type SubjectVersion = z.infer<typeof SubjectVersion>;

export const SubjectSummary = z.object({
  name: z.string(),
  latest: SubjectVersion.describe("A deleted one only if all are deleted"),
  versionsCount: int.describe("Without deleted versions"),
  compatibility: z.string().describe("The level that applies"),
  overridden: z.boolean().describe("The level is set on this subject"),
});
export type SubjectSummary = z.infer<typeof SubjectSummary>;

/** `GET /api/v1/subjects` */
export const SubjectPage = z.object({
  subjects: z.array(SubjectSummary),
  compatibility: z.string().describe("The level of subjects that have none of their own"),
  ...page,
});
export type SubjectPage = z.infer<typeof SubjectPage>;

/** `GET /api/v1/subjects/{subject}` */
export const Subject = SubjectSummary.extend({
  versions: z.array(SubjectVersion),
  settings: z.array(z.string()).describe("Set on this subject, and deleted with its last version"),
  revision: z.string().describe("For the parameter revision of the registry's DELETE"),
});
export type Subject = z.infer<typeof Subject>;

/** The schema that a key or value names. What the registry does not know is null. */
export const RecordSchema = z.object({
  id: int.nullable(),
  guid: z.string().nullable(),
  subject: z.string().nullable(),
  version: int.nullable(),
  type: SchemaType.nullable(),
  message: z.string().optional().describe("The indexes of a decoded Protobuf message, such as 1.0"),
  error: z.string().nullable().describe("Why the bytes could not be decoded"),
});
export type RecordSchema = z.infer<typeof RecordSchema>;

/** `POST /api/v1/subjects/{subject}/edit` */
export const Edit = z.strictObject({
  version: int.min(1).describe("Of the original's schema"),
  original: z.base64().describe("The stored key or value"),
  header: z.base64().optional().describe("Its schema id header, if it has one"),
  json: z.string().describe("The edited JSON text"),
});
export type Edit = z.infer<typeof Edit>;

export const Edited = z.object({
  bytes: z.base64().describe("To write in place of the original, with the same headers"),
  isExact: z.boolean().describe("False if bytes that were not edited have changed too"),
});
export type Edited = z.infer<typeof Edited>;
