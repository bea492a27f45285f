/** The files that a schema may import without a reference. */
import type { DescFile } from "@bufbuild/protobuf";
import type { FileDescriptorProto } from "@bufbuild/protobuf/wkt";
import { library } from "../library.ts";

/** Numbers the fields from 1. */
function message(name: string, fields: string, nested = ""): string {
  const numbered = fields.split(", ").map((field, index) => `${field} = ${index + 1};`);
  return `message ${name} { ${numbered.join(" ")} ${nested} }`;
}

/** Numbers the values from 0. */
function enumeration(name: string, values: string): string {
  return `enum ${name} { ${values
    .split(" ")
    .map((value, index) => `${value} = ${index};`)
    .join(" ")} }`;
}

const imports = (name: string): string => `import "google/protobuf/${name}.proto";`;

const GOOGLE_TYPES = {
  calendar_period: enumeration(
    "CalendarPeriod",
    "CALENDAR_PERIOD_UNSPECIFIED DAY WEEK FORTNIGHT MONTH QUARTER HALF YEAR",
  ),
  color:
    imports("wrappers") +
    message("Color", "float red, float green, float blue, google.protobuf.FloatValue alpha"),
  date: message("Date", "int32 year, int32 month, int32 day"),
  datetime:
    imports("duration") +
    message(
      "DateTime",
      "int32 year, int32 month, int32 day, int32 hours, int32 minutes, int32 seconds, int32 nanos",
      "oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; }",
    ) +
    message("TimeZone", "string id, string version"),
  dayofweek: enumeration(
    "DayOfWeek",
    "DAY_OF_WEEK_UNSPECIFIED MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY",
  ),
  decimal: message("Decimal", "string value"),
  expr: message("Expr", "string expression, string title, string description, string location"),
  fraction: message("Fraction", "int64 numerator, int64 denominator"),
  interval:
    imports("timestamp") +
    message("Interval", "google.protobuf.Timestamp start_time, google.protobuf.Timestamp end_time"),
  latlng: message("LatLng", "double latitude, double longitude"),
  localized_text: message("LocalizedText", "string text, string language_code"),
  money: message("Money", "string currency_code, int64 units, int32 nanos"),
  month: enumeration(
    "Month",
    "MONTH_UNSPECIFIED JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER",
  ),
  phone_number: `message PhoneNumber {
    oneof kind { string e164_number = 1; ShortCode short_code = 2; }
    string extension = 3;
    ${message("ShortCode", "string region_code, string number")}
  }`,
  postal_address: message(
    "PostalAddress",
    "int32 revision, string region_code, string language_code, string postal_code, string sorting_code, string administrative_area, string locality, string sublocality, repeated string address_lines, repeated string recipients, string organization",
  ),
  quaternion: message("Quaternion", "double x, double y, double z, double w"),
  timeofday: message("TimeOfDay", "int32 hours, int32 minutes, int32 seconds, int32 nanos"),
};

const META = [
  `package confluent; ${imports("descriptor")}`,
  message(
    "Meta",
    "string doc, map<string,string> params, repeated string tags, repeated Rule rules",
  ),
  message("Rule", "string name, string doc, string expr, string sql"),
  ...Object.entries({
    File: "file",
    Message: "message",
    Field: "field",
    Enum: "enum",
    EnumValue: "enum_value",
  }).map(([kind, name]) => `extend google.protobuf.${kind}Options { Meta ${name}_meta = 1088; }`),
].join("\n");
const DECIMAL = `package confluent.type; ${message("Decimal", "bytes value, uint32 precision, int32 scale")}`;
const VARIANT = `package confluent.type; ${message("Variant", "bytes metadata, bytes value")}`;

const TEXTS = new Map<string, string>([
  ...Object.entries(GOOGLE_TYPES).map(([name, text]): [string, string] => [
    `google/type/${name}.proto`,
    `package google.type; ${text}`,
  ]),
  ["confluent/meta.proto", META],
  ["confluent/type/decimal.proto", DECIMAL],
  ["confluent/types/decimal.proto", DECIMAL],
  ["confluent/type/variant.proto", VARIANT],
]);

export function builtInText(name: string): string | undefined {
  return TEXTS.has(name) ? `syntax = "proto3"; ${TEXTS.get(name)}` : undefined;
}

/** The files below `google/protobuf`. */
export function wellKnownFile(name: string): FileDescriptorProto | undefined {
  const exported = `file_${name.replace(/\.proto$/, "").replaceAll("/", "_")}`;
  const file = (library("bufWellKnown") as unknown as Record<string, DescFile | undefined>)[
    exported
  ];
  return file?.proto.name === name ? file.proto : undefined;
}
