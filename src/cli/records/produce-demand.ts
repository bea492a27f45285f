/** What `ottla produce` checks if the topic demands a schema, and no option encodes that part. */
import { type RecordPart, readGuid, readId } from "../../core/model/schema-frames.ts";
import { type FrameRule, fieldsRefusal } from "../../core/record/schema-rule.ts";
import { type ClusterOptions, withAdmin } from "../common.ts";
import { UsageError } from "../output.ts";
import type { EncodingOptions } from "../schema/record-codec.ts";
import type { InputOptions, Parsed, RecordReader } from "./produce-input.ts";

type Options = ClusterOptions & EncodingOptions & InputOptions;

/**
 * Throws UsageError if the input is plain text. Other input may be encoded already, so the reader that is
 * returned reports each record without a schema id. Undefined if there is nothing to check.
 */
export async function demandingReader(
  reader: RecordReader,
  topic: string,
  options: Options,
): Promise<RecordReader | undefined> {
  // The sends report a missing topic or an unreachable cluster, and the leader checks them in any case.
  const [found] = await withAdmin(options, (admin) => admin.describeTopics([topic])).catch(
    () => [],
  );
  const parts = found?.demandsSchema?.filter((part) => options[`${part}Subject`] === undefined);
  if (parts === undefined || parts.length === 0) return undefined;
  const rule: Partial<Record<RecordPart, FrameRule>> = {};
  for (const part of parts) {
    const advice = `topic ${topic} demands a schema for each ${part}; give the ${part}s as JSON, and add --${part}-subject with their subject, such as ${topic}-${part}`;
    if (isPlainText(part, options)) throw new UsageError(advice);
    rule[part] = {
      refusal: (frame, _start, _end, isHeader) =>
        (readId(frame) ?? (isHeader ? readGuid(frame) : undefined)) === undefined
          ? `the ${part} has no schema id, and ${advice}`
          : undefined,
    };
  }
  const parse = (piece: Uint8Array): Parsed => {
    const parsed = reader.parse(piece);
    const reason = parsed.type === "record" ? fieldsRefusal(rule, parsed.record) : undefined;
    return reason === undefined ? parsed : { type: "invalid", reason };
  };
  return { ...reader, parse };
}

function isPlainText(part: RecordPart, options: Options): boolean {
  const { input, key, keySeparator, nullValue, raw } = options;
  if (input !== "lines" || raw === true) return false;
  return part === "key" ? (key ?? keySeparator) !== undefined : nullValue === undefined;
}
