/** The routes that import a file in parts: check every part first, and then write each once. */

import { OttlaError } from "../../../../core/model/errors.ts";
import {
  checkImport,
  nextCursor,
  undisputed,
  writeImport,
} from "../../../services/gateway/import.ts";
import { decodeImportCursor, encodeImportCursor } from "../../../services/gateway/import-cursor.ts";
import { invalid } from "../../errors.ts";
import { bodyText } from "../../json-body.ts";
import { requireQuota } from "../../quota.ts";
import { countsAsInternal } from "../internal.ts";
import {
  CheckedImportPart,
  ImportCheckQuery,
  ImportPart,
  ImportQuery,
  NewRecord,
} from "../produce-contract.ts";
import { importDoubts } from "../records/careful-write.ts";
import { collectRecords, NDJSON_TYPE, recordsOfDump } from "../records/record-input.ts";
import { type Call, type Route, route } from "../route.ts";

export const IMPORT_ROUTES: readonly Route[] = [
  route({
    method: "POST",
    path: "/topics/{topic}/import/check",
    api: "records",
    name: "checkImport",
    summary: "Check lines of a dump without writing them, and get the cursor that starts an import",
    query: ImportCheckQuery,
    accepts: { [NDJSON_TYPE]: NewRecord },
    response: CheckedImportPart,
    handle: async (call) => {
      const { records, target } = await checked(call);
      const doubts = await importDoubts(call.exchange, target.topic, records);
      const cursor = encodeImportCursor(await nextCursor(target));
      return { records: records.length, cursor, doubts };
    },
  }),
  route({
    method: "POST",
    path: "/topics/{topic}/import",
    api: "records",
    name: "import",
    summary: "Write lines of a dump. Repeating the request with its cursor writes no record twice",
    query: ImportQuery,
    accepts: { [NDJSON_TYPE]: NewRecord },
    response: ImportPart,
    handle: async (call) => {
      await requireQuota(call.exchange, "producer_byte_rate");
      const cursor = decodeImportCursor(call.query.cursor);
      const { records, target } = await checked(call);
      // Nothing may fail after the write, because a status below 500 promises that nothing was written.
      const next = await nextCursor(target, cursor);
      await writeImport(target, records, cursor);
      return { records: records.length, cursor: encodeImportCursor(next) };
    },
  }),
];

async function checked({
  exchange,
  gateway,
  params: { topic },
  query,
}: Call<"topic", ImportCheckQuery>) {
  const denied = exchange.broker.refusal("Produce", "write", "topic", topic);
  if (denied !== undefined) throw new OttlaError(denied.code, denied.message);
  if (countsAsInternal(topic)) {
    throw invalid("topic", topic, "expected a topic that is not internal");
  }
  const text = await bodyText(exchange, [NDJSON_TYPE]);
  const most = exchange.context.limits.recordsCount;
  const given = await collectRecords(exchange, recordsOfDump(text, most, query));
  const target = { gateway, caller: exchange.caller, topic };
  const records = query.keepPartitions === undefined ? await undisputed(target, given) : given;
  await checkImport(target, records);
  return { records, target };
}
