/** Follows docs/migrating-from-kafka.md while Java applications run. The first failure ends it. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Cluster } from "../../../src/testing/index.ts";
import { KAFKA_VERSION } from "../../support/kafka-version.ts";
import type { ApacheKafka } from "../apache-kafka.ts";
import { LongRun, run } from "../programs.ts";
import type { SuiteContext } from "../suite.ts";
import type { Guide } from "./guide.ts";
import { type Driver, type Java, restoredCounts, startWordCount } from "./java.ts";

const WITHIN_MS = 90_000;
const REPEAT_MS = 1_000;
const LOG_LINES = 20;

export interface DrillParts {
  readonly kafka: ApacheKafka;
  readonly ottla: Cluster;
  readonly java: Java;
  readonly driver: Driver;
  readonly guide: Guide;
}

export class Drill {
  readonly #context: SuiteContext;
  readonly #parts: DrillParts;
  #copier: LongRun | undefined;
  #streams: LongRun | undefined;
  #streamsLog: string[] = [];

  constructor(context: SuiteContext, parts: DrillParts) {
    this.#context = context;
    this.#parts = parts;
  }

  async run(): Promise<void> {
    const { kafka, ottla } = this.#parts;
    try {
      await this.#copy();
      if (ottla.brokerIds.length > 1) for (const id of ottla.brokerIds) await this.#killBrokers(id);
      await this.#switchOver();
      await this.#continueOnOttla();
    } catch (thrown) {
      const streams = this.#streamsLog.slice(-LOG_LINES).join("\n");
      this.#context.say(`${kafka.logs()}\nStreams: ${streams}\nCopier: ${this.#copier?.stderr}`);
      throw thrown;
    } finally {
      await Promise.all([this.#copier?.kill(), this.#streams?.kill()]);
    }
  }

  async #copy(): Promise<void> {
    const { driver, kafka } = this.#parts;
    await driver.ask("create-topics");
    await this.#startApplications("kafka", kafka.addresses);
    this.#passed("Kafka has compacted and deleted records", await driver.ask("age-logs"));
    this.#passed("the dry run passes", await this.#type("dryRun", /the mirror can start/));
    await this.#restartCopier();
    await driver.ask("copied");
    this.#passed("a mirror refuses writes", await driver.ask("refused-write"));
    await driver.ask("add-topic-and-partition");
    await driver.ask("progress kafka");
    await driver.ask("open-transactions");
    await driver.ask("copied");
    await this.#restartCopier();
    await driver.ask("copied");
    this.#passed("the copy continues after kill -9 of the copier");
  }

  /** One copier outlives both kills, including those of the only addresses that it was given. */
  async #killBrokers(id: number): Promise<void> {
    const { driver, kafka, ottla } = this.#parts;
    await Promise.all([kafka.killBroker(id), ottla.killBroker(id)]);
    await driver.ask("progress kafka");
    await driver.ask("copied");
    await this.#copier?.kill();
    kafka.startBroker(id);
    await ottla.startBroker(id);
    await driver.ask("recovered");
    await this.#restartCopier();
    await driver.ask("progress kafka");
    await driver.ask("copied");
    this.#passed(`the copy continues after kill -9 of both brokers ${id}, and of the copier`);
  }

  async #switchOver(): Promise<void> {
    const { driver, guide } = this.#parts;
    this.#passed(
      "the rehearsal passes while the applications run",
      await this.#type("rehearse", /can move once the applications have stopped/),
    );
    await assert.rejects(run(guide.promote), /group classic still has members|stop its producer/);
    this.#passed("promote refuses while the applications run");
    this.#passed("verify passes under load", await this.#type("verify", /^orders .* equal/m));
    // The producers stop last, so the groups have records left to read on Ottla.
    await this.#streams?.stop();
    await driver.ask("stop-consumers");
    await driver.ask("stop-producers");
    await driver.ask("copied");
    this.#passed("Java reads equal logs, with open transactions", await driver.ask("compare"));
    const status = await repeated(/CAUGHT UP/, () =>
      this.#type("status", /^TOPIC .*\n(\S+ +mirroring +\d+ +0 .* ago .*\n)+$/),
    );
    this.#passed("status shows no lag", status);
    await assert.rejects(run(guide.promote), /topic payments: .* has an open transaction/);
    this.#passed("promote refuses an open transaction");
    await driver.ask("end-transactions");
    await driver.ask("drain-queue");
    const promoted = await repeated(/group word-count still has members/, () =>
      this.#type("promote", /^promoted 9 topics/),
    );
    this.#passed("promote succeeds", promoted);
    this.#passed("Java reads equal logs after the promotion", await driver.ask("compare"));
    this.#passed("the groups have Kafka's positions", await driver.ask("compare-positions"));
  }

  async #continueOnOttla(): Promise<void> {
    const { driver, guide, ottla } = this.#parts;
    await this.#startApplications("ottla", ottla.kafkaBootstrapServers);
    await this.#copier?.stop();
    await driver.ask("progress ottla");
    await driver.ask("stop-producers");
    this.#passed(
      "each group gets exactly the records that were left",
      await driver.ask("check-groups"),
    );
    await driver.ask("counted");
    await this.#streams?.stop();
    this.#passed("Kafka Streams counts exactly", await driver.ask("check-counts"));
    assert.deepEqual(restoredCounts(this.#streamsLog).slice(0, 3), [0, 0, 0]);
    this.#passed("Kafka Streams keeps its state directory");
    this.#passed("Ottla has exactly the acknowledged writes", await driver.ask("check-ledger"));
    await driver.ask("late-write");
    await assert.rejects(run(guide.promote), /not copied:\s+topic orders: partition 0 grew/);
    this.#passed("another promote lists a record that Kafka took later");
  }

  async #startApplications(side: "kafka" | "ottla", servers: readonly string[]): Promise<void> {
    this.#streamsLog = [];
    this.#streams = startWordCount(this.#parts.java, servers.join(), this.#streamsLog);
    await this.#parts.driver.ask(`start ${side}`);
  }

  async #restartCopier(): Promise<void> {
    await this.#copier?.kill();
    this.#copier = new LongRun(this.#parts.guide.copy, () => undefined);
  }

  /** Runs a command of the guide, and returns what it printed. */
  async #type(step: keyof Guide, expected: RegExp): Promise<string> {
    const { stderr, stdout } = await run(this.#parts.guide[step]);
    const printed = `${stdout}${stderr}`.trimEnd();
    assert.match(stdout, expected, `${step} did not print ${expected}:\n${printed}`);
    return `\n${printed}`;
  }

  #passed(what: string, details = ""): void {
    this.#context.checks.expect(`migration from Kafka ${KAFKA_VERSION}: ${what}`, []);
    if (details !== "") this.#context.say(details);
  }
}

/** Repeats `attempt` while it fails for a reason that the guide says to wait out. */
async function repeated(reason: RegExp, attempt: () => Promise<string>): Promise<string> {
  const deadlineMs = performance.now() + WITHIN_MS;
  for (; ; await sleep(REPEAT_MS)) {
    try {
      return await attempt();
    } catch (thrown) {
      if (!reason.test(String(thrown)) || performance.now() > deadlineMs) throw thrown;
    }
  }
}
