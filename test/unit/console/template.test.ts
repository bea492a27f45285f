/** A template must be a value that the broker's own encoder accepts. */
import { describe, expect, it } from "vitest";
import { templateOf } from "../../../console/pages/schemas/template/template.ts";
import type { SchemaType } from "../../../src/core/model/schema-types.ts";
import { parseSchema } from "../../../src/schema/formats.ts";

const NOW_MS = 1_767_225_600_000;

function accepted(type: SchemaType, given: unknown, others: Record<string, unknown> = {}): unknown {
  const textOf = (each: unknown): string =>
    typeof each === "string" ? each : JSON.stringify(each);
  const references = Object.entries(others).map(([name, each]) => ({ name, schema: textOf(each) }));
  const parsed = parseSchema({ type, schema: textOf(given), references });
  const referenced = new Map(references.map(({ name, schema }) => [name, schema]));
  const text = JSON.stringify(templateOf(type, parsed.describe().text, referenced, NOW_MS));
  expect(() => parsed.encodeJson(text)).not.toThrow();
  return JSON.parse(text);
}

const record = (name: string, fields: Record<string, unknown>) => ({
  type: "record",
  name,
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
});

describe("the template of a schema", () => {
  it("has every field of an Avro record, and ends where a type contains itself", () => {
    const order = record("shop.Order", {
      at: { type: "long", logicalType: "timestamp-millis" },
      total: { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 },
      state: { type: "enum", name: "State", symbols: ["NEW", "PAID"] },
      before: "State",
      note: ["null", "string"],
      hash: { type: "fixed", name: "Hash", size: 2 },
      to: "geo.Address",
      tags: { type: "map", values: "boolean" },
      parent: ["null", "Order"],
      parts: { type: "array", items: "Order" },
    });
    expect(
      accepted("AVRO", order, { "geo.Address": record("geo.Address", { zip: "int" }) }),
    ).toEqual({
      at: NOW_MS,
      total: 0,
      state: "NEW",
      before: "NEW",
      note: "",
      hash: "00",
      to: { zip: 0 },
      tags: { key: false },
      parent: null,
      parts: [],
    });
    expect(accepted("AVRO", '"string"')).toBe("");
  });

  it("follows the references and presets of a JSON Schema", () => {
    const order = {
      properties: {
        id: { type: "integer", exclusiveMinimum: 0 },
        at: { type: "string", format: "date-time" },
        state: { enum: ["new", "paid"] },
        note: { oneOf: [{ type: "null" }, { type: "string", default: "none" }] },
        lines: { type: "array", items: { $ref: "#/definitions/line" } },
        to: { $ref: "address.json" },
        parent: { $ref: "#" },
      },
      allOf: [{ properties: { gift: { type: ["boolean", "null"] } } }],
      definitions: { line: { type: "object", properties: { price: { type: "number" } } } },
    };
    const address = { type: "object", properties: { zip: { type: "string" } } };
    expect(accepted("JSON", order, { "address.json": address })).toEqual({
      id: 1,
      at: "2026-01-01T00:00:00.000Z",
      state: "new",
      note: "none",
      lines: [{ price: 0 }],
      to: { zip: "" },
      gift: false,
    });
  });

  it("is of the first Protobuf message, with one field of each oneof", () => {
    const order = `syntax = "proto3"; package shop;
      import "geo.proto"; import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
      enum State { option allow_alias = true; NEW = 0; FRESH = 0; }
      message Order {
        reserved 20;
        int64 id = 1 [json_name = "a;}"];
        repeated Line lines = 2;
        map<int32, State> states = 3;
        oneof payment { string card = 4; string iban = 5; }
        google.protobuf.Timestamp at = 6;
        google.protobuf.BoolValue gift = 7;
        optional geo.Address to = 8;
        Order parent = 9;
        message Line { bytes sku = 1; }
      }
      message Line { bool other = 1; }`;
    const geo = 'syntax = "proto3"; package geo; message Address { string zip = 1; }';
    expect(accepted("PROTOBUF", order, { "geo.proto": geo })).toEqual({
      id: 0,
      lines: [{ sku: "" }],
      states: { 0: "NEW" },
      card: "",
      at: "2026-01-01T00:00:00.000Z",
      gift: false,
      to: { zip: "" },
    });
  });

  it("stays small for types that double at each level", () => {
    let type: unknown = record("T0", { leaf: "int" });
    for (let n = 1; n < 40; n++) type = record(`T${n}`, { left: type, right: `T${n - 1}` });
    const template = templateOf("AVRO", JSON.stringify(type), new Map(), NOW_MS);
    expect(JSON.stringify(template).length).toBeLessThan(100_000);
  });
});
