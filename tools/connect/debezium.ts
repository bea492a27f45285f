/** A Kafka Connect worker that runs Debezium with exactly once, as the drill's reference and the benchmark's peer. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { PACKAGE_ROOT } from "../../src/adapters/system/package-root.ts";
import { installJars, installPom } from "../compat/jars.ts";
import { CACHE_DIRECTORY, LongRun } from "../compat/programs.ts";
import { eventually } from "../support/eventually.ts";
import { freePort } from "../support/free-port.ts";

export type Settings = Readonly<Record<string, string | number | boolean>>;

/** Each resolves with a class path. The first is the release of `examples/outbox`. */
export const installSource = (): Promise<string> => installJars("outbox", CACHE_DIRECTORY);
export const installSink = (): Promise<string> =>
  installPom(join(PACKAGE_ROOT, "tools/connect/jdbc-sink/pom.xml"), CACHE_DIRECTORY);

export interface WorkerOptions {
  /** `java` and its flags. */
  readonly java: readonly string[];
  readonly jars: string;
  readonly directory: string;
  readonly kafkaServers: readonly string[];
}

export class ConnectWorker implements AsyncDisposable {
  readonly program: LongRun;
  readonly #url: string;

  private constructor(program: LongRun, url: string) {
    this.program = program;
    this.#url = url;
  }

  static async start({ directory, jars, java, kafkaServers }: WorkerOptions) {
    const url = `http://127.0.0.1:${await freePort()}`;
    const settings = [
      `bootstrap.servers=${kafkaServers.join()}`,
      `listeners=${url}`,
      "group.id=worker",
      "exactly.once.source.support=enabled",
      "plugin.discovery=service_load",
      ...["config", "offset", "status"].map((kind) => `${kind}.storage.topic=worker-${kind}`),
      ...["offset", "status"].map((kind) => `${kind}.storage.partitions=1`),
      ...["key", "value"].flatMap((part) => [
        `${part}.converter=org.apache.kafka.connect.json.JsonConverter`,
        `${part}.converter.schemas.enable=false`,
        `${part}.converter.replace.null.with.default=false`,
      ]),
    ];
    const file = join(directory, "worker.properties");
    writeFileSync(file, settings.join("\n"));
    const command = [...java, "-cp", jars, "org.apache.kafka.connect.cli.ConnectDistributed", file];
    return new ConnectWorker(new LongRun(command, () => undefined), url);
  }

  async create(name: string, settings: Settings): Promise<void> {
    const texts = Object.entries(settings).map(([key, value]) => [key, `${value}`]);
    await this.#put(`${name}/config`, JSON.stringify(Object.fromEntries(texts)));
  }

  /** Resolves once its tasks have ended. It keeps its slot and its position. */
  async stop(name: string): Promise<void> {
    await this.#put(`${name}/stop`);
    await eventually(`${name} stops`, async () => {
      const { connector, tasks } = await this.#status(name);
      return connector?.state === "STOPPED" && tasks?.length === 0;
    });
  }

  /** Rejects if a task has failed, because the worker does not start it again. */
  async check(name: string): Promise<void> {
    const trace = (await this.#status(name)).tasks?.find((task) => task.trace)?.trace;
    if (trace !== undefined)
      throw new Error(`${name} has failed: ${trace.replace(/^\t.*\n/gm, "")}`);
  }

  resume(name: string): Promise<void> {
    return this.#put(`${name}/resume`);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.program.kill();
  }

  async #status(name: string): Promise<Status> {
    return (await (await fetch(`${this.#url}/connectors/${name}/status`)).json()) as Status;
  }

  /** Retries, because a worker refuses requests while it starts or rebalances. */
  async #put(path: string, body = ""): Promise<void> {
    const request = { method: "PUT", headers: { "content-type": "application/json" }, body };
    let answer = "";
    const isAccepted = async (): Promise<boolean> => {
      const response = await fetch(`${this.#url}/connectors/${path}`, request).catch(() => {});
      answer = (await response?.text()) ?? "none";
      if (response?.status === 400) throw new Error(`the worker refuses ${path}`);
      return response?.ok === true;
    };
    await eventually(`the worker accepts ${path}`, isAccepted, 120_000, 250).catch((thrown) => {
      throw new Error(`${thrown}. Its answer: ${answer}. Its log ends:\n${this.program.stderr}`);
    });
  }
}

interface Status {
  readonly connector?: { readonly state: string };
  readonly tasks?: readonly { readonly trace?: string }[];
}

/** `name` is also that of the slot and the publication, and starts each topic's name. */
export function sourceSettings(name: string, port: number, tables: readonly string[]): Settings {
  return {
    "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
    "database.hostname": "127.0.0.1",
    "database.port": port,
    "database.user": "postgres",
    "database.password": "postgres",
    "database.dbname": "postgres",
    "plugin.name": "pgoutput",
    "slot.name": name,
    "publication.name": name,
    "publication.autocreate.mode": "filtered",
    "table.include.list": tables.map((table) => `public.${table}`).join(),
    "topic.prefix": name,
    "topic.creation.default.partitions": -1,
    "topic.creation.default.replication.factor": -1,
    "exactly.once.support": "required",
    "decimal.handling.mode": "string",
    "interval.handling.mode": "string",
  };
}
