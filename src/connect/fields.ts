/** Fields that several kinds of connector have. */
import type { z } from "zod";
import { checkTopicName } from "../client/topic-name.ts";
import { CONNECTOR_NAME } from "../core/model/connectors.ts";
import { checked, passing, refuse, text } from "../resources/files/fields.ts";
import { parseTableName, type TableName } from "./postgres/connection.ts";

export const connectorName: z.ZodType<string> = passing(text, (name) => {
  if (CONNECTOR_NAME.test(name)) return;
  const allowed = "up to 48 characters of a-z, 0-9 and -, starting with a letter";
  refuse(`name is ${JSON.stringify(name.slice(0, 80))}; expected ${allowed}`);
});

export const topicName: z.ZodType<string> = passing(text, checkTopicName);

export const tableName: z.ZodType<TableName> = text.transform(checked(parseTableName));
