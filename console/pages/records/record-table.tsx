import type { VNode } from "preact";
import type { TopicRecord } from "../../lib/contract.ts";
import { dateTime, printable, size } from "../../lib/format.ts";
import { isJson, jsonTokens } from "../../lib/json-text.ts";
import { hrefWith } from "../../lib/router.ts";
import { Tokens } from "../../ui/code.tsx";
import { Badge } from "../../ui/status.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { subjectHref, TYPE_NAMES } from "../schemas/names.ts";
import { bytesOf, hex, type Payload, recordKey, recordValue } from "./payload.ts";

const PREVIEW_LENGTH = 200;

export const recordId = ({ partition, offset }: TopicRecord): string => `${partition}-${offset}`;
const recordHref = (record: TopicRecord): string => hrefWith({ record: recordId(record) });

/** The start of a payload, on one line. */
export function Preview({ payload }: { payload: Payload }): VNode {
  const { data, base64, schema, decoded } = payload;
  if (decoded !== undefined) {
    return (
      <bdi class="mono">
        <Tokens tokens={jsonTokens(decoded.slice(0, PREVIEW_LENGTH))} />
      </bdi>
    );
  }
  if (data === null || data === "") return <i class="soft">{data === null ? "null" : "empty"}</i>;
  if (base64 || schema)
    return (
      <>
        {schema?.subject ? <Badge tone="warn">Undecodable</Badge> : <Badge>Binary</Badge>}{" "}
        <span class="mono soft">{hex(bytesOf(payload, PREVIEW_LENGTH / 4))}</span>
      </>
    );
  const start = data.slice(0, PREVIEW_LENGTH);
  const json = /^\s*[[{]/.test(start) && isJson(data);
  return <bdi class="mono">{json ? <Tokens tokens={jsonTokens(start)} /> : printable(start)}</bdi>;
}

const SCHEMA_COLUMN: Column<TopicRecord> = {
  title: "Schema",
  whole: true,
  wideOnly: true,
  cell: ({ valueSchema: schema }) =>
    schema?.subject &&
    schema.type && (
      <a href={subjectHref(schema.subject, { version: schema.version })} title={schema.subject}>
        {TYPE_NAMES[schema.type].replace(" Schema", "")} v{schema.version}
      </a>
    ),
};

const columnsOf = (hasSchemas: boolean): readonly Column<TopicRecord>[] => [
  {
    title: "Time",
    sort: (row) => row.timestamp,
    whole: true,
    wideOnly: true,
    cell: ({ timestamp }) => <span class="soft">{dateTime(timestamp)}</span>,
  },
  {
    title: "Partition",
    sort: (row) => row.partition,
    number: true,
    narrowTitle: "Part.",
    cell: ({ partition }) => partition,
  },
  {
    title: "Offset",
    sort: (row) => row.offset,
    number: true,
    cell: (record) => (
      <a
        href={recordHref(record)}
        aria-label={`Offset ${record.offset} of partition ${record.partition}`}
      >
        {record.offset}
      </a>
    ),
  },
  {
    title: "Key",
    sort: (row) => recordKey(row).decoded ?? recordKey(row).data,

    cell: (record) => <Preview payload={recordKey(record)} />,
  },
  { title: "Value", cell: (record) => <Preview payload={recordValue(record)} /> },
  ...(hasSchemas ? [SCHEMA_COLUMN] : []),
  {
    title: "Size",
    sort: (row) => row.sizeBytes,
    number: true,
    wideOnly: true,
    cell: ({ sizeBytes }) => <span class="soft">{size(sizeBytes)}</span>,
  },
];

export function RecordTable({ records }: { records: readonly TopicRecord[] }): VNode {
  return (
    <div class="records">
      <Table
        label="List of records"
        columns={columnsOf(records.some(({ valueSchema }) => valueSchema?.subject))}
        rows={records}
        rowKey={recordId}
        rowHref={recordHref}
      />
    </div>
  );
}
