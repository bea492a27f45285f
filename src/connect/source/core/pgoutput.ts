/**
 * Decodes what PostgreSQL sends in logical replication (version 1 of `pgoutput`) and in a text COPY.
 * An LSN is a number, which is exact for the first 8 PiB of WAL.
 */

/** An update leaves out a large value that it did not change. */
export const UNCHANGED = undefined;
/** Each column as PostgreSQL prints it. */
export type Tuple = (string | null | typeof UNCHANGED)[];

export interface Column {
  readonly name: string;
  readonly typeOid: number;
  readonly typeModifier: number;
}

export interface Begin {
  readonly kind: "begin";
  /** Where the commit record starts. */
  readonly lsn: number;
  readonly timeUs: number;
  readonly xid: number;
}

export interface RowChange {
  readonly kind: "insert" | "update" | "delete";
  readonly oid: number;
  readonly lsn: number;
  /** Its columns outside the replica identity are null. */
  readonly before: Tuple | undefined;
  readonly after: Tuple | undefined;
}

export interface Relation {
  readonly kind: "relation";
  readonly oid: number;
  /** Whether its replica identity is FULL. */
  readonly logsWholeRows: boolean;
  readonly columns: readonly Column[];
}

export type Message =
  | Begin
  | RowChange
  | { readonly kind: "commit"; readonly endLsn: number }
  | Relation
  | { readonly kind: "truncate"; readonly oids: readonly number[]; readonly lsn: number }
  /** Between transactions, it says that all commits before `lsn` have been sent. */
  | {
      readonly kind: "keepalive";
      readonly lsn: number;
      readonly timeUs: number;
      readonly wantsReply: boolean;
    };

/** PostgreSQL counts microseconds from 2000. */
export function unixMsOf(timeUs: number): number {
  return Math.floor(timeUs / 1_000) + 946_684_800_000;
}

export function parseLsn(text: string): number {
  const [high = "", low = ""] = text.split("/");
  return Number.parseInt(high, 16) * 2 ** 32 + Number.parseInt(low, 16);
}

export function printLsn(lsn: number): string {
  return `${Math.floor(lsn / 2 ** 32).toString(16)}/${(lsn % 2 ** 32).toString(16)}`.toUpperCase();
}

/** An XLogData message has its tag, two LSNs and a time before its content. */
const CONTENT = 25;

/** Undefined for a message that changes nothing, such as a type's name. The result keeps none of the bytes. */
export function decodeMessage(bytes: Buffer): Message | undefined {
  const lsn = int64(bytes, 1);
  if (tagAt(bytes, 0) === "k")
    return { kind: "keepalive", lsn, timeUs: int64(bytes, 9), wantsReply: bytes[17] === 1 };
  const at = CONTENT + 1;
  switch (tagAt(bytes, CONTENT)) {
    case "B": {
      const xid = bytes.readUInt32BE(at + 16);
      return { kind: "begin", lsn: int64(bytes, at), timeUs: int64(bytes, at + 8), xid };
    }
    case "C":
      return { kind: "commit", endLsn: int64(bytes, at + 9) };
    case "R":
      return relationAt(bytes, at);
    case "I":
      return rowChange("insert", bytes, lsn);
    case "U":
      return rowChange("update", bytes, lsn);
    case "D":
      return rowChange("delete", bytes, lsn);
    case "T": {
      const length = bytes.readUInt32BE(at);
      const oids = Array.from({ length }, (_, index) => bytes.readUInt32BE(at + 5 + 4 * index));
      return { kind: "truncate", oids, lsn };
    }
    default:
      return undefined;
  }
}

function relationAt(bytes: Buffer, start: number): Relation {
  const afterNames = bytes.indexOf(0, bytes.indexOf(0, start + 4) + 1) + 1;
  let at = afterNames + 3;
  const columns = Array.from({ length: bytes.readUInt16BE(afterNames + 1) }, () => {
    const end = bytes.indexOf(0, at + 1);
    const name = bytes.toString("utf8", at + 1, end);
    at = end + 9;
    return { name, typeOid: bytes.readUInt32BE(end + 1), typeModifier: bytes.readInt32BE(end + 5) };
  });
  const logsWholeRows = tagAt(bytes, afterNames) === "f";
  return { kind: "relation", oid: bytes.readUInt32BE(start), logsWholeRows, columns };
}

function rowChange(kind: RowChange["kind"], bytes: Buffer, lsn: number): RowChange {
  let before: Tuple | undefined;
  let after: Tuple | undefined;
  for (let at = CONTENT + 5; at < bytes.length;) {
    const tuple: Tuple = new Array(bytes.readUInt16BE(at + 1));
    if (tagAt(bytes, at) === "N") after = tuple;
    else before = tuple;
    at += 3;
    for (let index = 0; index < tuple.length; index++) {
      const tag = tagAt(bytes, at++);
      if (tag === "t") {
        const start = at + 4;
        at = start + bytes.readUInt32BE(at);
        tuple[index] = bytes.toString("utf8", start, at);
      } else tuple[index] = tag === "n" ? null : UNCHANGED;
    }
  }
  return { kind, oid: bytes.readUInt32BE(CONTENT + 1), lsn, before, after };
}

function tagAt(bytes: Buffer, at: number): string {
  return String.fromCharCode(bytes[at]!);
}

function int64(bytes: Buffer, at: number): number {
  return bytes.readUInt32BE(at) * 2 ** 32 + bytes.readUInt32BE(at + 4);
}

const ESCAPES: Readonly<Record<string, string>> = {
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
};

/** One line of `COPY TO`, with its line feed. */
export function decodeCopyRow(bytes: Buffer): Tuple {
  const line = bytes.toString("utf8", 0, bytes.length - 1);
  const fields = line.split("\t");
  if (!line.includes("\\")) return fields;
  return fields.map((field) =>
    field === "\\N" ? null : field.replace(/\\(.)/gs, (_, sign: string) => ESCAPES[sign] ?? sign),
  );
}
