/**
 * One run of two clusters and the copier. The applications move between the clusters while both meet
 * faults. At the end, the last primary must have what the applications were told.
 */
import { Admin } from "../../../src/client/index.ts";
import type { Prng } from "../../../src/core/base/prng.ts";
import { topicByName } from "../../../src/core/metadata/image.ts";
import type { StoredMark } from "../../../src/core/metadata/mirrors.ts";
import type { Offset } from "../../../src/core/model/ids.ts";
import { WALL_EPOCH_MS } from "../../../src/simulation/world/sim-timers.ts";
import type { World } from "../../../src/simulation/world/world.ts";
import { processOn, readCommitted, readPositions } from "../backups/restored-cluster.ts";
import { historyKey } from "../clients/client-shared.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { JOURNAL_SIZES } from "../cluster/cluster-config.ts";
import { watchLogLines } from "../cluster/log-lines.ts";
import { FAULTS, faultKind } from "../faults/catalogue.ts";
import { SITES, type SiteName } from "../faults/fault-kind.ts";
import { Nemesis } from "../faults/nemesis.ts";
import { drawPlan, type FaultPlan } from "../faults/plan.ts";
import { allInvariants } from "../invariants/all.ts";
import { hangingIn } from "../invariants/transactions/t8-stable-offset.ts";
import { Applications, COMPACTED_TOPIC, TOPICS } from "../mirrors/applications.ts";
import { startCopiers } from "../mirrors/copiers.ts";
import {
  type PartitionContents,
  type PartitionLedger,
  requireWholeTransactions,
  type Violation,
} from "../mirrors/ledger.ts";
import {
  deleteDiverged,
  demoteTopics,
  failOver,
  promoteMirrors,
  rewindTopics,
} from "../mirrors/operator.ts";
import { formSite, newSite } from "../mirrors/sites.ts";
import { highWatermarkTap } from "../observers/requests/high-watermark-tap.ts";
import { keyByName, logEnd, partitionsOf } from "../observers/run-context.ts";
import { mirrorProbes } from "../probes/probe-mirrors.ts";
import { MIRROR_PROBES, ProbeCounts } from "../probes/probes.ts";
import type { SimulationOptions } from "./cluster-simulation.ts";
import { type Play, runWorld, type SimulationResult } from "./run-world.ts";

type MirrorOptions = Omit<SimulationOptions, "startBroker">;
type Switch = "promote" | "failover" | "demote-and-promote";

interface Site {
  readonly cluster: Cluster;
  readonly nemesis: Nemesis;
  /** The highest high watermark of each partition. */
  readonly committedEnds: ReadonlyMap<string, Offset>;
}

const STORIES: readonly (readonly Switch[])[] = [
  ["promote"],
  ["failover"],
  ["demote-and-promote", "demote-and-promote"],
  ["demote-and-promote", "failover"],
  ["failover", "demote-and-promote"],
];
const STORIES_WITH_CUTS: readonly (readonly Switch[])[] = [
  ["failover", "failover"],
  ["failover", "demote-and-promote"],
  ["demote-and-promote", "failover"],
];
/** One seed in this many runs the copiers with `--consistent`. */
const CUTS_ONE_IN = 3;
const FAULTS_MS = 12_000;
const HEAL_MS = 120_000;
/** A copier's fault can outlast it. */
const SHORT_RETENTION_MS = 8_000;
const NEW_WRITES_COUNT = 40;

export function runMirrorSimulation(options: MirrorOptions): Promise<SimulationResult> {
  return runWorld(options, (world) => new MirrorRun(world, options));
}

function drawBothPlans(
  prng: Prng,
  { faults: allowed = FAULTS, faultsMs: durationMs = FAULTS_MS }: MirrorOptions,
): FaultPlan {
  const options = { prng, allowed, durationMs, brokersCount: 3, mayExceedLossBudget: false };
  const faults = SITES.flatMap((site) => {
    // A switch needs both clusters, and would rarely succeed during two full plans.
    const oneIn = prng.pick([1, 3, 8]);
    return drawPlan(options).faults.flatMap((one) =>
      prng.chance(1, oneIn) ? [{ ...one, site }] : [],
    );
  });
  faults.sort((left, right) => left.atMs - right.atMs);
  return { durationMs, faults, heal: { mode: "whole" } };
}

class MirrorRun implements Play {
  readonly #world: World;
  readonly #prng: Prng;
  readonly #plan: FaultPlan;
  readonly #applications: Applications;
  readonly #probes = new ProbeCounts(MIRROR_PROBES);
  readonly #hasShortRetention: boolean;
  readonly #hasCuts: boolean;
  #primary: Site;
  #standby: Site;
  #isHealed = false;

  constructor(world: World, options: MirrorOptions) {
    this.#world = world;
    this.#prng = world.prng.fork("story");
    const drawn = drawBothPlans(world.prng.fork("nemesis"), options);
    this.#plan = options.plan ?? drawn;
    this.#applications = new Applications(world.prng.fork("applications"));
    this.#hasCuts = options.seed % CUTS_ONE_IN === 0;
    this.#hasShortRetention = this.#prng.chance(1, 4) && !this.#hasCuts;
    this.#primary = this.#newSite("a", options);
    this.#standby = this.#newSite("b", options);
  }

  async play(): Promise<void> {
    const [world, prng, applications] = [this.#world, this.#prng, this.#applications];
    const { durationMs } = this.#plan;
    const story = prng.pick(this.#hasCuts ? STORIES_WITH_CUTS : STORIES);
    world.note(`switches: ${story.join(", ")}`);
    for (const { cluster } of this.#sites) await formSite(cluster);
    await this.#createTopics();
    // The first copy finds logs that were already compacted and trimmed.
    const killEarlier = applications.start(this.#primary.cluster, ({ endOffset }) => endOffset);
    await world.runFor(prng.pick([0, 3_000]));
    killEarlier();
    await world.runFor(100);
    for (const { nemesis } of this.#sites) nemesis.start();
    world.schedule(durationMs, "both sites heal", () => {
      for (const { nemesis } of this.#sites) nemesis.heal();
      this.#isHealed = true;
    });
    for (const [index, how] of story.entries()) {
      if (story[index - 1] === "failover") await this.#takeBackOldPrimary();
      await this.#copyAndSwitch(how, (durationMs * prng.between(40, 100)) / 100 / story.length);
    }
    const kill = applications.start(this.#primary.cluster, () => 0);
    const wantedCount = applications.acknowledgedCount + NEW_WRITES_COUNT;
    await this.#until(
      "the new primary takes writes",
      () => applications.acknowledgedCount >= wantedCount,
    );
    kill();
    await this.#until("the faults end", () => this.#isHealed);
    await this.#rest();
    await this.#settle("the new primary is read", this.#judge());
    await this.#rest();
    for (const { cluster } of this.#sites) cluster.finish();
  }

  summary(): ReturnType<Play["summary"]> {
    const injected: Record<string, number> = {};
    for (const [kind, count] of this.#sites.flatMap(({ nemesis }) => [...nemesis.injected]))
      injected[kind] = (injected[kind] ?? 0) + count;
    return {
      acknowledgedCount: this.#applications.acknowledgedCount,
      faultsCount: this.#primary.nemesis.injectedCount + this.#standby.nemesis.injectedCount,
      plan: this.#plan,
      injected,
      probes: this.#probes.counts,
    };
  }

  get #sites(): readonly Site[] {
    return [this.#primary, this.#standby];
  }

  #newSite(name: SiteName, { verbose = false }: MirrorOptions): Site {
    const prng = this.#prng;
    const cluster = newSite(this.#world, name, {
      brokersCount: 3,
      snapshotBytes: prng.pick([3_000, 20 * 1024 * 1024]),
      journalMaxBytes: prng.pick(JOURNAL_SIZES),
      retentionCheckMs: 1_000,
      properties: new Map([
        ["offsets.topic.num.partitions", "2"],
        ["transaction.state.log.num.partitions", "1"],
        ["log.cleaner.backoff.ms", prng.pick(["100", "1000"])],
      ]),
    });
    const committedEnds = new Map<string, Offset>();
    cluster.watch([
      ...allInvariants(cluster),
      mirrorProbes(cluster, this.#probes.hit),
      {
        onHighWatermark({ highWatermark, key }) {
          committedEnds.set(key, Math.max(highWatermark, committedEnds.get(key) ?? 0));
        },
        onMetadata: ({ after }) => {
          for (const { mirror, name: topic } of after.topics.values()) {
            if (!mirror?.stop || (mirror.stop.cause === "compacted" && this.#hasShortRetention))
              continue;
            cluster.fail("M5 no mirror stops without cause", `${topic}: ${mirror.stop.reason}`);
          }
        },
      },
    ]);
    cluster.watch([highWatermarkTap(cluster.invariants)]);
    watchLogLines(cluster, verbose);
    const plan = {
      ...this.#plan,
      faults: this.#plan.faults.filter(({ site = "a" }) => site === name),
    };
    return { cluster, committedEnds, nemesis: new Nemesis({ cluster, plan, minIsr: 2 }) };
  }

  async #createTopics(): Promise<void> {
    const { node, options } = processOn(this.#primary.cluster, "creator");
    const compacted = {
      "cleanup.policy": "compact",
      "segment.ms": this.#prng.pick(["300", "1500"]),
      "min.cleanable.dirty.ratio": "0",
      ...(this.#hasShortRetention && { "delete.retention.ms": `${SHORT_RETENTION_MS}` }),
    };
    const topics = TOPICS.map((name) => ({
      name,
      partitions: 1,
      configs: name === COMPACTED_TOPIC ? compacted : { "segment.ms": "3000" },
    }));
    await this.#settle("topics are created", new Admin(options).createTopics(topics));
    node.crash();
  }

  async #copyAndSwitch(how: Switch, copyMs: number): Promise<void> {
    const [from, to] = [this.#primary.cluster, this.#standby.cluster];
    const { committedEnds, nemesis } = this.#standby;
    const marks = (): (StoredMark | undefined)[] =>
      TOPICS.map((name) => topicByName(to.newestImage(), name)?.mirror);
    const killCopiers = startCopiers(
      from,
      nemesis.stage,
      this.#prng.fork("copiers"),
      this.#hasCuts,
    );
    // A demoted topic stops if its new source compacts before the mirror has first caught up.
    await this.#until("demoted topics become mirrors", () =>
      marks().every((mark) => !mark?.wasDemoted || mark.caughtUpMs !== null || mark.stop !== null),
    );
    const killApplications = this.#applications.start(
      from,
      ({ place }) =>
        committedEnds.get(keyByName(to.newestImage(), place.topic, place.partition) ?? "") ?? 0,
    );
    await this.#world.runFor(copyMs);
    await this.#until("every topic has a mirror", () => marks().every(Boolean));
    if (this.#hasCuts && how === "failover") {
      await this.#until("every mirror has a cut", () =>
        marks().every((mark) => mark?.cut?.endOffsets.length),
      );
      await this.#world.runFor(this.#prng.below(2_000));
    }
    if (how === "demote-and-promote") await this.#settle("demote succeeds", demoteTopics(from, to));
    killApplications();
    if (how === "failover") await this.#failOver();
    else await this.#settle("promote succeeds", promoteMirrors(from, to));
    killCopiers();
    to.note("is the primary");
    if (!this.#isHealed) this.#probes.hit(`${how}-during-faults`);
    [this.#primary, this.#standby] = [this.#standby, this.#primary];
  }

  /** In half of the failovers the primary stays up, so that the copiers still append. */
  async #failOver(): Promise<void> {
    const { cluster, nemesis } = this.#primary;
    const lost = this.#prng.chance(1, 2) ? cluster.brokers : [];
    const releases = lost.map((broker) => nemesis.stage.down(broker, "power loss"));
    const mirrors = await this.#settle(
      "failover succeeds",
      failOver(cluster, this.#standby.cluster),
    );
    const hasTrueClocks = this.#plan.faults.every(({ kind }) => faultKind(kind)?.class !== "clock");
    const { ledgers } = this.#applications;
    for (const ledger of [...ledgers]) {
      const { caughtUpMs, endOffsets } = mirrors.find(({ name }) => name === ledger.place.topic)!;
      const endOffset = endOffsets![ledger.place.partition];
      const completeMs = hasTrueClocks && caughtUpMs !== null ? caughtUpMs - WALL_EPOCH_MS : 0;
      this.#report(ledger, ledger.failOver(endOffset ?? 0, completeMs));
      if (endOffset === undefined) ledgers.splice(ledgers.indexOf(ledger), 1);
    }
    for (const release of releases) release();
    if (this.#isHealed) nemesis.heal();
  }

  async #takeBackOldPrimary(): Promise<void> {
    const [from, to] = [this.#primary.cluster, this.#standby.cluster];
    await this.#settle("demote succeeds", demoteTopics(to, from));
    if (this.#hasCuts) await this.#settle("rewind succeeds", rewindTopics(from, to));
    await this.#settle("the old primary can mirror every topic", deleteDiverged(from, to));
  }

  #rest(): Promise<void> {
    return this.#until("transactions end, and replicas catch up", () =>
      this.#sites.every(({ cluster }) => isIdle(cluster)),
    );
  }

  async #judge(): Promise<void> {
    const { cluster } = this.#primary;
    const reader = processOn(cluster, "reader");
    const all = await readPositions(reader.options);
    const contents = new Map<PartitionLedger, PartitionContents>();
    for (const ledger of this.#applications.ledgers) {
      const { partition, topic } = ledger.place;
      if (topicByName(cluster.newestImage(), topic)?.partitions[partition] === undefined) {
        this.#report(ledger, [["M1 acknowledged partitions exist", "the primary lacks it"]]);
        return;
      }
      const endOffset = logEnd(
        cluster,
        cluster.nodeOf(1),
        keyByName(cluster.newestImage(), topic, partition)!,
      );
      const own = all.filter((one) => one.partition === historyKey(topic, partition));
      const positions = new Map(own.map(({ group, offset }) => [group, offset]));
      contents.set(ledger, {
        ...(await readCommitted(reader, ledger.place, endOffset)),
        positions,
      });
    }
    if (this.#hasCuts) requireWholeTransactions(contents);
    for (const [ledger, found] of contents) this.#report(ledger, ledger.check(found));
  }

  #report({ place }: PartitionLedger, violations: Iterable<Violation>): void {
    for (const [invariant, detail] of violations)
      this.#world.fail(invariant, `${place.topic}-${place.partition}: ${detail}`);
  }

  async #settle<Value>(what: string, promise: Promise<Value>): Promise<Value> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => {
      isSettled = true;
    });
    await this.#until(what, () => isSettled);
    return await promise;
  }

  async #until(what: string, condition: () => boolean): Promise<void> {
    const maxMs = HEAL_MS + (this.#isHealed ? 0 : this.#plan.durationMs);
    if (await this.#world.runUntil(condition, maxMs)) return;
    const states = this.#sites.map(
      ({ cluster }) =>
        `${cluster.name}: ${hangingIn(cluster) ?? "no open transaction"}; ${cluster.describe()}`,
    );
    this.#world.fail(`liveness: ${what}`, [`not within ${maxMs} ms`, ...states].join("\n"));
    throw this.#world.failure;
  }
}

function isIdle(cluster: Cluster): boolean {
  const hasOneEnd = (key: string): boolean =>
    new Set(cluster.nodes.map((node) => logEnd(cluster, node, key))).size === 1;
  return (
    cluster.atRest &&
    hangingIn(cluster) === undefined &&
    [...partitionsOf(cluster.newestImage())].every(([key]) => hasOneEnd(key))
  );
}
