/** How subjects, schema types and compatibility levels are named and addressed. */
import type { SchemaType } from "../../lib/contract.ts";
import { fitsInPath, href, type Query } from "../../lib/router.ts";

export const TYPE_NAMES: Readonly<Record<SchemaType, string>> = {
  AVRO: "Avro",
  JSON: "JSON Schema",
  PROTOBUF: "Protobuf",
};

export const LEVELS: Readonly<Record<string, string>> = {
  BACKWARD: "A new version must read data of the latest one. Upgrade consumers first.",
  BACKWARD_TRANSITIVE: "A new version must read data of all earlier ones. Upgrade consumers first.",
  FORWARD: "The latest version must read data of a new one. Upgrade producers first.",
  FORWARD_TRANSITIVE: "All earlier versions must read data of a new one. Upgrade producers first.",
  FULL: "A new version and the latest one must read each other's data. Upgrade in any order.",
  FULL_TRANSITIVE: "All versions must read each other's data. Upgrade in any order.",
  NONE: "Any valid schema is accepted, even if it breaks consumers.",
};

/** Browsers remove `.` and `..` from a path, so these subjects are written with their context. */
const inPath = (subject: string): string => (fitsInPath(subject) ? subject : `:.:${subject}`);

export const segmentOf = (subject: string): string => encodeURIComponent(inPath(subject));

export const subjectHref = (subject: string, query?: Query): string =>
  href(["schemas", inPath(subject)], query);
