/** What a scenario acts on, and the checks that it can make. */

import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Admin } from "../../../src/client/index.ts";
import type { Build } from "../../../test/release/builds.ts";
import { HistoryFileSink } from "../../chaos/history-file-sink.ts";
import { judgeHistory } from "../../chaos/judge.ts";
import { until } from "../../chaos/waiting.ts";
import { HistoryWriter } from "../../history/format.ts";
import type { Checks } from "../../proof/checks.ts";
import { Clients } from "../clients/clients.ts";
import { readFinally } from "../clients/final-read.ts";
import { Progress } from "../clients/progress.ts";
import { type TroubleKind, Troubles } from "../clients/troubles.ts";
import { Pace, type Shared, sdkOptions, TOPICS } from "../clients/workload.ts";
import type { Cluster } from "../hosts/cluster.ts";
import { type Network, PERFECT_LINK } from "../hosts/network.ts";
import { openConnections } from "./connections.ts";
import type { Site } from "./setup.ts";

/** Far more than any recovery should take, and less than the two minutes in which TCP gives up a SYN. */
const DEADLINE_MS = 90_000;
const PERIOD_MS = 250;
/** The consumer looks for a pause between two commits. */
const PAUSE_NOTICED_MS = 1_000;
const ADMIN_REQUEST_MS = 5_000;
const COMPLAINTS_SHOWN = 5;
const ASSIGNMENT = [
  [1, 2, 3],
  [2, 3, 1],
  [3, 1, 2],
];

/** Ends a scenario after a failed check, which has been reported. */
export class Abandoned extends Error {}

export class Stage {
  readonly build: Build;
  readonly network: Network;
  readonly cluster: Cluster;
  readonly clients: Clients;
  readonly admin: Admin;
  readonly reloadProxy: () => void;
  readonly #checks: Checks;
  readonly #directory: string;
  readonly #shared: Shared;
  readonly #sink: HistoryFileSink;
  #firstConnections: readonly string[] = [];
  #startedAt = "";

  constructor(site: Site, build: Build, directory: string, checks: Checks) {
    const { access } = site;
    this.build = build;
    this.network = site.network;
    this.cluster = site.cluster;
    this.reloadProxy = site.reloadProxy;
    this.#checks = checks;
    this.#directory = directory;
    this.#sink = new HistoryFileSink(join(directory, "history.jsonl"), Number.POSITIVE_INFINITY);
    this.#shared = {
      sdk: build.sdk,
      access,
      history: new HistoryWriter({ nowMs: () => performance.now(), sink: this.#sink.take }),
      progress: new Progress(),
      troubles: new Troubles((line) => this.note(line)),
      pace: new Pace(),
    };
    this.clients = new Clients(this.#shared);
    this.admin = new build.sdk.Admin({ ...sdkOptions(access), requestTimeoutMs: ADMIN_REQUEST_MS });
  }

  /** Adds a line to timeline.log. Its times compare with those in the brokers' logs. */
  note(line: string): void {
    appendFileSync(join(this.#directory, "timeline.log"), `${new Date().toISOString()} ${line}\n`);
  }

  async createTopics(): Promise<void> {
    const topics = Object.values(TOPICS).map((name) => ({ name, assignment: ASSIGNMENT }));
    await this.eventually("the topics are created", async () => {
      await this.admin.createTopics(topics, { ifNotExists: true });
      return [];
    });
  }

  /** Troubles and fencings count from the end of this, because a busy machine delays the first answers. */
  async startClients(): Promise<void> {
    this.clients.start();
    await this.workGoesOn("at the start");
    this.#shared.troubles.clear();
    this.#startedAt = new Date().toISOString();
    this.#firstConnections = await openConnections(this.network, this.cluster);
  }

  /** No client writes or commits for this long. */
  async idle(ms: number): Promise<void> {
    this.#shared.pace.isIdle = true;
    await sleep(ms);
    this.#shared.pace.isIdle = false;
  }

  async withConsumerPaused(action: () => Promise<void>): Promise<void> {
    this.#shared.pace.isConsumerPaused = true;
    await sleep(PAUSE_NOTICED_MS);
    await action();
    this.#shared.pace.isConsumerPaused = false;
  }

  async controller(): Promise<number> {
    let id = -1;
    await this.eventually("the cluster has a controller", async () => {
      id = (await this.admin.describeCluster()).controllerId;
      return id < 0 ? ["it has none"] : [];
    });
    return id;
  }

  /** Waits until `obstacles` returns none. Otherwise the check fails, and the scenario ends. */
  async eventually(
    name: string,
    obstacles: () => readonly string[] | Promise<readonly string[]>,
    timeoutMs = DEADLINE_MS,
  ): Promise<void> {
    this.note(`waiting until ${name}`);
    const beganMs = performance.now();
    let left: readonly string[] = [];
    const isClear = async (): Promise<boolean> => {
      try {
        left = await obstacles();
      } catch (thrown) {
        left = [String(thrown)];
      }
      return left.length === 0;
    };
    await until(isClear, { timeoutMs, periodMs: PERIOD_MS });
    this.expect(`${name} (${((performance.now() - beganMs) / 1000).toFixed(1)} s)`, left);
    if (left.length > 0) throw new Abandoned();
  }

  expect(name: string, complaints: readonly string[]): void {
    this.note(`${complaints.length === 0 ? "ok" : "FAILED"}: ${name}`);
    const more = complaints.length - COMPLAINTS_SHOWN;
    const shown = complaints.slice(0, COMPLAINTS_SHOWN);
    this.#checks.expect(name, more > 0 ? [...shown, `and ${more} more`] : shown);
  }

  /** Every client finishes new work on every partition. */
  workGoesOn(when: string): Promise<void> {
    const sinceMs = performance.now();
    return this.eventually(`work goes on ${when}`, () => this.#stalled(sinceMs));
  }

  /**
   * Every replica is in sync, and work goes on while the preferred replicas lead. So clients and
   * followers reach every broker.
   */
  async isHealthy(when: string): Promise<void> {
    await this.eventually(
      `all replicas are in sync ${when}`,
      async () => (await this.#flaws()).outOfSync,
    );
    let sinceMs = Number.POSITIVE_INFINITY;
    await this.eventually("work goes on with every broker as a leader", async () => {
      // Taken first, so that the leaders are confirmed after this work.
      const stalled = this.#stalled(sinceMs);
      const { moved, outOfSync } = await this.#flaws();
      if (moved.length + outOfSync.length === 0) {
        sinceMs = Math.min(sinceMs, performance.now());
        return stalled;
      }
      sinceMs = Number.POSITIVE_INFINITY;
      if (outOfSync.length === 0) await this.admin.electLeaders({ type: "preferred" });
      return [...outOfSync, ...moved];
    });
  }

  /** Since `startClients`, nothing was taken for dead and nothing has failed. */
  async expectCalm(): Promise<void> {
    const open = await openConnections(this.network, this.cluster);
    const closed = this.#firstConnections.filter((connection) => !open.includes(connection));
    this.expect(
      `the ${this.#firstConnections.length} connections of the SDK and the brokers are still open`,
      closed,
    );
    this.expectNo("dropped connection");
    this.expectNo("failed operation");
    this.expectNoFencing();
  }

  /** Covers the time since `startClients`. */
  expectNo(kind: TroubleKind): void {
    this.expect(`no client has had a ${kind}`, this.#shared.troubles.of(kind));
  }

  expectNoFencing(of: readonly number[] = this.cluster.ids): void {
    const fencings = this.logged("fencing a broker").filter(({ broker }) => of.includes(broker));
    const lines = fencings.map((each) => JSON.stringify(each));
    this.expect(`none of the brokers ${of.join(", ")} was fenced`, lines);
  }

  /** The controllers' log lines with this message, since `startClients`. */
  logged(message: string): { readonly broker: number }[] {
    return this.cluster.ids
      .flatMap((id) => this.cluster.log(id).split("\n"))
      .filter((line) => line.includes(`"${message}"`))
      .map((line) => JSON.parse(line))
      .filter(({ time }) => time >= this.#startedAt);
  }

  /** Repairs the links, lets the clients finish, and checks the history. */
  async finish(): Promise<void> {
    const { cluster, clients, network } = this;
    await network.between(network.hosts, network.hosts, PERFECT_LINK);
    this.#shared.pace.stop();
    try {
      await this.eventually("the clients finish all that was written", () => clients.unfinished);
      let obstacles = ["it has not reached the end"];
      readFinally(this.#shared).then(
        () => (obstacles = []),
        (thrown: unknown) => (obstacles = [String(thrown)]),
      );
      await this.eventually("a new consumer reads everything", () => obstacles);
    } finally {
      const exited = cluster.ids.filter((id) => !cluster.isRunning(id));
      this.expect("the brokers and clients kept running", [
        ...exited.map((id) => `broker ${id} is not running`),
        ...clients.crashes,
      ]);
      this.#sink.close();
      const { table, verdict } = judgeHistory(this.#sink.path);
      const name = `the history of ${verdict.counts.operations.send.ok} acknowledged records is valid`;
      this.expect(name, verdict.verdict === "valid" ? [] : [table]);
    }
  }

  #stalled(sinceMs: number): string[] {
    return this.#shared.progress.stalled(sinceMs).map((activity) => `waiting until ${activity}`);
  }

  async #flaws(): Promise<{ readonly outOfSync: string[]; readonly moved: string[] }> {
    const topics = await this.admin.describeTopics(Object.values(TOPICS));
    const all = topics.flatMap(({ name, partitions }) =>
      partitions.map((each) => ({ ...each, name: `${name}-${each.partition}` })),
    );
    return {
      outOfSync: all
        .filter(({ isr, replicas }) => isr.length < replicas.length)
        .map(({ isr, name }) => `the ISR of ${name} is ${isr}`),
      moved: all
        .filter(({ leader, replicas }) => leader !== replicas[0])
        .map(({ leader, name }) => `broker ${leader} leads ${name}`),
    };
  }
}
