/** Writes one record: a new one, or a copy of `original` that may be edited first. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { path, send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import { quote } from "../../lib/command-line.ts";
import type { ProduceResponse, Topic, TopicRecord } from "../../lib/contract.ts";
import { isJson } from "../../lib/json-text.ts";
import { parsePairs } from "../../lib/pairs.ts";
import { setParams } from "../../lib/router.ts";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Select, TextField } from "../../ui/fields.tsx";
import { dumpContent } from "./dump.ts";
import { type Content, type Payload, recordKey, recordValue } from "./payload.ts";

type Form = "text" | "base64" | "null";

const FORMS = [
  ["text", "Text or JSON"],
  ["base64", "Base64"],
  ["null", "Null (tombstone)"],
] as const;
/** A longer record does not make a useful command line. */
const MAX_COMMAND_LENGTH = 20_000;

const formOf = ({ data, base64 }: Payload): Form =>
  data === null ? "null" : base64 ? "base64" : "text";

export function Produce(props: {
  topic: Topic;
  original?: TopicRecord;
  onWritten: () => void;
}): VNode {
  const { original } = props;
  const originalKey = (original && recordKey(original).data) ?? "";
  const originalHeaders = (original?.headers ?? [])
    .map(({ key, value }) => (value === null ? key : `${key}=${value}`))
    .join("\n");
  const [target, setTarget] = useState(props.topic.name);
  const [key, setKey] = useState(originalKey);
  const [value, setValue] = useState((original && recordValue(original).data) ?? "");
  const [form, setForm] = useState<Form>(original ? formOf(recordValue(original)) : "text");
  const [headers, setHeaders] = useState(originalHeaders);
  const [partition, setPartition] = useState("");

  // Fields that were not edited keep their bytes, which the form cannot always express.
  const keepsKey = original !== undefined && key === originalKey;
  const keyEncoding = original?.keyEncoding ?? "text";
  const isBinary = (name: string): boolean =>
    original?.headers.some((header) => header.key === name && header.encoding === "base64") ??
    false;
  const content: Content = {
    key: keepsKey ? original.key : key || null,
    keyEncoding,
    value: form === "null" ? null : value,
    valueEncoding: form === "base64" ? "base64" : "text",
    headers:
      original && headers === originalHeaders
        ? original.headers
        : parsePairs(headers).map(([name, text]) => ({
            key: name,
            value: text,
            encoding: isBinary(name) ? "base64" : "text",
          })),
  };

  async function run(): Promise<string> {
    const record = { ...content, partition: partition === "" ? undefined : Number(partition) };
    const {
      results: [result],
    } = await send<ProduceResponse>("POST", path`/topics/${target}/records`, record);
    if (result === undefined || "error" in result) throw new Error(result?.error.message);
    return `Wrote offset ${result.offset} of partition ${result.partition} of ${target}.`;
  }
  const onDone = (): void => {
    setParams({ dialog: null, record: null });
    props.onWritten();
  };
  const brokenJson = form === "text" && /^\s*[[{]/.test(value) && !isJson(value);
  return (
    <ActionDialog
      title={original ? "Send again" : "Produce a record"}
      action="Send"
      command={commandFor(target, content, partition)}
      run={run}
      onDone={onDone}
    >
      {original && <TextField label="Topic" required value={target} onChange={setTarget} />}
      <TextField
        label={keyEncoding === "base64" ? "Key (base64)" : "Key"}
        mono
        value={key}
        onChange={setKey}
        hint="Optional. Records with the same key go to the same partition."
      />
      <TextField
        label="Value"
        mono
        rows={5}
        disabled={form === "null"}
        value={value}
        onChange={setValue}
        hint={brokenJson ? "This is not valid JSON. It is sent as typed." : undefined}
      />
      <div class="fields">
        <Select label="Format" options={FORMS} value={form} onChange={setForm} />
        <TextField
          label="Partition"
          min={0}
          placeholder="By key"
          value={partition}
          onChange={setPartition}
        />
      </div>
      <TextField
        label="Headers"
        mono
        rows={2}
        placeholder="source=console"
        value={headers}
        onChange={setHeaders}
        hint="Optional. One name=value per line."
      />
    </ActionDialog>
  );
}

/** A line of text goes in as it is. Anything else needs the JSON input format. */
function commandFor(topic: string, content: Content, partition: string): string | undefined {
  const { key, value, headers } = content;
  const isLine = (text: unknown): text is string =>
    typeof text === "string" && /^[^\p{Cc}\ufeff]+$/u.test(text);
  const plain =
    isLine(value) &&
    content.valueEncoding === "text" &&
    (key === null || (isLine(key) && content.keyEncoding === "text")) &&
    headers.every(
      (header) =>
        header.encoding === "text" && /^[\w.-]+$/.test(header.key) && isLine(header.value),
    );
  const input = plain ? value : JSON.stringify(dumpContent(content));
  if (input.length > MAX_COMMAND_LENGTH) return undefined;
  const options = plain
    ? {
        key: (key as string | null) ?? undefined,
        header: headers.map((header) => `${header.key}=${header.value}`),
      }
    : { input: "json" };
  return `printf '%s\\n' ${quote(input)} | ${ottla("produce", [topic], { ...options, partition: partition || undefined })}`;
}
