/** The connector `fromPostgres`. Its copies form a group, and the one that is assigned the state topic works. */
import { addAbortListener } from "node:events";
import { Consumer, Producer } from "../../client/index.ts";
import { connectorId } from "../../core/model/connectors.ts";
import { done, nothingToDo, type Result } from "../../core/model/outcome.ts";
import { type Connector, type Context, type Finding, stopped } from "../connector.ts";
import { connect, databaseOf } from "../postgres/connection.ts";
import { BATCH_BYTES_MAX, checkRights, ensureTopics, type Right } from "../topics.ts";
import { Capture } from "./capture.ts";
import { readPublication, readServer } from "./catalog.ts";
import { type SourceEntry, wantedTables } from "./format.ts";
import { SourceState, stateTopic } from "./state.ts";
import { type SourceSettings, stateFindings, survey } from "./survey.ts";
import { Writer } from "./writer.ts";

/** Enough for the largest transaction at 300 KB/s. */
const TRANSACTION_TIMEOUT_MS = 120_000;
const CLOSE_TIMEOUT_MS = 5_000;

export class PostgresSource implements Connector {
  readonly name: string;
  readonly type = "fromPostgres";
  readonly #settings: SourceSettings;

  constructor(entry: SourceEntry, directory: string) {
    const { eventTrigger = true, format = "row", name } = entry;
    this.name = name;
    const slot = `ottla_${name.replaceAll("-", "_")}`;
    this.#settings = {
      name,
      slot,
      format,
      needsEventTrigger: eventTrigger,
      database: databaseOf(entry, directory),
      tables: wantedTables(entry),
    };
  }

  async check(context: Context): Promise<Finding[]> {
    const settings = this.#settings;
    const state = new SourceState(this.name);
    const topics = settings.tables.flatMap(({ topic }) => topic ?? []);
    const rights = await checkRights(context, this.name, [
      ["write", "transactional-id", connectorId(this.name)],
      ...topics.map((topic): Right => ["describe-configs", "topic", topic]),
      ...[state.topic, ...topics].flatMap((topic): Right[] => [
        ["read", "topic", topic],
        ["write", "topic", topic],
      ]),
    ]);
    const client = await connect(settings.database, { name: this.name, signal: context.signal });
    await using _ = { [Symbol.asyncDispose]: () => client.end() };
    const found = await survey(settings, client, context);
    if (rights.length > 0) return [...found.findings, ...rights];
    // While a copy is at work, the state and the slot cannot be read at the same moment. `run` compares them too.
    const { slot } = found.server;
    if (slot?.isActive) return [...found.findings];
    const { admin } = context;
    if ((await admin.listTopics({ topics: [state.topic] })).length > 0) {
      const [open] = await admin.describeProducers([{ topic: state.topic, partition: 0 }]);
      if (open?.producers.some((each) => each.transactionStartOffset !== null))
        return [...found.findings];
      await state.load(context);
    }
    const compared = await stateFindings(settings, found, state, context);
    // A copy that has started meanwhile would make the slot look lost.
    const later = (await readServer(client, settings.slot)).slot;
    const isUnused = !later?.isActive && later?.confirmedLsn === slot?.confirmedLsn;
    return [...(isUnused ? compared : []), ...found.findings];
  }

  async run(context: Context): Promise<void> {
    const { name: topic } = stateTopic(this.name);
    await ensureTopics(context, [stateTopic(this.name)]);
    const member = new Consumer({
      ...context.client,
      groupId: connectorId(this.name),
      enableAutoCommit: false,
      partitionAssignmentStrategy: ["cooperative-sticky"],
    });
    await using stack = new AsyncDisposableStack();
    stack.defer(() => member.close({ timeoutMs: CLOSE_TIMEOUT_MS }).catch(() => undefined));
    const elected = Promise.withResolvers<void>();
    const deposed = new AbortController();
    const signal = AbortSignal.any([context.signal, deposed.signal]);
    stack.use(addAbortListener(signal, () => elected.resolve()));
    const onGone = (partitions: readonly unknown[]): void => {
      if (partitions.length > 0) deposed.abort();
    };
    const joined = member.subscribe({
      topics: [topic],
      onAssigned: (partitions) => {
        member.pause(partitions);
        if (partitions.length > 0) elected.resolve();
      },
      onRevoked: onGone,
      onLost: onGone,
    });
    await Promise.race([joined, elected.promise]);
    member.run({ eachBatch: () => undefined }).catch((thrown: unknown) => {
      elected.reject(thrown);
      deposed.abort();
    });
    if (member.assignment().length === 0 && !signal.aborted) {
      Object.assign(context.progress, {
        state: "standby",
        error: null,
        lagMs: null,
        slotBytes: null,
        warnings: [],
      });
      context.log("standing by for another copy");
    }
    await elected.promise;
    if (signal.aborted) return;
    const active = { ...context, signal };
    try {
      await this.#withState(active, (producer, state) =>
        new Capture({
          settings: this.#settings,
          context: active,
          producer,
          state,
        }).run(),
      );
    } catch (thrown) {
      if (!signal.aborted) throw thrown;
    }
  }

  /** Drops the slot before it forgets the position, so that an interruption leaves an error and no gap. */
  async drop(context: Context): Promise<Result> {
    const { database, name, slot } = this.#settings;
    const client = await connect(database, { name, signal: context.signal });
    const found = (await readServer(client, slot)).slot;
    if (found?.isActive)
      throw stopped(`the slot ${slot} is in use; stop every copy of the connector first`);
    if (found?.isOfDatabase === false)
      throw stopped(
        `the slot ${slot} belongs to another database; give the connector another name`,
      );
    const dropped: string[] = [];
    if (found !== undefined) {
      await client.query("SELECT pg_drop_replication_slot($1)", [slot]);
      dropped.push(`the slot ${slot}`);
    }
    if ((await context.admin.listTopics({ topics: [stateTopic(name).name] })).length > 0) {
      await this.#withState(context, async (producer, state) => {
        if (state.get("position") === undefined) return;
        state.set("position", undefined);
        state.followOnly([]);
        await new Writer(producer, state, context).commit();
        dropped.push("the stored position");
      });
    }
    const publication = await readPublication(client, slot);
    if (publication?.isOwner) {
      await client.query(`DROP PUBLICATION ${slot}`);
      dropped.push(`the publication ${slot}`);
    }
    const kept =
      publication?.isOwner === false
        ? `. The publication stays until its owner runs: DROP PUBLICATION ${slot};`
        : "";
    if (dropped.length === 0) return nothingToDo(`${name} has no slot and no position${kept}`);
    return done(`${name}: dropped ${new Intl.ListFormat("en-GB").format(dropped)}${kept}`);
  }

  /** Fences every earlier copy before it reads the state, so that the state cannot change any more. */
  async #withState(
    context: Context,
    use: (producer: Producer, state: SourceState) => Promise<void>,
  ): Promise<void> {
    const producer = new Producer({
      ...context.client,
      transactionalId: connectorId(this.name),
      transactionTimeoutMs: TRANSACTION_TIMEOUT_MS,
      maxRequestSize: BATCH_BYTES_MAX,
      allowAutoTopicCreation: false,
    });
    const close = () => producer.close({ timeoutMs: CLOSE_TIMEOUT_MS }).catch(() => undefined);
    using _ = addAbortListener(context.signal, close);
    try {
      await producer.initTransactions();
      await use(producer, await new SourceState(this.name).load(context));
    } finally {
      await close();
    }
  }
}
