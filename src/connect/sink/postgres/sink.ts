/** The connector `toPostgres`. */
import { type Client, escapeIdentifier } from "pg";
import { refuse } from "../../../resources/files/fields.ts";
import {
  type Connector,
  type Context,
  type Finding,
  problem,
  stopAtProblems,
} from "../../connector.ts";
import { connect, type Database, databaseOf, quoteTable } from "../../postgres/connection.ts";
import { type PostgresEntry, type SinkSettings, settingsOf } from "../format.ts";
import { checkSink, runSink } from "../sink.ts";
import { positionsCreation, positionsName } from "./positions.ts";
import { loopProblem, NAME_BYTES_MAX, orderFinding, readTable } from "./table.ts";
import { type Mapping, PostgresTarget } from "./target.ts";

/** Its mode is not known before its topic exists. */
type Wanted = Omit<Mapping, "mode"> & { readonly mode: Mapping["mode"] | undefined };

export class PostgresSink implements Connector {
  readonly name: string;
  readonly type = "toPostgres";
  readonly #settings: SinkSettings;
  readonly #database: Database;
  readonly #wanted: readonly Wanted[];

  constructor(entry: PostgresEntry, directory: string) {
    this.name = entry.name;
    this.#settings = settingsOf(
      entry,
      entry.topics.map(({ topic }) => topic),
    );
    this.#database = databaseOf(entry, directory);
    this.#wanted = entry.topics.map(({ key, mode, table, topic }) => ({
      topic,
      table: table ?? { schema: "public", name: topic.split(".").at(-1)! },
      mode: mode ?? (key && "upsert"),
      key,
    }));
    for (const [index, { key, mode, table, topic }] of this.#wanted.entries()) {
      const name = quoteTable(table);
      if (key?.length === 0 || (key && mode === "append"))
        refuse(`the key of ${topic} needs at least one column, and the mode upsert`);
      if (
        [table.schema, table.name].some((each) => !each || Buffer.byteLength(each) > NAME_BYTES_MAX)
      )
        refuse(
          `${topic} would go to the table ${name}; give it a table of 1 to ${NAME_BYTES_MAX} bytes`,
        );
      const other = this.#wanted.find(
        (each) => each.topic !== topic && quoteTable(each.table) === name,
      );
      if (other && entry.topics[index]!.table === undefined)
        refuse(`${topic} and ${other.topic} would share the table ${name}; give each its table`);
    }
  }

  async check(context: Context): Promise<Finding[]> {
    const findings = await checkSink(context, this.#settings);
    const hasRights = findings.every(({ kind }) => kind === "advice");
    const wanted = hasRights ? await withModes(context, this.#wanted) : this.#wanted;
    return [...findings, ...(await this.#checkTables(context, wanted))];
  }

  run(context: Context): Promise<void> {
    return runSink(context, this.#settings, async (attempt, topics) => {
      const wanted = await withModes(
        attempt,
        this.#wanted.filter(({ topic }) => topics.includes(topic)),
      );
      if (wanted.some(({ mode }) => mode === undefined)) throw new Error("a topic has gone");
      stopAtProblems(await this.#checkTables(attempt, wanted));
      return await PostgresTarget.open(attempt, this.name, this.#database, wanted as Mapping[]);
    });
  }

  async #checkTables({ signal }: Context, wanted: readonly Wanted[]): Promise<Finding[]> {
    const client = await connect(this.#database, { name: this.name, signal });
    const findings = new Map<string, Finding>();
    for (const each of wanted)
      for (const finding of await checkTable(client, each)) findings.set(finding.text, finding);
    await client.end();
    return [...findings.values()];
  }
}

async function withModes({ admin }: Context, wanted: readonly Wanted[]): Promise<Wanted[]> {
  const topics = wanted.flatMap(({ mode, topic }) => (mode ? [] : topic));
  if (topics.length === 0) return [...wanted];
  const modes = new Map<string, Mapping["mode"]>();
  for (const { name } of await admin.listTopics({ topics })) {
    const [configs] = await admin.describeConfigs([{ type: "topic", name }]);
    const policy = configs?.entries.find(({ key }) => key === "cleanup.policy")?.value;
    modes.set(name, policy?.includes("compact") ? "upsert" : "append");
  }
  return wanted.map((each) => ({ ...each, mode: each.mode ?? modes.get(each.topic) }));
}

/** It reads the catalog by name, because `to_regclass` fails without the right to use the schema. */
const RIGHTS = `
SELECT quote_ident(current_user) AS user, n.oid IS NOT NULL AS "hasSchema",
  has_database_privilege(current_database(), 'CREATE') AS "mayCreateSchema",
  has_schema_privilege(n.oid, 'USAGE') AS "mayUse", has_schema_privilege(n.oid, 'CREATE') AS "mayCreate",
  c.relkind AS kind, row_security_active(c.oid) AS "hasRowSecurity",
  ARRAY(SELECT wanted FROM unnest($3::text[]) wanted WHERE NOT has_table_privilege(c.oid, wanted)) AS lacking
FROM (SELECT) one LEFT JOIN pg_namespace n ON nspname = $1 LEFT JOIN pg_class c ON relnamespace = n.oid AND relname = $2`;
const ALL_RIGHTS = ["SELECT", "INSERT", "UPDATE", "DELETE"];

async function checkTable(client: Client, { key, mode, table }: Wanted): Promise<Finding[]> {
  const [name, schema] = [quoteTable(table), escapeIdentifier(table.schema)];
  const needed = mode === "append" ? ["SELECT", "INSERT"] : ALL_RIGHTS;
  const [own] = (await client.query(RIGHTS, [table.schema, table.name, needed])).rows;
  const [positions] = (await client.query(RIGHTS, [table.schema, "ottla_positions", ALL_RIGHTS]))
    .rows;
  const { user } = own;
  const findings: Finding[] = [];
  const need = (isMet: boolean, text: string, sql?: string) =>
    isMet || findings.push(problem(text, sql));
  const grant = (rights: string[], on: string) => `GRANT ${rights.join(", ")} ON ${on} TO ${user};`;
  if (!own.hasSchema) {
    need(
      own.mayCreateSchema,
      `the schema ${schema} does not exist`,
      `CREATE SCHEMA ${schema} AUTHORIZATION ${user};`,
    );
    return findings;
  }
  const ofPositions = positionsName(table.schema);
  need(
    own.mayUse,
    `${user} may not use the schema ${schema}`,
    grant(["USAGE"], `SCHEMA ${schema}`),
  );
  need(
    own.mayCreate || own.kind !== null,
    `${user} may not create ${name}`,
    grant(["CREATE"], `SCHEMA ${schema}`),
  );
  need(
    own.mayCreate || own.kind === null || positions.kind !== null,
    `${user} may not create ${ofPositions}, which holds the sink's offsets`,
    `${positionsCreation(table.schema)};\n${grant(ALL_RIGHTS, ofPositions)}`,
  );
  for (const [{ lacking }, on] of [
    [own, name],
    [positions, ofPositions],
  ])
    need(lacking.length === 0, `${user} lacks rights on ${on}`, grant(lacking, on));
  need(/^(?:r|p|null)$/.test(own.kind), `${name} is not a table`);
  need(
    !own.hasRowSecurity,
    `${name} has row security, which may hide rows`,
    `ALTER ROLE ${user} BYPASSRLS;`,
  );
  const found = own.mayUse ? await readTable(client, name) : undefined;
  if (found !== undefined) findings.push(...loopProblem(found));
  if (found === undefined || mode !== "upsert" || (found.isOwn && found.columns.length === 0))
    return findings;
  const order = orderFinding(found, key ?? found.keys[0] ?? [], []);
  if (order !== undefined) findings.push(order);
  const isKey = (names: readonly string[]) => `${names.toSorted()}` === `${key?.toSorted()}`;
  if (key === undefined)
    need(
      found.hasPrimaryKey,
      `${name} has no primary key for an upsert; add one, or give the topic a key or the mode append`,
    );
  else
    need(
      found.keys.some(isKey),
      `${name} has no unique index on the key ${key.join(", ")}`,
      `CREATE UNIQUE INDEX ON ${name} (${key.map(escapeIdentifier).join(", ")});`,
    );
  return findings;
}
