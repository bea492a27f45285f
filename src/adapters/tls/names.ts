/** Reads the names in a certificate. ACLs that come from Kafka need the subject exactly as Java prints it. */

interface Element {
  readonly tag: number;
  readonly content: Buffer;
  /** With tag and length. */
  readonly encoded: Buffer;
}

const KEYWORDS: Readonly<Record<string, string>> = {
  "2.5.4.3": "CN",
  "2.5.4.6": "C",
  "2.5.4.7": "L",
  "2.5.4.8": "ST",
  "2.5.4.9": "STREET",
  "2.5.4.10": "O",
  "2.5.4.11": "OU",
  "0.9.2342.19200300.100.1.1": "UID",
  "0.9.2342.19200300.100.1.25": "DC",
};
const UTF8_STRING = 0x0c;
const BMP_STRING = 0x1e;
/** PrintableString, T61String, IA5String and GeneralString. */
const BYTE_STRINGS = [0x13, 0x14, 0x16, 0x1b];
const VERSION_TAG = 0xa0;
const EXTENSIONS_TAG = 0xa3;
const URI_TAG = 0x86;
const ALTERNATIVE_NAMES = "2.5.29.17";
/** The serial number, the signature algorithm, the issuer and the validity come before it. */
const SUBJECT_INDEX = 4;

/** RFC 2253: the last component first, and unknown attributes as numbers with a hexadecimal value. */
export function subjectOf(der: Buffer): string {
  return childrenOf(fieldsOf(der)[SUBJECT_INDEX])
    .map((component) => childrenOf(component).map(formatAttribute).join("+"))
    .reverse()
    .join(",");
}

export function urisOf(der: Buffer): readonly string[] {
  const [extensions] = childrenOf(fieldsOf(der).find(({ tag }) => tag === EXTENSIONS_TAG));
  const names = childrenOf(extensions)
    .map(childrenOf)
    .find(([id]) => oidOf(id) === ALTERNATIVE_NAMES);
  return childrenOf(childrenOf(names?.at(-1))[0])
    .filter(({ tag }) => tag === URI_TAG)
    .map(({ content }) => content.toString("latin1"));
}

function fieldsOf(der: Buffer): readonly Element[] {
  const [signed] = childrenOf(elementsOf(der)[0]);
  return childrenOf(signed).filter(({ tag }) => tag !== VERSION_TAG);
}

function formatAttribute(attribute: Element): string {
  const [type, value] = childrenOf(attribute);
  if (value === undefined) throw new Error("an attribute of the subject has no value");
  const oid = oidOf(type);
  const keyword = KEYWORDS[oid];
  const text = textOf(value);
  if (keyword === undefined || text === undefined) {
    return `${keyword ?? oid}=#${value.encoded.toString("hex")}`;
  }
  const escaped = text
    .replace(/[,=+<>#;"\\]/g, "\\$&")
    .replaceAll("\0", "\\00")
    .replace(/^[ \r]+|[ \r]+$/g, (spaces) => spaces.replace(/[ \r]/g, "\\$&"));
  return `${keyword}=${escaped}`;
}

function textOf({ tag, content }: Element): string | undefined {
  if (tag === UTF8_STRING) return content.toString("utf8");
  if (tag === BMP_STRING) return Buffer.from(content).swap16().toString("utf16le");
  return BYTE_STRINGS.includes(tag) ? content.toString("latin1") : undefined;
}

function oidOf(element: Element | undefined): string {
  const arcs: bigint[] = [];
  let arc = 0n;
  for (const byte of element?.content ?? []) {
    arc = (arc << 7n) | BigInt(byte & 0x7f);
    if (byte >= 0x80) continue;
    arcs.push(arc);
    arc = 0n;
  }
  const [both = 0n, ...rest] = arcs;
  const first = both < 80n ? both / 40n : 2n;
  return [first, both - first * 40n, ...rest].join(".");
}

function childrenOf(element: Element | undefined): readonly Element[] {
  return element === undefined ? [] : elementsOf(element.content);
}

/** Throws if the bytes are not DER. */
function elementsOf(bytes: Buffer): readonly Element[] {
  const elements: Element[] = [];
  for (let at = 0; at < bytes.length;) {
    const first = bytes.readUInt8(at + 1);
    const lengthBytes = first < 0x80 ? 0 : first - 0x80;
    const start = at + 2 + lengthBytes;
    const end = start + (first < 0x80 ? first : bytes.readUIntBE(at + 2, lengthBytes));
    if (end > bytes.length) throw new Error("the certificate is truncated");
    const tag = bytes.readUInt8(at);
    elements.push({ tag, content: bytes.subarray(start, end), encoded: bytes.subarray(at, end) });
    at = end;
  }
  return elements;
}
