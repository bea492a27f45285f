/** Generates the OpenAPI 3.1 document of a route table. */
import { z } from "zod";
import { JSON_TYPE } from "../json-body.ts";
import * as accessContract from "./access-contract.ts";
import * as clusterContract from "./cluster-contract.ts";
import * as contract from "./contract.ts";
import * as groupsContract from "./groups-contract.ts";
import * as produceContract from "./produce-contract.ts";
import * as recordsContract from "./records-contract.ts";
import type { Route } from "./route.ts";
import * as subjectsContract from "./subjects-contract.ts";
import * as topicsContract from "./topics-contract.ts";
import * as transactionsContract from "./transactions-contract.ts";

export const BASE_PATH = "/api/v1";

type Json = Record<string, unknown>;

const CONTRACTS = [
  contract,
  accessContract,
  clusterContract,
  topicsContract,
  subjectsContract,
  groupsContract,
  transactionsContract,
  produceContract,
  recordsContract,
];

const NAMES = new Map<unknown, string>(
  CONTRACTS.flatMap((each) => Object.entries(each)).map(([name, each]) => [each, name]),
);

export function openApiDocument(routes: readonly Route[], version: string): Json {
  const schemas: Json = {};
  const content = (types: Readonly<Record<string, z.ZodType | undefined>>): Json => {
    const described: Json = {};
    for (const [mediaType, schema] of Object.entries(types)) {
      if (schema === undefined) continue;
      const name = NAMES.get(schema);
      if (name !== undefined) schemas[name] ??= jsonSchema(schema, "input");
      const $ref = `#/components/schemas/${name}`;
      described[mediaType] = {
        schema: name === undefined ? jsonSchema(schema, "input") : { $ref },
      };
    }
    return described;
  };
  const paths: Record<string, Json> = {};
  for (const each of routes) {
    const accepted = content({ [JSON_TYPE]: each.body, ...each.accepts });
    const answers = content({ [JSON_TYPE]: each.response, "text/event-stream": each.events });
    const isEmpty = Object.keys(answers).length === 0;
    const path = BASE_PATH + each.path;
    paths[path] ??= {};
    paths[path][each.method.toLowerCase()] = {
      operationId: each.name,
      summary: each.summary,
      ...(each.api !== undefined && { tags: [each.api] }),
      parameters: parametersOf(each),
      ...(Object.keys(accepted).length > 0 && {
        requestBody: { required: true, content: accepted },
      }),
      responses: {
        [isEmpty ? 204 : (each.status ?? 200)]: {
          description: "Success",
          ...(!isEmpty && { content: answers }),
        },
        default: {
          description: "Error",
          content: content({ [JSON_TYPE]: contract.ErrorResponse }),
        },
      },
    };
  }
  return { openapi: "3.1.0", info: { title: "Ottla", version }, paths, components: { schemas } };
}

function parametersOf({ headers = {}, path, query }: Route): readonly Json[] {
  const inPath = [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => {
    return { name, in: "path", required: true, schema: { type: "string" } };
  });
  const inHeader = Object.entries(headers).map(([name, description]) => {
    return { name, in: "header", required: false, schema: { type: "string", description } };
  });
  if (query === undefined) return [...inPath, ...inHeader];
  // Every query parameter is text on input. Its output form has the type that the text stands for.
  const { properties = {} } = jsonSchema(query, "output");
  const { required = [] } = jsonSchema(query, "input");
  const inQuery = Object.entries(properties).map(([name, schema]) => {
    return { name, in: "query", required: required.includes(name), schema };
  });
  return [...inPath, ...inQuery, ...inHeader];
}

function jsonSchema(schema: z.ZodType, io: "input" | "output"): z.core.JSONSchema.BaseSchema {
  const { $schema: _dialect, ...described } = z.toJSONSchema(schema, {
    io,
    // Generated clients would otherwise take offsets and times for 32-bit integers.
    override: ({ jsonSchema: each }) => {
      if (each.minimum === Number.MIN_SAFE_INTEGER) delete each.minimum;
      if (each.maximum !== Number.MAX_SAFE_INTEGER) return;
      delete each.maximum;
      each.format = "int64";
    },
  });
  return described;
}
