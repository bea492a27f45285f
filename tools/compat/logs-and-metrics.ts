/** Follows docs/logs-and-metrics.md with rsyslog and collectd, and kills every broker on the way. */
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { DuckDBInstance } from "@duckdb/node-api";
import { PACKAGE_ROOT } from "../../src/adapters/system/package-root.ts";
import { eventually } from "../support/eventually.ts";
import { allReplicasInSync } from "./exactly-once.ts";
import { findPostgres, startPostgres } from "./postgres.ts";
import { LongRun, run, STEP_MS } from "./programs.ts";
import { check, difference, type Suite, type SuiteContext } from "./suite.ts";

const ROUND_COUNT = 1_000;

async function followPage(context: SuiteContext, programs: string): Promise<readonly string[]> {
  const { admin, bootstrapServers, brokerIds, cluster, kafkaServers, say } = context;
  const page = readFileSync(join(PACKAGE_ROOT, "docs", "logs-and-metrics.md"), "utf8");
  const blocks = page.replaceAll("127.0.0.1:9092", kafkaServers).matchAll(/^```\w+\n(.*?)^```/gms);
  const [, rsyslog, collectd, file, logsQuery, metricsQuery] = [...blocks].map(([, text]) => text!);
  const directory = join(context.directory, "logs-and-metrics");
  const at = (name: string): string => join(directory, name);
  mkdirSync(directory);
  // Each daemon gets a socket of its own, in place of the system's.
  const inputs = {
    rsyslog: `global(workDirectory="${directory}")\nmodule(load="imuxsock" SysSock.Use="off")\ninput(type="imuxsock" Socket="${at("log")}")`,
    collectd: `BaseDir "${directory}"\nHostname "test"\nTypesDB "/usr/share/collectd/types.db"\nLoadPlugin unixsock\n<Plugin unixsock>\nSocketFile "${at("values")}"\n</Plugin>`,
  };
  writeFileSync(at("rsyslog.conf"), `${inputs.rsyslog}\n${rsyslog}`);
  writeFileSync(at("collectd.conf"), `${inputs.collectd}\n${collectd}`);
  writeFileSync(at("connect.yaml"), file!);
  await admin.createTopics([{ name: "logs" }, { name: "metrics" }]);
  await using postgres = await startPostgres(programs);
  const duckdb = await (await DuckDBInstance.create()).connect();
  const options = { directory, environment: { DATABASE_URL: postgres.url } };
  const command = [process.execPath, join(PACKAGE_ROOT, "dist", "cli", "main.js")];
  const daemons = [
    ["rsyslogd", "-n", "-iNONE", "-f", at("rsyslog.conf")],
    ["collectd", "-f", "-C", at("collectd.conf")],
    [...command, "connect", "connect.yaml", "-b", bootstrapServers.join(), "--metrics-port=0"],
  ].map((words) => new LongRun(words, () => undefined, options));

  const sent: string[] = [];
  async function send(): Promise<void> {
    const numbers = Array.from({ length: ROUND_COUNT }, (_, index) => `${sent.length + index}`);
    sent.push(...numbers);
    await run(["logger", "-u", at("log"), "-t", "shop"], { input: numbers.join("\n") });
    const values = numbers.map((each) => `PUTVAL test/shop/gauge-${each} N:${each}\n`);
    await once(connect(at("values")).end(values.join("")).resume(), "close");
  }
  async function stored(): Promise<string[][]> {
    const logs = await postgres.psql("-c", logsQuery!);
    const metrics = await duckdb.runAndReadAll(metricsQuery!.replace("'lake/", `'${at("lake")}/`));
    const values = metrics
      .getRowsJson()
      .flatMap(([, plugin, value]) => (plugin === "shop" ? [value] : []));
    const sorted = (all: unknown[]) =>
      all
        .map(Number)
        .sort((left, right) => left - right)
        .map(String);
    return [sorted(logs.match(/\d+$/gm) ?? []), sorted(values)];
  }
  async function arrived(when: string): Promise<void> {
    const hasAll = async () => (await stored()).every((each) => new Set(each).size >= sent.length);
    await eventually(`everything is stored ${when}`, () => hasAll().catch(() => false), STEP_MS);
    say(`${sent.length} lines and samples are stored ${when}`);
  }
  try {
    await eventually("the daemons listen", () => existsSync(at("log")) && existsSync(at("values")));
    await send();
    await arrived("after the start");
    await Promise.all([send(), ...brokerIds.map((id) => cluster.killBroker(id))]);
    await send();
    await Promise.all(brokerIds.map((id) => cluster.startBroker(id)));
    await allReplicasInSync(context);
    await send();
    await arrived("after the outage");
    const [logs, metrics] = await stored();
    // rsyslog can repeat a few lines after an outage.
    const lines = [...new Set(logs)];
    return [...difference("logs", lines, sent), ...difference("metrics", metrics!, sent)];
  } catch (thrown) {
    throw new Error(`${thrown}. The logs end:\n${daemons.map(({ stderr }) => stderr).join("\n")}`);
  } finally {
    await Promise.all(daemons.map((each) => each.stop()));
  }
}

export const logsAndMetrics: Suite = {
  name: "rsyslog and collectd",
  onRequest: true,
  install: async (context) => {
    await Promise.all([run(["rsyslogd", "-v"]), run(["collectd", "-h"])]);
    const programs = await findPostgres();
    return () => check(context, "docs/logs-and-metrics.md", () => followPage(context, programs));
  },
};
