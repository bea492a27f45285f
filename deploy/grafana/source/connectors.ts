import { CLUSTER, type Dashboard, lines, type Panel, row } from "./panels.ts";

const C = 'cluster="$cluster"';
const RATE = "[$__rate_interval]";

const byConnector = (title: string, expr: string, unit = "short"): Panel =>
  lines(title, [{ expr, legend: "{{connector}}" }], { unit });

export const CONNECTORS_DASHBOARD: Dashboard = {
  uid: "ottla-connectors",
  file: "connectors.json",
  title: "Ottla / Connectors",
  description: "The copies of ottla connect: their state, lag and errors, and their slots.",
  variables: [CLUSTER],
  panels: [
    row("Work"),
    lines("Copies by state", [
      {
        expr: `sum by (connector, state) (ottla_connector_state{${C}}) > 0`,
        legend: "{{connector}} {{state}}",
      },
    ]),
    byConnector(
      "Records per second",
      `sum by (connector) (rate(ottla_connector_records_total{${C}}${RATE}))`,
    ),
    lines("Snapshot rows", [
      {
        expr: `max by (connector, table) (ottla_connector_snapshot_rows{${C}})`,
        legend: "{{connector}} {{table}}",
      },
      {
        expr: `max by (connector, table) (ottla_connector_snapshot_estimated_rows{${C}})`,
        legend: "{{connector}} {{table}}, estimate",
      },
    ]),
    row("Lag"),
    byConnector("Lag of sources", `max by (connector) (ottla_connector_lag_seconds{${C}})`, "s"),
    byConnector("Lag of sinks", `sum by (connector) (ottla_connector_lag_records{${C}})`),
    byConnector(
      "WAL held by slots",
      `max by (connector) (ottla_connector_slot_bytes{${C}})`,
      "bytes",
    ),
    row("Faults"),
    byConnector(
      "Errors",
      `sum by (connector) (increase(ottla_connector_errors_total{${C}}${RATE}))`,
    ),
    byConnector(
      "Refused records",
      `sum by (connector) (increase(ottla_connector_refused_records_total{${C}}${RATE}))`,
    ),
    byConnector("Warnings", `max by (connector) (ottla_connector_warnings{${C}})`),
  ],
};
