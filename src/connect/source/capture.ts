/** One attempt of the copy that is active: it sets up the slot, and takes turns between changes and snapshots. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "pg";
import type { Producer } from "../../client/index.ts";
import { type Context, stopAtProblems, stopped } from "../connector.ts";
import { connect, quoteTable } from "../postgres/connection.ts";
import { inAttempt } from "../runner.ts";
import { BATCH_BYTES_MAX, ensureTopics } from "../topics.ts";
import { readServer } from "./catalog.ts";
import { Changes, PART_BYTES } from "./changes.ts";
import { judgeFacts } from "./core/facts.ts";
import { OTHER_HISTORY, whyNotContinue } from "./core/position.ts";
import type { WantedTable } from "./format.ts";
import { Replication } from "./replication.ts";
import { Snapshot } from "./snapshot.ts";
import type { SourceState } from "./state.ts";
import {
  factsOf,
  keyOf,
  lostMessage,
  type SourceSettings,
  type Survey,
  stateFindings,
  survey,
} from "./survey.ts";
import { Tables } from "./tables.ts";
import { Writer } from "./writer.ts";

const SURVEY_INTERVAL_MS = 3_000;
/** A query that is sent to a vanished host would otherwise wait for a quarter of an hour. */
const QUERY_TIMEOUT_MS = 60_000;
/** From this version on, a standby can keep a copy of the slot. */
const FAILOVER_VERSION = 17;
const TOPIC_CONFIGS = { "cleanup.policy": "compact", "max.message.bytes": BATCH_BYTES_MAX };

export interface CaptureOptions {
  readonly settings: SourceSettings;
  readonly context: Context;
  readonly producer: Producer;
  readonly state: SourceState;
}

export class Capture {
  readonly #options: CaptureOptions;
  /** Set when a survey differs from the stored facts. */
  #isOutdated = false;

  constructor(options: CaptureOptions) {
    this.#options = options;
  }

  /** Ends only with an error, also when the signal aborts. */
  async run(): Promise<void> {
    const { context, producer, settings, state } = this.#options;
    const client = await this.#connect();
    const writer = new Writer(producer, state, context);
    let found = await this.#prepare(client);
    state.followOnly(settings.tables.map(keyOf));
    const { server } = found;
    const stream = await this.#connect(true);
    if (server.slot === undefined) {
      // This comes first, because a slot without a position is taken to be another cluster's.
      state.set("position", { system: server.system, lsn: null, last: null });
      await writer.commit();
      const failover = server.version >= FAILOVER_VERSION ? ", FAILOVER" : "";
      context.log(
        `creating the replication slot ${settings.slot}, which waits for open transactions`,
      );
      await stream.query(
        `CREATE_REPLICATION_SLOT ${settings.slot} LOGICAL pgoutput (SNAPSHOT 'nothing'${failover})`,
      );
    }
    const replication = await Replication.start(stream, settings.slot, context.signal);
    // An earlier connection could move the slot until now.
    const held = await readServer(client, settings.slot);
    const position = state.get("position")!;
    const reason = whyNotContinue(position, held);
    if (reason !== undefined) throw stopped(lostMessage(settings, reason));
    const tables = new Tables({ settings, context, client, server, state, writer });
    const otherHistory = () => stopped(lostMessage(settings, OTHER_HISTORY));
    const { confirmedLsn } = held.slot!;
    const changes = new Changes(
      { context, replication, tables, state, confirmedLsn, otherHistory },
      position,
    );
    void this.#watch(changes, tables);
    await tables.start();
    for (;;) {
      await this.#takeSnapshots(found, tables, changes);
      Object.assign(context.progress, { state: "running", error: null, snapshot: null });
      context.log("following the changes");
      do {
        await changes.follow(Number.POSITIVE_INFINITY, () => this.#isOutdated);
        found = await this.#prepare(client);
      } while (this.#stale(found).length === 0);
    }
  }

  #connect(isReplication = false, { signal }: Context = this.#options.context): Promise<Client> {
    const { database, name } = this.#options.settings;
    return connect(database, {
      name,
      signal,
      isReplication,
      ...(!isReplication && { queryTimeoutMs: QUERY_TIMEOUT_MS }),
    });
  }

  /** Checks everything before it changes anything. */
  async #prepare(client: Client): Promise<Survey> {
    const { context, settings, state } = this.#options;
    this.#isOutdated = false;
    const found = await survey(settings, client, context);
    stopAtProblems([...(await stateFindings(settings, found, state, context)), ...found.findings]);
    const missing = settings.tables.flatMap((wanted) => {
      const { topic: name } = wanted;
      if (name === undefined || found.topics.some((each) => each.name === name)) return [];
      const partitions = found.tables.get(quoteTable(wanted))!.hasLooseKey
        ? 1
        : (wanted.partitions ?? state.get(`topic ${name}`)?.partitionsCount);
      return { name, partitions, configs: TOPIC_CONFIGS };
    });
    if (missing.length > 0) await ensureTopics(context, missing);
    if (found.sql !== undefined) await client.query(found.sql);
    if (missing.length > 0 || found.sql !== undefined) return await this.#prepare(client);
    for (const wanted of settings.tables) {
      const { facts, verdict } = this.#judge(wanted, found);
      const key = keyOf(wanted);
      const [name, stored] = [quoteTable(wanted), state.get(key)];
      const { keyForm, oid } = found.tables.get(name)!;
      const partitionsCount =
        found.topics.find((each) => each.name === wanted.topic)?.partitions.length ?? 0;
      const isSameTable = stored?.oid === oid || stored?.name === name;
      // This claims the topic in a commit before its first records, which stay in the log if they are aborted.
      if (!isSameTable || stored.keyForm !== keyForm || stored.partitionsCount !== partitionsCount)
        state.set(key, { oid, name, keyForm, partitionsCount, key: [], facts: [] });
      const claim = state.get(key)!;
      // The file may be changed back before the snapshot, after some changes were written by its rules.
      if (verdict === "stale") state.set(key, { ...claim, facts: [] });
      if (verdict === "grown") state.set(key, { ...claim, facts: [...facts.keys()] });
    }
    return found;
  }

  #judge(wanted: WantedTable, found: Survey) {
    const { settings, state } = this.#options;
    const facts = factsOf(settings, wanted, found.tables.get(quoteTable(wanted))!, found);
    return { facts, verdict: judgeFacts(state.get(keyOf(wanted)), facts) };
  }

  #stale(found: Survey): WantedTable[] {
    return this.#options.settings.tables.filter(
      (wanted) => this.#judge(wanted, found).verdict === "stale",
    );
  }

  /** A snapshot is written when the changes have reached it, so no change is skipped or undone. */
  async #takeSnapshots(found: Survey, tables: Tables, changes: Changes): Promise<void> {
    const { context, settings } = this.#options;
    // The outbox comes first, because jobs should not wait for large tables.
    const stale = this.#stale(found).toSorted(
      (left, right) => Number(!right.topic) - Number(!left.topic),
    );
    if (stale.length === 0) return;
    Object.assign(context.progress, { state: "snapshot", error: null });
    context.log(
      `taking a snapshot of ${stale.map(quoteTable).join(", ")}, which waits for open transactions`,
    );
    await inAttempt(context, async (attempt) => {
      const snapshot = await Snapshot.open(await this.#connect(true, attempt), settings.slot);
      await changes.follow(snapshot.lsn, () => false);
      for (const wanted of stale) {
        await tables.copy(wanted, snapshot, found, async () => {
          if (tables.writer.bytes >= PART_BYTES) await changes.commit();
        });
        await changes.commit();
      }
    });
  }

  /** Runs beside the changes, on its own connection, because a query may wait for a migration's lock. */
  async #watch(changes: Changes, tables: Tables): Promise<void> {
    const { context, settings } = this.#options;
    const { progress, signal } = context;
    const lag = setInterval(() => {
      progress.lagMs = Math.max(0, Date.now() - changes.currentAtMs - 1_000);
    }, 500);
    while (!signal.aborted) {
      await inAttempt(context, async (attempt) => {
        const client = await this.#connect(false, attempt);
        for (;;) {
          const found = await survey(settings, client, context);
          progress.slotBytes = found.server.slot?.heldBytes ?? null;
          this.#isOutdated ||=
            found.findings.some(({ kind }) => kind === "problem") ||
            settings.tables.some((wanted) => this.#judge(wanted, found).verdict !== "same");
          progress.warnings = [...(await outboxWarnings(settings, client)), ...tables.warnings];
          await sleep(SURVEY_INTERVAL_MS, undefined, { signal });
        }
      }).catch(async () => {
        // The main loop repeats the survey, and reports its error.
        this.#isOutdated = true;
        await sleep(SURVEY_INTERVAL_MS, undefined, { signal }).catch(() => undefined);
      });
    }
    clearInterval(lag);
  }
}

async function outboxWarnings({ tables }: SourceSettings, client: Client): Promise<string[]> {
  const outbox = tables.find(({ topic }) => topic === undefined);
  if (outbox === undefined) return [];
  const { rows } = await client.query(
    `SELECT id, error FROM ${quoteTable(outbox)} WHERE error IS NOT NULL LIMIT 1`,
  );
  return rows.map(
    ({ error, id }) =>
      `${quoteTable(outbox)} has rows that could not be sent, such as ${id}: ${error}`,
  );
}
