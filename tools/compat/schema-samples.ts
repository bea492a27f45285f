/** One order, and its schema in each format. */
import type { Schema } from "../../src/client/schema/index.ts";

export const ORDER = { id: "order-1", quantity: 3, tags: ["gift", "größe"], total: { cents: 450 } };

export const MONEY: Schema = {
  schemaType: "PROTOBUF",
  schema: 'syntax = "proto3";\npackage shop;\nmessage Money { int32 cents = 1; }\n',
};

export const SCHEMAS: readonly Schema[] = [
  {
    schemaType: "AVRO",
    schema: JSON.stringify({
      type: "record",
      name: "Order",
      namespace: "shop",
      fields: [
        { name: "id", type: "string" },
        { name: "quantity", type: "int" },
        { name: "tags", type: { type: "array", items: "string" } },
        {
          name: "total",
          type: { type: "record", name: "Money", fields: [{ name: "cents", type: "int" }] },
        },
      ],
    }),
  },
  {
    schemaType: "JSON",
    schema: JSON.stringify({
      $schema: "http://json-schema.org/draft-07/schema#",
      title: "Order",
      type: "object",
      properties: {
        id: { type: "string" },
        quantity: { type: "integer" },
        tags: { type: "array", items: { type: "string" } },
        total: { type: "object", properties: { cents: { type: "integer" } } },
      },
    }),
  },
  {
    schemaType: "PROTOBUF",
    schema: `syntax = "proto3";
package shop;
import "money.proto";
message Order {
  string id = 1;
  int32 quantity = 2;
  repeated string tags = 3;
  Money total = 4;
}
`,
    references: [{ name: "money.proto", subject: "money.proto", version: 1 }],
  },
];

function field(name: string, number: number, type: string, more: object = {}): object {
  return { name, number, type: `TYPE_${type}`, label: "LABEL_OPTIONAL", ...more };
}

/** The two Protobuf files as generated code holds them: a `FileDescriptorSet`, in JSON. */
export const DESCRIPTORS = {
  file: [
    {
      name: "money.proto",
      package: "shop",
      syntax: "proto3",
      messageType: [{ name: "Money", field: [field("cents", 1, "INT32")] }],
    },
    {
      name: "order.proto",
      package: "shop",
      syntax: "proto3",
      dependency: ["money.proto"],
      messageType: [
        {
          name: "Order",
          field: [
            field("id", 1, "STRING"),
            field("quantity", 2, "INT32"),
            field("tags", 3, "STRING", { label: "LABEL_REPEATED" }),
            field("total", 4, "MESSAGE", { typeName: ".shop.Money" }),
          ],
        },
      ],
    },
  ],
};
