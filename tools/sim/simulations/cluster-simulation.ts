/**
 * One run: everything that happens in it follows from its seed. A cluster forms, clients write and
 * read while faults are injected, then everything heals; what was promised is checked all along
 * and at the end.
 */

import { Prng } from "../../../src/core/base/prng.ts";
import type { StartBroker } from "../../../src/simulation/cluster/running-broker.ts";
import type { TimelineLine, World } from "../../../src/simulation/world/world.ts";
import { BackupWorkload, drawBackupProperties } from "../backups/backup-workload.ts";
import { ACL_PROPERTIES } from "../clients/programs/acl-users.ts";
import { AclWorkload } from "../clients/programs/acl-workload.ts";
import { DeduplicationWorkload } from "../clients/programs/deduplication-workload.ts";
import { JobWorkload } from "../clients/programs/job-workload.ts";
import { QUEUE_PROPERTIES, QueueWorkload } from "../clients/programs/queue-workload.ts";
import { ScheduleWorkload } from "../clients/programs/schedule-workload.ts";
import { VoterWorkload } from "../clients/programs/voter-workload.ts";
import { Workload } from "../clients/workload.ts";
import { drawWorkload, EXPIRY_CHECK_MS, type WorkloadPlan } from "../clients/workload-plan.ts";
import { Cluster } from "../cluster/cluster.ts";
import { type ClusterShape, drawProperties, JOURNAL_SIZES } from "../cluster/cluster-config.ts";
import { watchLogLines } from "../cluster/log-lines.ts";
import { FAULTS } from "../faults/catalogue.ts";
import { ExcessLoss } from "../faults/excess-loss.ts";
import { drawLasting } from "../faults/lasting-faults.ts";
import { Nemesis } from "../faults/nemesis.ts";
import { drawPlan, type FaultPlan } from "../faults/plan.ts";
import { fetchAheadOfLeader } from "../final-steps/consumer-ahead-of-leader.ts";
import {
  DISK_FAILURE_STEPS,
  loseDurableTail,
  loseTailInOutage,
} from "../final-steps/disk-failures.ts";
import { registerDuplicateBroker } from "../final-steps/duplicate-broker.ts";
import type { FinalStep, WaitUntil } from "../final-steps/final-step.ts";
import { outliveRecords, passHours, returnLate } from "../final-steps/idle-producer.ts";
import { outlastFault } from "../final-steps/lasting-fault.ts";
import { pressLimits } from "../final-steps/limited-team.ts";
import { Liveness } from "../final-steps/liveness.ts";
import { watchForStaleCommit } from "../final-steps/stale-generation-commit.ts";
import { sendStaleIsrProposal } from "../final-steps/stale-isr-proposal.ts";
import { failLeader, LEADER_FAILURES, REFUSES } from "../final-steps/unresponsive-leader.ts";
import { allInvariants } from "../invariants/all.ts";
import { requestsEnd } from "../invariants/liveness/l4-requests-end.ts";
import { noFencingAfterStall } from "../invariants/liveness/l11-stalled-controller.ts";
import { hangingIn } from "../invariants/transactions/t8-stable-offset.ts";
import { highWatermarkTap } from "../observers/requests/high-watermark-tap.ts";
import { partitionsOf } from "../observers/run-context.ts";
import { watchProbes } from "../probes/probe-taps.ts";
import type { ProbeCounts } from "../probes/probes.ts";
import { type Features, featuresOf } from "./features.ts";
import { type Play, runWorld, type SimulationResult } from "./run-world.ts";

export type { SimulationResult } from "./run-world.ts";

export interface SimulationOptions {
  readonly seed: number;
  readonly startBroker: StartBroker;
  /** How long faults are injected, in virtual ms. Default 12,000. */
  readonly faultsMs?: number;
  /** Of which kinds of faults the seed may draw. Default all. */
  readonly faults?: readonly string[];
  /** These faults instead of drawn ones. */
  readonly plan?: FaultPlan;
  readonly onNote?: (line: TimelineLine) => void;
  /** Also what brokers log from `info` up. */
  readonly verbose?: boolean;
}

const NOTED_MESSAGES = new Set([
  "start",
  "stop",
  "refuse",
  "request",
  "reply",
  "vote-request",
  "vote-response",
  "timeout-now",
]);
const FAULTS_MS = 12_000;
const FORM_MS = 30_000;
const HEAL_MS = 90_000;
/** Longer than clocks are ever off, and not by much. */
const PRODUCER_EXPIRATION_MS = 9_000_000;
const TAKEOVER_MS = 15_000;
/** Until clients have written to most partitions. */
const REFUSED_MS = 1_000;
/** For sends that were open when their leader fell silent, once another one leads. */
const SETTLE_MS = 20_000;
const LONG_RUN_MS = 30_000;
const STEADY_MS = 5_000;
const AGE_LOOKS = 20;
const AGE_LOOK_MS = 200;

interface Drawn {
  readonly features: Features;
  readonly shape: ClusterShape;
  /** Whether the promise covers the loss of a disk. */
  readonly mayLoseDisks: boolean;
  readonly workload: WorkloadPlan;
}

function draw(seed: number, prng: Prng): Drawn {
  const features = featuresOf(seed);
  const brokersCount = prng.chance(1, 8) || features.has("voters") ? 5 : 3;
  const minIsr = prng.chance(1, 6) ? 1 : 2;
  const workload = drawWorkload(prng.fork("workload"), features, minIsr);
  const extreme = prng.fork("properties");
  return {
    features,
    shape: {
      brokersCount,
      votersCount: 3,
      kafkaListener: workload.kafkaListener,
      properties: new Map(
        Object.entries({
          ...(features.has("backups") ? drawBackupProperties(prng.fork("backups")) : {}),
          ...workload.properties,
          ...(features.has("acls") ? ACL_PROPERTIES : {}),
          ...(features.has("queues") ? QUEUE_PROPERTIES : {}),
        }),
      ),
      ...(extreme.chance(1, 3) ? { propertiesOf: drawnOf(brokersCount, extreme) } : {}),
      snapshotBytes: prng.pick([600, 3_000, 20 * 1024 * 1024]),
      retentionCheckMs: workload.admin?.deletes === true ? 1_000 : 3_000,
      journalMaxBytes: prng.pick(JOURNAL_SIZES),
      producerIdExpirationMs: PRODUCER_EXPIRATION_MS,
      racks: workload.consumers.some(({ besideBroker }) => besideBroker > 0),
    },
    // In the relaxed profile who was killed vouches for nothing: with a lost disk nobody might be left.
    mayLoseDisks: minIsr > 1 && !workload.relaxed,
    workload,
  };
}

function drawnOf(
  brokersCount: number,
  prng: Prng,
): ReadonlyMap<number, ReadonlyMap<string, string>> {
  const ids = Array.from({ length: brokersCount }, (_, index) => index + 1);
  return new Map(ids.map((id) => [id, drawProperties(prng)]));
}

export function runSimulation(options: SimulationOptions): Promise<SimulationResult> {
  return runWorld(options, (world) => new Run(world, options));
}

class Run implements Play {
  readonly #world: World;
  readonly #options: SimulationOptions;
  readonly #drawn: Drawn;
  readonly #cluster: Cluster;
  readonly #nemesis: Nemesis;
  readonly #excessLoss: ExcessLoss;
  readonly #probes: ProbeCounts;
  readonly #workload: Workload;
  readonly #acls: AclWorkload | undefined;
  readonly #queue: QueueWorkload | undefined;
  readonly #deduplication: DeduplicationWorkload | undefined;
  readonly #schedules: ScheduleWorkload | undefined;
  readonly #jobs: JobWorkload | undefined;
  readonly #voters: VoterWorkload | undefined;
  readonly #backups: BackupWorkload | undefined;
  readonly #commitStale: () => void;
  #unknown: string | undefined;

  constructor(world: World, options: SimulationOptions) {
    this.#world = world;
    this.#options = options;
    const drawn = draw(options.seed, world.prng.fork("shape"));
    this.#drawn = drawn;
    const { features } = drawn;
    const { startBroker } = options;
    const listedVoters = new Map<number, readonly number[]>();
    const cluster = new Cluster({ world, shape: { ...drawn.shape, listedVoters }, startBroker });
    this.#cluster = cluster;
    this.#probes = watchProbes(cluster);
    cluster.watch([...allInvariants(cluster), requestsEnd(cluster), noFencingAfterStall(cluster)]);
    cluster.watch([highWatermarkTap(cluster.invariants)]);
    this.#commitStale = watchForStaleCommit(cluster);
    watchLogLines(cluster, options.verbose === true);
    if (options.verbose === true) this.#noteMessages();
    const prng = world.prng.fork("workload");
    this.#workload = new Workload({ cluster, prng, plan: drawn.workload });
    this.#acls = features.has("acls") ? new AclWorkload(cluster, this.#own("ACLs")) : undefined;
    this.#queue = features.has("queues")
      ? new QueueWorkload(cluster, this.#own("queue"), features)
      : undefined;
    this.#deduplication = features.has("schedules")
      ? new DeduplicationWorkload(cluster, this.#own("deduplication"), features.has("acls"))
      : undefined;
    this.#schedules = features.has("schedules")
      ? new ScheduleWorkload(cluster, this.#own("schedules"), features)
      : undefined;
    this.#jobs = features.has("jobs") ? new JobWorkload(cluster, this.#own("jobs")) : undefined;
    this.#voters = features.has("voters")
      ? new VoterWorkload(cluster, this.#own("voters"), listedVoters)
      : undefined;
    this.#backups = features.has("backups")
      ? new BackupWorkload(cluster, this.#own("backups"), this.#probes)
      : undefined;
    const faults = world.prng.fork("nemesis");
    const plan = drawPlan({
      prng: faults,
      allowed:
        options.faults ?? (cluster.bucket !== undefined ? [...FAULTS, "store-trouble"] : FAULTS),
      durationMs: options.faultsMs ?? FAULTS_MS,
      brokersCount: drawn.shape.brokersCount,
      mayExceedLossBudget: options.faults === undefined,
    });
    const minIsr = drawn.mayLoseDisks ? 2 : 1;
    this.#nemesis = new Nemesis({ cluster, plan: options.plan ?? plan, minIsr });
    this.#excessLoss = new ExcessLoss(this.#nemesis.stage);
  }

  async play(): Promise<void> {
    const world = this.#world;
    world.note(`${JSON.stringify(this.#drawn, jsonMap)} faults ${this.#nemesis.kinds.join(" ")}`);
    const waitUntil: WaitUntil = (what, condition) => this.#waitUntil(what, condition);
    const { sideConfigs } = this.#drawn.workload;
    await this.#form();
    await this.#acls?.createTopic(waitUntil, sideConfigs);
    await this.#queue?.createTopics(waitUntil, sideConfigs);
    await this.#deduplication?.createTopic(waitUntil, sideConfigs);
    await this.#schedules?.createTopic(waitUntil, sideConfigs);
    this.#workload.start();
    this.#schedules?.start();
    this.#deduplication?.start();
    this.#queue?.start();
    this.#acls?.start();
    this.#jobs?.start();
    this.#backups?.start();
    this.#voters?.start(this.#nemesis.stage.lossBudget, this.#nemesis.plan.durationMs);
    this.#nemesis.start();
    await world.runFor(this.#nemesis.plan.durationMs);
    this.#jobs?.stop();
    if (this.#excessLoss.happened) {
      await this.#endAfterExcessLoss();
      return;
    }
    this.#queue?.heal();
    await this.#heal();
    this.#workload.heal();
    await world.runFor(1_500);
    const jobs = this.#jobs;
    if (jobs !== undefined) await this.#waitUntil("J5 the reassignment job ends", () => jobs.ended);
    await this.#waitUntil("the voters are the wanted ones", () => !this.#cluster.isChangingVoters);
    await this.#loseLeader();
    await this.#outlastFault(waitUntil);
    await this.#deduplication?.end(waitUntil);
    await this.#schedules?.drain(waitUntil);
    this.#deduplication?.judge();
    this.#workload.endWriters();
    this.#acls?.stop();
    await this.#waitUntil("every producer is answered", () => this.#workload.writersEnded);
    await this.#waitUntil(
      "T10 every transaction ends",
      () => hangingIn(this.#cluster) === undefined,
    );
    await this.#backups?.drain(waitUntil);
    await this.#waitUntil("the cluster comes to rest", () => this.#cluster.atRest);
    await this.#waitUntil(
      "deleted replicas leave the disks",
      () => this.#cluster.strays.length === 0,
    );
    await this.#queue?.drain(waitUntil);
    const drained = this.#workload.drainGroups();
    await this.#waitUntil("every group has read everything", () => this.#workload.groupsCaughtUp);
    if (this.#drawn.features.has("new-groups"))
      await this.#waitUntil("G15 every partition is assigned", this.#workload.watchAssignments());
    drained();
    this.#commitStale();
    await this.#loseOneAfterAnother();
    const isAnswered = registerDuplicateBroker(this.#cluster, this.#world.prng.fork("twin"));
    await this.#waitUntil("a twin is turned away", isAnswered);
    const isRefused = sendStaleIsrProposal(this.#cluster, this.#own("misled leader"));
    await this.#waitUntil("a misled leader is answered", isRefused);
    if (this.#drawn.workload.groupsAge) await this.#ageGroups();
    this.#workload.endReaders();
    await this.#waitUntil("every client comes to its end", () => this.#workload.ended);
    this.#workload.readFinally();
    await this.#waitUntil("everything is read at the end", () => this.#workload.finallyRead);
    await this.#runFinalSteps();
    if (this.#drawn.features.has("limits")) {
      const prng = this.#own("limits");
      await pressLimits({
        cluster: this.#cluster,
        waitUntil,
        prng,
        topic: prng.pick(this.#workload.topics),
      });
    }
    this.#judge();
    this.#cluster.rest();
    this.#cluster.finish();
    await this.#backups?.restore(waitUntil, this.#workload.lines);
    if (world.failure !== undefined) throw world.failure;
  }

  /** More was lost than is promised to survive: little is left to demand, and that is demanded. */
  async #endAfterExcessLoss(): Promise<void> {
    this.#acls?.stop();
    this.#queue?.heal();
    this.#nemesis.heal();
    this.#workload.heal();
    await this.#excessLoss.demand();
    if (this.#world.failure !== undefined) throw this.#world.failure;
  }

  /** First a core alone, if the plan has it so; then everybody, within the bounds of liveness. */
  async #heal(): Promise<void> {
    const liveness = new Liveness(this.#nemesis.stage);
    const core = this.#nemesis.healCore();
    if (core !== undefined) {
      this.#probes.hit("core-healed-alone");
      await liveness.expectCoreLive(core, this.#nemesis.plan);
    }
    this.#nemesis.heal();
    await liveness.demand(this.#cluster.brokers);
  }

  summary(): ReturnType<Play["summary"]> {
    return {
      acknowledgedCount: this.#workload.acknowledgedCount,
      features: [...this.#drawn.features],
      history: this.#workload.lines,
      ...(this.#unknown === undefined ? {} : { unknown: this.#unknown }),
      faultsCount: this.#nemesis.injectedCount,
      plan: this.#nemesis.plan,
      injected: Object.fromEntries(this.#nemesis.injected),
      probes: this.#probes.counts,
    };
  }

  /** The messages that begin and end things; what flows all the time is left out. */
  #noteMessages(): void {
    this.#cluster.network.onSend.push(({ from, to, channel, message }) => {
      const { type } = message as { readonly type: string };
      if (!NOTED_MESSAGES.has(type)) return;
      const text = `${from.node.name} -> ${to} ${channel} ${JSON.stringify(message)}`;
      this.#world.onNote({ atMs: this.#world.nowMs, text });
    });
  }

  async #form(): Promise<void> {
    const cluster = this.#cluster;
    for (const broker of cluster.brokers) cluster.start(broker);
    this.#workload.createTopics();
    const formed = (): boolean => this.#workload.ready && cluster.atRest;
    await this.#waitUntil("a cluster forms and takes a topic", formed, FORM_MS);
  }

  async #waitUntil(what: string, condition: () => boolean, maxMs = HEAL_MS): Promise<void> {
    const came = await this.#world.runUntil(condition, maxMs);
    if (came) return;
    this.#cluster.fail(
      `liveness: ${what}`,
      `not within ${maxMs} ms: ${this.#cluster.describe()}; ${this.#workload.describe()}; ${hangingIn(this.#cluster) ?? "no open transaction"}`,
    );
    throw this.#world.failure;
  }

  /**
   * L12: a leader falls silent while all else is well and clients write. Others lead within seconds,
   * and the SDK finds them, also with what it had sent to the silent one meanwhile.
   */
  async #loseLeader(): Promise<void> {
    const cluster = this.#cluster;
    const prng = this.#world.prng.fork("lose a leader");
    if (!prng.chance(1, 2)) return;
    // What broke just before everything healed may be noticed only now.
    await this.#waitUntil("a healed cluster stays in sync", () => cluster.atRest);
    const leaders = [...partitionsOf(cluster.newestImage())].map(([, { leader }]) => leader);
    const broker = cluster.broker(prng.pick(leaders));
    const drawn = prng.pick(LEADER_FAILURES);
    const how = prng.chance(1, 4) ? REFUSES : drawn;
    this.#world.note(`broker ${broker.id} ${how}`);
    const { isReplaced, mend } = failLeader(cluster, broker, how);
    if (how === REFUSES) await this.#world.runFor(REFUSED_MS);
    await this.#waitUntil(`L12 others lead for who ${how}`, isReplaced, TAKEOVER_MS);
    fetchAheadOfLeader(cluster, broker);
    const isSettled = this.#workload.openSends();
    await this.#waitUntil(`L12 producers leave who ${how}`, isSettled, SETTLE_MS);
    mend();
  }

  /** L13, beside the run's workload. It adds up to a virtual minute, so short or heavy runs skip it. */
  async #outlastFault(waitUntil: WaitUntil): Promise<void> {
    const cluster = this.#cluster;
    const prng = this.#own("lasting fault");
    if (this.#nemesis.plan.durationMs < LONG_RUN_MS) return;
    if (!this.#drawn.features.has("transactions") || !this.#drawn.features.has("light")) return;
    const fault = drawLasting(
      prng,
      cluster.brokers.map(({ id }) => id),
    );
    await outlastFault({ cluster, waitUntil, fault, forMs: STEADY_MS });
  }

  /**
   * Once every replica is in sync any broker may be taken down, also right after another one came
   * back, with an empty disk even: the rest must go on without it.
   */
  async #loseOneAfterAnother(): Promise<void> {
    const cluster = this.#cluster;
    const prng = this.#world.prng.fork("one after another");
    const [first, second] = prng.shuffle(cluster.brokers);
    if (first === undefined || second === undefined) return;
    cluster.kill(first, "crash");
    if (this.#drawn.mayLoseDisks && prng.chance(1, 2)) cluster.wipe(first);
    await this.#waitUntil("a dead broker is noticed", () => cluster.isFenced(first), TAKEOVER_MS);
    cluster.start(first);
    await this.#waitUntil("a broker comes back", () => cluster.atRest);
    cluster.kill(second, "crash");
    await this.#waitUntil("the others take over", () => !cluster.leads(second), TAKEOVER_MS);
    cluster.start(second);
    await this.#waitUntil("the cluster comes to rest again", () => cluster.atRest);
  }

  async #runFinalSteps(): Promise<void> {
    const prng = this.#own("late steps");
    const step: FinalStep = {
      cluster: this.#cluster,
      waitUntil: (what, condition, maxMs) => this.#waitUntil(what, condition, maxMs),
      prng,
      topic: prng.pick(this.#workload.topics),
    };
    if (prng.chance(1, 3)) await prng.pick(DISK_FAILURE_STEPS)(step);
    // A cleaner keeps nothing for producers that have expired, which P20 does not know of.
    if (this.#drawn.features.has("compaction")) return;
    if (prng.chance(1, 4)) await outliveRecords(step);
    if (prng.chance(1, 4)) await returnLate(step);
    if (prng.chance(1, 4) && this.#nemesis.stage.lossBudget.isSound) await loseDurableTail(step);
    const mayDamage = this.#drawn.mayLoseDisks && this.#nemesis.stage.lossBudget.isSound;
    if (prng.chance(1, 3) && mayDamage) await loseTailInOutage(step);
  }

  /** Hours pass on every clock while every group lives; O4 sees that its offsets stay. */
  async #ageGroups(): Promise<void> {
    const world = this.#world;
    for (let looks = 0; !this.#workload.groupsLive; looks++) {
      // Some have one member, which leaves and comes again.
      if (looks === AGE_LOOKS) return;
      await world.runFor(AGE_LOOK_MS);
    }
    passHours(this.#cluster);
    await world.runFor(2 * EXPIRY_CHECK_MS);
  }

  /** A generator for one step, whose draws do not affect the other steps. */
  #own(step: string): Prng {
    return new Prng(this.#options.seed).fork(step);
  }

  /** What clients saw must be what a log that keeps its promises could have shown them. */
  #judge(): void {
    const { anomalies, verdict, why } = this.#workload.check();
    if (verdict === "unknown") this.#unknown = `the history proves little: ${why.join("; ")}`;
    if (verdict !== "invalid") return;
    const [first] = anomalies;
    const example = first === undefined ? [] : [`${first.text} (lines ${first.lines.join(", ")})`];
    this.#cluster.fail(`history: ${first?.name ?? "invalid"}`, [...why, ...example].join("; "));
  }
}

function jsonMap(_key: string, value: unknown): unknown {
  if (value instanceof Set) return [...value];
  return value instanceof Map ? Object.fromEntries(value) : value;
}
