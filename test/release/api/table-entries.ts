/** Snapshot entries for the command, the .proto files, the metrics and the error codes. */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "commander";
import protobuf from "protobufjs";
import type * as Program from "../../../src/cli/program.ts";
import type * as Errors from "../../../src/core/model/errors.ts";
import type * as Metrics from "../../../src/core/model/metrics.ts";
import { importFrom } from "../builds.ts";
import type { Entry } from "./entry.ts";

export async function commandEntries(root: string): Promise<Entry[]> {
  const { makeProgram } = await importFrom<typeof Program>(root, "dist/cli/program.js");
  // The folder depends on the release.
  const file = ["dist/main/exit-codes.js", "dist/cli/exit-codes.js"].find((each) =>
    existsSync(join(root, each)),
  );
  const { EXIT } = await importFrom<{ EXIT: Record<string, number> }>(root, file!);
  const exitCodes = Object.values(EXIT).map((code): Entry => [`exit-code ${code}`, []]);
  return [...entriesOfCommand(makeProgram(), "command"), ...exitCodes];
}

function entriesOfCommand(command: Command, parent: string): Entry[] {
  const name = `${parent} ${command.name()}`;
  const shared = (input: { variadic: boolean; argChoices?: string[] | undefined }) => [
    ...(input.variadic ? ["variadic"] : []),
    ...(input.argChoices?.map((choice) => `choice ${choice}`) ?? []),
  ];
  return [
    [name, command.aliases().map((alias) => `alias ${alias}`)],
    ...command.registeredArguments.map(
      (argument, index): Entry => [
        `${name} <${index}>`,
        [...(argument.required ? [] : ["optional"]), ...shared(argument)],
      ],
    ),
    ...command.options.map(
      (option): Entry => [
        `${name} ${option.long ?? option.short}`,
        [
          ...(option.mandatory ? [] : ["optional"]),
          ...(option.required || option.optional ? ["with a value"] : []),
          ...(option.required ? [] : ["without a value"]),
          ...(option.short === undefined ? [] : [`short ${option.short}`]),
          ...(option.envVar === undefined ? [] : [`variable ${option.envVar}`]),
          ...shared(option),
        ],
      ],
    ),
    ...command.commands.flatMap((each) => entriesOfCommand(each, name)),
  ];
}

/** Includes the protocol between brokers, which a cluster of two releases depends on. */
export function protoEntries(root: string): Entry[] {
  const directory = join(root, "proto");
  const files = readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".proto"))
    .map((file) => join(directory, file));
  const definitions = new protobuf.Root().loadSync(files, { keepCase: true });
  definitions.resolveAll();
  return definitions.nestedArray.flatMap(entriesOfDefinition);
}

function entriesOfDefinition(definition: protobuf.ReflectionObject): Entry[] {
  const name = `proto ${definition.fullName.slice(1)}`;
  if (definition instanceof protobuf.Enum) {
    return Object.entries(definition.values).map(([key, id]) => [`${name}.${key}`, [`= ${id}`]]);
  }
  if (definition instanceof protobuf.Field) {
    const { id, partOf, repeated, resolvedType, type } = definition;
    const single = partOf === null ? "singular" : `oneof ${partOf.name}`;
    const list = definition instanceof protobuf.MapField ? `map by ${definition.keyType}` : single;
    return [[name, [`= ${id}`, repeated ? "repeated" : list, resolvedType?.fullName ?? type]]];
  }
  if (definition instanceof protobuf.Method) {
    const { requestStream, resolvedRequestType, resolvedResponseType, responseStream } = definition;
    const takes = `takes ${requestStream ? "stream " : ""}${resolvedRequestType?.fullName}`;
    const returns = `returns ${responseStream ? "stream " : ""}${resolvedResponseType?.fullName}`;
    return [[name, [takes, returns]]];
  }
  const members = [
    ...(definition instanceof protobuf.Type ? definition.fieldsArray : []),
    ...(definition instanceof protobuf.Service ? definition.methodsArray : []),
    ...(definition instanceof protobuf.Namespace ? definition.nestedArray : []),
  ];
  return [[name, []], ...members.flatMap(entriesOfDefinition)];
}

/** Releases up to 0.2.0 have no `core` folder. */
function modelFolder(root: string): string {
  return existsSync(join(root, "dist/core")) ? "dist/core/model" : "dist/model";
}

export async function metricEntries(root: string): Promise<Entry[]> {
  const metrics = await importFrom<typeof Metrics>(root, `${modelFolder(root)}/metrics.js`);
  const kinds = { counter: metrics.COUNTERS, gauge: metrics.GAUGES, histogram: metrics.HISTOGRAMS };
  return Object.entries(kinds).flatMap(([kind, rows]) =>
    Object.entries<Metrics.MetricRow>(rows).map(
      ([name, { labels }]): Entry => [
        `metric ${name}`,
        [kind, ...labels.map((label) => `label ${label}`)],
      ],
    ),
  );
}

export async function errorEntries(root: string): Promise<Entry[]> {
  const { ERRORS } = await importFrom<typeof Errors>(root, `${modelFolder(root)}/errors.js`);
  return Object.entries(ERRORS).map(([code, { grpc, kafka, retriable }]) => [
    `error ${code}`,
    [`kafka ${kafka}`, `grpc ${grpc}`, `retriable ${retriable}`],
  ]);
}
