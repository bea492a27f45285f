/** Describes an application. What an outage or a missing right hides becomes null, and a problem says why. */
import { keyOf, logOffsets, metadataIn } from "../../../client/admin/log-offsets.ts";
import { findUnread } from "../../../client/admin/open-transactions.ts";
import type { TopicDescription } from "../../../client/admin/types.ts";
import type { TopicPartition } from "../../../client/consumer/types.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { ownTopicsOf } from "../../../core/model/streams-marks.ts";
import { keptTopicOf } from "../../core/kept-records.ts";
import { LEDGER_SUFFIX } from "../core/ledger-entries.ts";
import {
  type ApplicationGroup,
  hasOwnTopic,
  isApplication,
  noApplication,
  readGroup,
} from "./application-list.ts";
import { EXPIRED, marksGroupOf, openKept, summaryOf } from "./kept-log.ts";
import { readReports, waitsIn } from "./member-reports.ts";
import type { ApplicationDescription, KeptSummary } from "./operations-types.ts";
import {
  cleanupOf,
  findTopic,
  findTopics,
  type LedgerRows,
  type Operator,
  patient,
  readLedger,
  whyUnknown,
} from "./operator.ts";
import {
  describeTask,
  type GroupFacts,
  instanceIdOf,
  type TaskFacts,
  taskPlaces,
} from "./task-descriptions.ts";

type Work = Pick<ApplicationDescription, "state" | "instances" | "tasks" | "hasHiddenInputs">;

/** A task without an owner, beside running instances, needs most attention. */
const BY_URGENCY = ["stopped", "behind", "restoring", "waiting", "unknown", "running"] as const;
const RIGHTS = { describe: "Describe", "describe-configs": "DescribeConfigs", read: "Read" };
const LONG_TRANSACTION_MS = 10_000;
const NAMED_COUNT = 5;

export async function describe(
  operator: Operator,
  applicationId: string,
): Promise<ApplicationDescription> {
  let reading: Promise<LedgerRows> | undefined;
  const ledger = (): Promise<LedgerRows> => {
    reading ??= readLedger(operator, applicationId);
    return reading;
  };
  const ofWork = new Look(operator, applicationId, ledger);
  const ofKept = new Look(operator, applicationId, ledger);
  const [work, kept] = await Promise.all([ofWork.work(), ofKept.kept()]);
  return { applicationId, ...work, kept, problems: [...ofWork.problems, ...ofKept.problems] };
}

class Look {
  readonly problems: string[] = [];
  readonly #operator: Operator;
  readonly #id: string;
  readonly #ledger: () => Promise<LedgerRows>;

  constructor(operator: Operator, applicationId: string, ledger: () => Promise<LedgerRows>) {
    this.#ledger = () => {
      this.#need("read", "topic", applicationId + LEDGER_SUFFIX);
      return ledger();
    };
    this.#operator = operator;
    this.#id = applicationId;
  }

  /** Rejects without Describe on the group, and with GROUP_ID_NOT_FOUND. */
  async work(): Promise<Work> {
    let found: ApplicationGroup;
    let reports: GroupFacts["reports"] = new Map();
    let hasHiddenInputs = false;
    try {
      found = await readGroup(this.#operator, this.#id);
      if (found.group?.members.length) reports = await readReports(this.#operator, this.#id);
      else if (found.group !== undefined) hasHiddenInputs = await this.#hasHiddenOffsets();
    } catch (thrown) {
      const { message, retriable } = toOttlaError(thrown);
      if (!retriable) throw thrown;
      this.problems.push(
        `The instances and tasks are unknown, because the group's coordinator is unavailable: ${message}.`,
      );
      return { state: "unknown", instances: null, tasks: null, hasHiddenInputs };
    }
    const members = found.group?.members ?? [];
    const partitions = [...found.offsets, ...members.flatMap(({ assignment }) => assignment)];
    const outlines = [...reports.values()].flatMap((report) => report?.outlines ?? []);
    const topics = await findTopics(this.#operator, [
      ...ownTopicsOf(this.#id),
      ...partitions.map(({ topic }) => topic),
      ...outlines.flatMap(({ sources }) => sources),
    ]);
    if (!isApplication(found) && !hasOwnTopic(this.#id, topics)) throw noApplication(this.#id);
    const isRebalancing = members.length > 0 && found.group?.state !== "Stable";
    const places = taskPlaces({ members, reports, offsets: found.offsets, topics });
    const offsets = new Map(found.offsets.map((each) => [keyOf(each), each]));
    const inputs = places.flatMap(({ partition, sources }) =>
      sources.map((topic) => ({ topic, partition })),
    );
    // A topology without stores and without a `keyBy` never waits.
    const mayWait = outlines.some(({ stores }) => stores.length > 0);
    const { blocked, lags } = await this.#lags(inputs, offsets, topics);
    const waits = mayWait ? await this.#waits() : new Map();
    const facts = {
      offsets,
      lags,
      blocked,
      waits,
      isRebalancing,
      nowMs: this.#operator.clock.wallMs(),
    };
    const tasks = places.map((place) => describeTask(place, facts));
    const instances = members.map((member) => {
      const instanceId = instanceIdOf(member);
      const own = tasks.filter((task) => task.instanceId === instanceId).map(({ id }) => id);
      const url = reports.get(member.memberId)?.url || null;
      return {
        instanceId,
        clientId: member.clientId,
        host: member.host,
        url,
        tasks: isRebalancing ? null : own,
      };
    });
    if (members.length === 0 && tasks.length === 0)
      this.problems.push(
        "The inputs are unknown: the group has no offsets in topics that you may describe.",
      );
    else if (hasHiddenInputs)
      this.problems.push(
        "The total lag is unknown: the application also reads topics that you may not describe.",
      );
    if (members.length === 0) return { state: "stopped", instances, tasks, hasHiddenInputs };
    const worst =
      BY_URGENCY.find((state) => tasks.some((task) => task.state === state)) ?? "unknown";
    return {
      state: isRebalancing ? "rebalancing" : worst === "stopped" ? "behind" : worst,
      instances,
      tasks,
      hasHiddenInputs,
    };
  }

  async kept(): Promise<KeptSummary | null> {
    const [operator, name] = [this.#operator, keptTopicOf(this.#id)];
    const summary = await this.#unless("The kept records are unknown", async () => {
      if (!operator.allows("describe", "topic", name) || (await findTopic(operator, name))) {
        this.#need("read", "topic", name);
        this.#need("describe", "group", marksGroupOf(this.#id));
      }
      const log = await openKept(operator, this.#id, { ledger: this.#ledger });
      return await summaryOf(operator, this.#id, log, () => this.#retentionMs(name));
    });
    if (summary?.hasExpired) this.problems.push(EXPIRED);
    return summary;
  }

  /** Running instances report their inputs. Without them, only the offsets name any. */
  async #hasHiddenOffsets(): Promise<boolean> {
    const { admin } = this.#operator;
    return (await admin.describeGroupPositions(this.#id, patient(this.#operator))).hasHiddenTopics;
  }

  #retentionMs(name: string): Promise<number | null> {
    return this.#unless("When the kept records expire is unknown", async () => {
      this.#need("describe-configs", "topic", name);
      return (await cleanupOf(this.#operator, name)).retentionMs;
    });
  }

  #waits(): Promise<TaskFacts["waits"]> {
    return this.#unless("Whether tasks wait or restore is unknown", async () =>
      waitsIn(await this.#ledger()),
    );
  }

  /** An input without an offset is read from its oldest record. */
  async #lags(
    inputs: readonly TopicPartition[],
    offsets: TaskFacts["offsets"],
    topics: ReadonlyMap<string, TopicDescription>,
  ): Promise<Pick<TaskFacts, "lags" | "blocked">> {
    const { admin, allows, clock } = this.#operator;
    const logs = await logOffsets(admin, inputs, metadataIn(topics));
    const positions = inputs.flatMap((input) => {
      const log = logs.get(keyOf(input));
      const committed = offsets.get(keyOf(input))?.offset ?? -1;
      return log === undefined
        ? []
        : [{ ...input, offset: committed < 0 ? log.start : committed, end: log.end }];
    });
    const lags = new Map(positions.map((each) => [keyOf(each), 0]));
    const behind = positions.filter(({ end, offset }) => offset < end);
    const { timeoutMs } = patient(this.#operator);
    const unread = await findUnread(admin, behind, timeoutMs, (topic) =>
      allows("read", "topic", topic),
    );
    const blocked: { readonly id: string | null; readonly input: TopicPartition }[] = [];
    for (const [at, input] of behind.entries()) {
      const { blockedBy, nextOffset = input.offset } = unread[at] ?? {};
      lags.set(keyOf(input), Math.max(0, input.end - nextOffset));
      if (blockedBy?.startedAtMs && clock.wallMs() - blockedBy.startedAtMs > LONG_TRANSACTION_MS)
        blocked.push({ id: blockedBy.transactionalId, input });
    }
    for (const [id, all] of [...Map.groupBy(blocked, (each) => each.id)].slice(0, NAMED_COUNT))
      this.problems.push(
        `The open transaction of ${id} blocks ${named(all.map(({ input }) => nameOf(input)))}.`,
      );
    const unknown = inputs.filter((input) => !logs.has(keyOf(input)));
    const hidden = [...new Set(unknown.map(({ topic }) => topic))].filter(
      (topic) => !topics.has(topic),
    );
    const silent = unknown.filter(({ topic }) => topics.has(topic)).map(nameOf);
    if (hidden.length > 0)
      this.problems.push(
        `The lag and event time of ${named(hidden)} are unknown: you lack Describe there, or the topic does not exist.`,
      );
    if (silent.length > 0)
      this.problems.push(`The lag of ${named(silent)} is unknown, because no leader answered.`);
    return { lags, blocked: new Set(blocked.map(({ input }) => keyOf(input))) };
  }

  async #unless<Value>(unknown: string, read: () => Promise<Value>): Promise<Value | null> {
    try {
      return await read();
    } catch (thrown) {
      this.problems.push(`${unknown}: ${whyUnknown(thrown)}.`);
      return null;
    }
  }

  #need(...right: Parameters<Operator["allows"]>): void {
    if (this.#operator.allows(...right)) return;
    const [operation, type, name] = right;
    const code = type === "topic" ? "TOPIC_AUTHORIZATION_FAILED" : "GROUP_AUTHORIZATION_FAILED";
    throw new OttlaError(code, `you need ${RIGHTS[operation]} on ${type} ${name}`);
  }
}

function nameOf({ partition, topic }: TopicPartition): string {
  return `${topic}-${partition}`;
}

function named(names: readonly string[]): string {
  const more = names.length - NAMED_COUNT;
  return names.slice(0, NAMED_COUNT).join(", ") + (more > 0 ? ` and ${more} more` : "");
}
