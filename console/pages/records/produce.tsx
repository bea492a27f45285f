/** Writes or schedules one record: a new one, or a copy of `original` that may be edited first. */
import type { ComponentChildren, VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { confirmationRequired, type RequestError } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import { type Options, piped } from "../../lib/command-line.ts";
import type { RecordSchema, TopicRecord } from "../../lib/contract.ts";
import { isJson } from "../../lib/json-text.ts";
import { done, nothingToDo, type Result, refused } from "../../lib/results.ts";
import { setParams } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Select, TextField } from "../../ui/fields.tsx";
import { Notice } from "../../ui/status.tsx";
import { REGISTRY_OPTION } from "../schemas/command.ts";
import { useSubjects } from "../schemas/subject-names.ts";
import { loadTemplate } from "../schemas/template/load.ts";
import { dumpContent } from "./dump.ts";
import { editableJson, encodeEdit, type Part, partOf, placementDoubt } from "./edit.ts";
import { base64Of, type Content, type Payload, recordKey, recordValue } from "./payload.ts";
import { ExactField, type Header, HeaderFields } from "./record-fields.tsx";
import { initialTiming, TimingFields, timingOptions } from "./timing.tsx";
import { prepareWrite, type Write } from "./write-once.ts";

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
  topic: string;
  original?: TopicRecord;
  /** Asks for the topic, and offers only later times. */
  scheduled?: boolean;
  onWritten?: () => void;
  children?: ComponentChildren;
}): VNode {
  const { scheduled = false } = props;
  const original = props.original && withBinaryFrames(props.original);
  const originalKey = (original && recordKey(original).data) ?? "";
  const [target, setTarget] = useState(props.topic);
  const [key, setKey] = useState(originalKey);
  const [value, setValue] = useState((original && recordValue(original).data) ?? "");
  const [form, setForm] = useState<Form>(original ? formOf(recordValue(original)) : "text");
  const [headers, setHeaders] = useState<readonly Header[]>(original?.headers ?? []);
  const isAdded = ({ key: name }: Header): boolean =>
    original?.headers.some((header) => header.key === name) !== true;
  const [partition, setPartition] = useState("");
  const [timing, setTiming] = useState(() => initialTiming(scheduled ? "delay" : "now"));
  const schemaTopic = original ? props.topic : target;
  const { value: subjects = [], error: registryError } = useSubjects(schemaTopic);
  const [chosen, setChosen] = useState<{ key?: string; value?: string }>({});
  // A copy keeps its bytes unless a subject is chosen.
  const subjectOf = (part: Part): string => {
    const named = `${schemaTopic}-${part}`;
    return chosen[part] ?? (original === undefined && subjects.includes(named) ? named : "");
  };
  const [keySubject, valueSubject] = [subjectOf("key"), subjectOf("value")];
  // An edit keeps the original's schema, version and message, so no other subject is offered.
  const own = {
    key: original?.decodedKey === undefined ? undefined : original.keySchema,
    value: original?.decodedValue === undefined ? undefined : original.valueSchema,
  };
  const optionsOf = (schema: RecordSchema | undefined) =>
    ["", ...(schema?.subject ? [schema.subject] : subjects)].map(
      (name) => [name, name || "None"] as const,
    );
  const keySchema = keySubject === "" ? undefined : own.key;
  const valueSchema = valueSubject === "" ? undefined : own.value;
  function choose(part: Part, subject: string): void {
    setChosen({ ...chosen, [part]: subject });
    const stored = original && partOf(original, part);
    const json = stored && editableJson(stored);
    if (json === undefined || (subject === "") === (subjectOf(part) === "")) return;
    (part === "key" ? setKey : setValue)(subject === "" ? (stored?.data ?? "") : json);
    if (part === "value") setForm(subject === "" ? "base64" : "text");
  }
  const [templateError, setTemplateError] = useState<string>();
  function insert(part: Part): void {
    setTemplateError(undefined);
    loadTemplate(subjectOf(part)).then(
      (template) => {
        if (part === "key") return setKey(JSON.stringify(template));
        setValue(JSON.stringify(template, null, 2));
        setForm("text");
      },
      (error: Error) => setTemplateError(error.message),
    );
  }

  // Fields that were not edited keep their bytes, which the form cannot always express.
  const keepsKey = original !== undefined && key === originalKey;
  const keyEncoding = keySubject === "" ? (original?.keyEncoding ?? "text") : "text";
  const content: Content = {
    key: keepsKey ? original.key : key || null,
    keyEncoding,
    value: form === "null" ? null : value,
    valueEncoding: form === "base64" ? "base64" : "text",
    headers: headers.filter((header) => !isAdded(header) || header.key + header.value !== ""),
  };

  // The original's producer may have hashed its key differently, and a copy must follow it.
  const hasSameKey =
    keepsKey || (original !== undefined && key === editableJson(recordKey(original)));
  const home = hasSameKey && target === props.topic ? original?.partition : undefined;
  const chosenPartition = partition === "" ? home : Number(partition);

  const isLater = timing.kind !== "now";
  const when = timingOptions(timing);

  // A confirmation covers only the request and the doubts that were asked about.
  const asked = useRef({ request: "", kinds: [] as ("edit" | "key" | "write")[] });
  // A write whose outcome is unknown is repeated as it was, so that the broker recognizes it.
  const inDoubt = useRef<{ request: string; write: Write }>(undefined);
  async function run(confirm: boolean): Promise<Result> {
    const joined = headers.find(
      (header) => isAdded(header) && header.value === "" && /=|:\s/.test(header.key),
    );
    if (joined !== undefined) {
      return refused(`The header's name is "${joined.key}". Put its value into the value field.`);
    }
    const record = { ...content, partition: chosenPartition };
    // An edit is encoded beforehand, and the write encodes only with a subject's latest schema.
    const query = {
      keySubject: (!keySchema && keySubject) || null,
      valueSubject: (!valueSchema && valueSubject) || null,
    };
    const request = JSON.stringify([target, keySubject, valueSubject, timing, record]);
    if (asked.current.request !== request || !confirm) asked.current = { request, kinds: [] };
    const { kinds } = asked.current;
    const inexact: Part[] = [];
    for (const [part, schema] of [
      ["key", keySchema],
      ["value", valueSchema],
    ] as const) {
      const json = record[part] as string | null;
      if (original === undefined || schema === undefined || json === null) continue;
      const { bytes, isExact } = await encodeEdit(original, part, json);
      Object.assign(record, { [part]: bytes, [`${part}Encoding`]: "base64" });
      if (!isExact) inexact.push(part);
    }
    if (inexact.length > 0 && !kinds.includes("edit")) {
      kinds.push("edit");
      throw confirmationRequired(
        `Encoding the ${inexact.join(" and the ")} also changes bytes that you did not edit, such as the order of fields. To keep them, choose no subject and edit the Base64.`,
      );
    }
    const isPlacedByKey = chosenPartition === undefined && record.key !== null;
    if (original && isPlacedByKey && target === props.topic && !kinds.includes("key")) {
      const doubt = await placementDoubt(target, original);
      if (doubt !== undefined) {
        kinds.push("key");
        throw confirmationRequired(doubt);
      }
    }
    const write =
      inDoubt.current?.request === request
        ? inDoubt.current.write
        : await prepareWrite(target, timing);
    const failed = (error: RequestError): never => {
      const { code, status } = error;
      if (code === "CONFIRMATION_REQUIRED") kinds.push("write");
      if (status >= 400 && status < 500 && status !== 429) throw error;
      inDoubt.current = { request, write };
      if (status >= 500) error.message += ". The record may have been written.";
      error.message += " Sending it again unchanged does not write it twice.";
      throw error;
    };
    const {
      results: [result],
    } = await write(record, { careful: !kinds.includes("write"), ...query }).catch(failed);
    if (result === undefined || "error" in result) throw new Error(result?.error.message);
    // With a new id or a new time, only this click can have scheduled the earlier record.
    if (result.duplicate === true && timing.kind === "at" && timing.id !== "") {
      return nothingToDo(
        `${timing.id} has already been delivered to ${target} for this time, and is not delivered again. A further record needs another id or time.`,
      );
    }
    if (isLater) return done(`Scheduled a record for ${target}.`);
    return done(`Wrote offset ${result.offset} of partition ${result.partition} of ${target}.`);
  }
  const onDone = (): void => {
    setParams({ dialog: null, record: null });
    props.onWritten?.();
  };
  const flags = {
    partition: chosenPartition,
    "key-subject": keySubject || undefined,
    "value-subject": valueSubject || undefined,
    "value-version": valueSchema?.version ?? undefined,
    "message-name": valueSchema?.message,
    ...((keySubject || valueSubject) && REGISTRY_OPTION),
    ...when.flags,
  };
  const command =
    isLater && (timing.id !== "" || timing.kind === "cron")
      ? scheduleCommand(target, timing.id, content, flags)
      : commandFor(target, content, flags);
  const hasTemplate = { key: keySubject && !keySchema, value: valueSubject && !valueSchema };
  const timingFields = <TimingFields timing={timing} scheduled={scheduled} onChange={setTiming} />;
  const brokenJson = form === "text" && /^\s*[[{]/.test(value) && !isJson(value);
  return (
    <ActionDialog
      title={original ? "Send again" : scheduled ? "Schedule a record" : "Produce a record"}
      action={isLater ? "Schedule" : "Send"}
      // The command cannot choose a key's version, and respells the text of JSON Schema.
      command={keySchema || valueSchema?.type === "JSON" ? undefined : command}
      run={run}
      onDone={onDone}
    >
      {props.children}
      {(original || scheduled) && (
        <TextField label="Topic" required value={target} onChange={setTarget} />
      )}
      {scheduled && timingFields}
      <ExactField
        label={keyEncoding === "base64" ? "Key (base64)" : "Key"}
        value={key}
        onChange={setKey}
        hint={
          keySubject === ""
            ? "Optional. Its murmur2 hash chooses the partition, as in Java's client. kcat and librdkafka choose another."
            : 'Optional. JSON, such as "alice" with its quotes.'
        }
      />
      <ExactField
        label="Value"
        leastRows={5}
        disabled={form === "null"}
        value={value}
        onChange={setValue}
        hint={
          valueSubject !== ""
            ? `JSON, which the broker encodes with ${valueSchema ? `the original's schema, version ${valueSchema.version}` : "the latest schema"} of ${valueSubject}.`
            : brokenJson
              ? "This is not valid JSON. It is sent as typed."
              : undefined
        }
      />
      {(hasTemplate.key || hasTemplate.value) && (
        <div class="row">
          {hasTemplate.key && (
            <Button compact label="Insert key template" onClick={() => insert("key")} />
          )}
          {hasTemplate.value && (
            <Button compact label="Insert value template" onClick={() => insert("value")} />
          )}
        </div>
      )}
      {templateError && (
        <Notice tone="warn" alert>
          No template could be made: {templateError}
        </Notice>
      )}
      {registryError && (
        <Notice tone="warn">
          The subjects could not be loaded, so none can be chosen: {registryError.message}
        </Notice>
      )}
      {subjects.length > 0 && (
        <div class="fields">
          <Select
            label="Key subject"
            options={optionsOf(own.key)}
            value={keySubject}
            onChange={(subject) => choose("key", subject)}
          />
          <Select
            label="Value subject"
            options={optionsOf(own.value)}
            value={valueSubject}
            onChange={(subject) => choose("value", subject)}
          />
        </div>
      )}
      <div class="fields">
        <Select label="Format" options={FORMS} value={form} onChange={setForm} />
        <TextField
          label="Partition"
          min={0}
          placeholder={home === undefined ? "By key" : `${home}, as the original`}
          value={partition}
          onChange={setPartition}
        />
      </div>
      <HeaderFields headers={headers} onChange={setHeaders} />
      {!scheduled && timingFields}
    </ActionDialog>
  );
}

/** Bytes that name a schema may be valid UTF-8, but they cannot be edited as text. */
function withBinaryFrames(record: TopicRecord): TopicRecord {
  return {
    ...record,
    ...(record.keySchema && { key: base64Of(recordKey(record)), keyEncoding: "base64" }),
    ...(record.valueSchema && { value: base64Of(recordValue(record)), valueEncoding: "base64" }),
  };
}

/** The record as a value and options. Undefined unless each of its parts is one line of text. */
function plainForm(content: Content): { value: string; options: Options } | undefined {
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
  if (!plain) return undefined;
  const header = headers.map((each) => `${each.key}=${each.value}`);
  return { value, options: { key: (key as string | null) ?? undefined, header } };
}

/** A line of text goes in as it is. Anything else needs the JSON input format. */
function commandFor(topic: string, content: Content, flags: Options): string | undefined {
  const { value: input, options } = plainForm(content) ?? {
    value: jsonLine(content, flags),
    options: { input: "json" },
  };
  if (input.length > MAX_COMMAND_LENGTH) return undefined;
  return `${piped(input)} ${ottla("produce", [topic], { ...options, ...flags })}`;
}

/** Only `schedule create` takes an id, and it takes neither bytes nor a subject. */
function scheduleCommand(
  topic: string,
  id: string,
  content: Content,
  flags: Options,
): string | undefined {
  const plain = plainForm(content);
  const encodes = (flags["key-subject"] ?? flags["value-subject"]) !== undefined;
  if (plain === undefined || encodes || plain.value.length > MAX_COMMAND_LENGTH) return undefined;
  return ottla("schedule create", [topic, id], { ...flags, ...plain.options, value: plain.value });
}

/** The command takes a key or value that a subject encodes as JSON, not as a string. */
function jsonLine(content: Content, flags: Options): string {
  const members = Object.entries(dumpContent(content)).map(([name, value]) => {
    const embeds = flags[`${name}-subject`] !== undefined && typeof value === "string";
    return `"${name}":${embeds ? value.replace(/\s*\n\s*/g, " ") : JSON.stringify(value)}`;
  });
  return `{${members.join()}}`;
}
