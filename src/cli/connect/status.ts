/** `ottla connect status` */
import { type ConnectorStatus, describeSnapshot } from "../../connect/status/core/status.ts";
import { connectorNames, readStatuses } from "../../connect/status/read.ts";
import { formatDuration, formatSize } from "../../core/base/quantities.ts";
import { connectorTopic } from "../../core/model/connectors.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { withOperator } from "../../streams/runtime/admin/operations.ts";
import type { ClusterOptions, OutputOptions } from "../common.ts";
import { type Cell, formatTable, printable, styledIf, writeJson, writeLine } from "../output.ts";

const HEAD = ["CONNECTOR", "TYPE", "STATE", "COPIES", "LAG", "SLOT", "RECORDS", "REFUSED", "AGE"];

export async function showStatus(
  name: string | undefined,
  { bootstrapServer, output, security, timeoutMs }: ClusterOptions & OutputOptions,
): Promise<void> {
  const client = { bootstrapServers: bootstrapServer, ...security, requestTimeoutMs: timeoutMs };
  const statuses = await withOperator(client, async (operator) => {
    if (name !== undefined) return await readStatuses(operator, [name]);
    const topics = await operator.admin.listTopics();
    return await readStatuses(operator, connectorNames(topics.map((topic) => topic.name)));
  });
  if (name !== undefined && statuses.length === 0) {
    const message = `no connector named ${name} has reported, or you may not describe ${connectorTopic(name, "status")}; \`ottla connect status\` lists those that have`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "name" });
  }
  if (output === "json") {
    for (const status of statuses) await writeJson(status);
    return;
  }
  const parts = [formatTable(HEAD, statuses.map(rowOf)), statuses.flatMap(remarksOf).join("\n")];
  const copies = statuses[0]?.copies;
  if (name !== undefined && copies?.length) {
    const rows = copies.map((copy) => [
      copy.instanceId.slice(0, 8),
      copy.host,
      copy.state,
      copy.error ?? "-",
    ]);
    parts.push(formatTable(["COPY", "HOST", "STATE", "ERROR"], rows));
  }
  await writeLine(parts.filter((part) => part !== "").join("\n\n"));
}

function rowOf(status: ConnectorStatus): Cell[] {
  const {
    ageMs,
    copies,
    lagMs,
    lagRecords,
    name,
    recordsCount,
    refusedCount,
    slotBytes,
    state,
    type,
  } = status;
  const shown = (figure: number | null, format: (known: number) => string = String): string =>
    figure === null ? "unknown" : format(figure);
  const isSink = type === "toPostgres" || type === "toFiles";
  return [
    name,
    type ?? "unknown",
    styledIf(state === "retrying" || state === "not-running", "bad", state),
    copies?.length ?? "unknown",
    isSink ? shown(lagRecords) : shown(lagMs, formatDuration),
    isSink ? "-" : shown(slotBytes, formatSize),
    shown(recordsCount),
    shown(refusedCount),
    shown(ageMs, formatDuration),
  ];
}

/** An error may have lines of SQL. They are indented, so that none can pass for another connector's remark. */
function remarksOf({ error, name, snapshot, warnings }: ConnectorStatus): string[] {
  return [
    ...(snapshot === null ? [] : [describeSnapshot(snapshot)]),
    ...(error === null ? [] : [`error: ${error}`]),
    ...warnings.map((warning) => `warning: ${warning}`),
  ].map((text) => `${name}: ${text.split("\n").map(printable).join("\n  ")}`);
}
