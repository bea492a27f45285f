/**
 * Kafka 4's groups. Each client has a consumer group together with the SDK, and a share group. All
 * groups read one topic under steady input while each broker is killed in turn.
 */
import { Consumer, deserializers, Producer } from "../../src/client/index.ts";
import { eventually } from "../support/eventually.ts";
import { allReplicasInSync } from "./exactly-once.ts";
import { Group, INSTALLERS, type Member, TOPIC } from "./group-members.ts";
import { callsOnEmptyShareGroup, callsOnRunningGroups, checkTools } from "./group-tools.ts";
import { toolCommand } from "./java-tools.ts";
import { check, difference, type Suite, type SuiteContext } from "./suite.ts";

const NAME = "Kafka 4 groups";
const PARTITIONS = 6;
const FEED_PERIOD_MS = 40;
const WITHIN_MS = 60_000;
const OUTCOMES = ["accept", "accept", "accept", "release", "reject"];

type Programs = ReadonlyMap<string, readonly string[]>;

export function newGroupsSuite(reportNotRun: (name: string, reason: unknown) => void): Suite {
  return {
    name: NAME,
    async install(context) {
      const programs = new Map<string, readonly string[]>();
      for (const [client, install] of Object.entries(INSTALLERS)) {
        await install(context).then(
          (program) => programs.set(client, program),
          (thrown: unknown) => reportNotRun(`${NAME} with ${client}`, thrown),
        );
      }
      const tools = programs.has("Java") ? toolCommand() : undefined;
      if (tools === undefined) reportNotRun(`${NAME} with the Java tools`, "no Kafka or no JDK");
      return () => new GroupsRun(context).run(programs, tools);
    },
  };
}

class GroupsRun {
  readonly #context: SuiteContext;
  readonly #consumerGroups: Group[] = [];
  readonly #shareGroups: Group[] = [];
  /** The values that brokers have acknowledged. */
  readonly #sent: string[] = [];

  constructor(context: SuiteContext) {
    this.#context = context;
  }

  get #groups(): readonly Group[] {
    return [...this.#consumerGroups, ...this.#shareGroups];
  }

  async run(programs: Programs, tools: readonly string[] | undefined): Promise<void> {
    const context = this.#context;
    await context.admin.createTopics([{ name: TOPIC, partitions: PARTITIONS }]);
    const stopFeeding = this.#feed();
    try {
      for (const [client, program] of programs) await this.#startGroups(client, program);
      await this.#checkEach(this.#consumerGroups, "shares partitions with the SDK", (group) =>
        this.#becomes(group, "consumer", group.members),
      );
      const java = programs.get("Java");
      if (java !== undefined) await Promise.all([this.#migrate(java), this.#leave(java)]);
      if (tools !== undefined) {
        await checkTools(context, tools, callsOnRunningGroups("Java-consumer", "Java-share"));
      }
      for (const id of context.brokerIds) await this.#kill(id);
      await stopFeeding();
      await this.#checkEach(this.#consumerGroups, "reads and commits every record", (group) =>
        this.#isCommitted(group),
      );
      await this.#checkEach(this.#shareGroups, "accepts or dead-letters every record", (group) =>
        this.#isSettled(group),
      );
    } finally {
      await Promise.all([stopFeeding(), ...this.#groups.map((group) => group.stop())]);
    }
    if (tools === undefined) return;
    // The Java client leaves only if it has found the coordinator since the last kill. If not, its session expires.
    await eventually("Java-share is empty", () => this.#isEmpty("Java-share"), WITHIN_MS);
    await checkTools(context, tools, callsOnEmptyShareGroup("Java-share"));
  }

  async #isEmpty(groupId: string): Promise<boolean> {
    const [found] = await this.#context.admin.describeGroups([groupId]);
    return found?.state === "Empty";
  }

  async #leave(java: readonly string[]): Promise<void> {
    const group = new Group(this.#context, "Java-leaving");
    await this.#checkEach([group], "is empty when its share consumer has closed", async () => {
      const { values } = group.addProgram(java, "share");
      await eventually("it reads", () => values.length > 0, WITHIN_MS).finally(() => group.stop());
      if (!(await this.#isEmpty(group.id))) throw new Error("the member has not left");
    });
  }

  /** Returns a function that stops the input, and rejects if a record could not be written. */
  #feed(): () => Promise<void> {
    const producer = new Producer({ bootstrapServers: this.#context.bootstrapServers });
    const sends: Promise<unknown>[] = [];
    const timer = setInterval(() => {
      const index = sends.length;
      const value = `${OUTCOMES[index % OUTCOMES.length]}-${index}`;
      const sent = producer
        .send({ topic: TOPIC, partition: index % PARTITIONS, value })
        .then(() => this.#sent.push(value));
      sent.catch(() => undefined);
      sends.push(sent);
    }, FEED_PERIOD_MS);
    return async () => {
      clearInterval(timer);
      await Promise.all(sends).finally(() => producer.close());
    };
  }

  async #startGroups(client: string, program: readonly string[]): Promise<void> {
    const { admin } = this.#context;
    const consumers = new Group(this.#context, `${client}-consumer`);
    this.#consumerGroups.push(consumers);
    consumers.addProgram(program, "consumer");
    consumers.addSdk();
    const workers = new Group(this.#context, `${client}-share`);
    this.#shareGroups.push(workers);
    await admin.createTopics([{ name: deadLetterTopicOf(workers), partitions: 1 }]);
    await admin.alterGroupConfigs(workers.id, {
      "share.auto.offset.reset": "earliest",
      // A killed broker can cost a record a delivery, and a wait for its lock.
      "share.delivery.count.limit": 10,
      "share.record.lock.duration.ms": 15_000,
      "errors.deadletterqueue.topic.name": deadLetterTopicOf(workers),
      "errors.deadletterqueue.copy.record.enable": true,
    });
    workers.addProgram(program, "share");
  }

  /** Restarts two classic members with the consumer protocol, one at a time. The group then stays in the run. */
  async #migrate(java: readonly string[]): Promise<void> {
    const group = new Group(this.#context, "Java-migrating");
    this.#consumerGroups.push(group);
    await this.#checkEach([group], "migrates without a gap or a duplicate", async () => {
      const first = group.addProgram(java, "classic");
      const second = group.addProgram(java, "classic");
      await this.#becomes(group, "classic", [first, second]);
      await first.stop();
      const third = group.addProgram(java, "consumer");
      await this.#becomes(group, "consumer", [second, third]);
      await second.stop();
      const fourth = group.addProgram(java, "consumer");
      await this.#becomes(group, "consumer", [third, fourth]);
      await this.#catchUp(group);
      const duplicates = group.values.length - new Set(group.values).size;
      if (duplicates > 0) throw new Error(`${duplicates} records were read twice`);
    });
  }

  /** Waits until the group has this type, and the members have equal shares and read from them. */
  async #becomes(group: Group, type: string, members: readonly Member[]): Promise<void> {
    const isBalanced = async (): Promise<boolean> => {
      const [found] = await this.#context.admin.describeGroups([group.id]).catch(() => []);
      if (found?.type !== type || found.members.length !== members.length) return false;
      const share = PARTITIONS / members.length;
      return found.state === "Stable" && found.members.every((m) => m.assignment.length === share);
    };
    await eventually(`a ${type} group of ${members.length} members`, isBalanced, WITHIN_MS);
    const before = members.map(({ values }) => values.length);
    const allRead = () => members.every(({ values }, at) => values.length > (before[at] as number));
    await eventually("every member reads", allRead, WITHIN_MS);
  }

  async #kill(id: SuiteContext["brokerIds"][number]): Promise<void> {
    const { cluster, say } = this.#context;
    await cluster.killBroker(id);
    try {
      const late = this.#sent.length + 2 * PARTITIONS;
      await eventually("writes resume", () => this.#sent.length >= late, WITHIN_MS);
      await this.#checkEach(this.#groups, `continues without broker ${id}`, (group) =>
        this.#catchUp(group),
      );
      say(`${this.#sent.length} records processed without broker ${id}`);
    } finally {
      await cluster.startBroker(id);
    }
    await allReplicasInSync(this.#context);
  }

  /** Waits until the group has processed all that was sent before this call. */
  async #catchUp(group: Group): Promise<void> {
    const isShare = this.#shareGroups.includes(group);
    const expected = this.#sent.filter((value) => !(isShare && isRejected(value)));
    const missing = (): readonly string[] => {
      const values = new Set(group.values);
      return expected.filter((value) => !values.has(value));
    };
    await eventually("it catches up", () => missing().length === 0, WITHIN_MS).catch(() => {
      throw new Error(`${missing().length} records are missing, such as ${missing()[0]}`);
    });
  }

  async #isCommitted(group: Group): Promise<void> {
    await this.#catchUp(group);
    const isAtEnd = async (): Promise<boolean> => {
      const offsets = await this.#context.admin.listGroupOffsets(group.id);
      return offsets.reduce((sum, { offset }) => sum + offset, 0) === this.#sent.length;
    };
    await eventually("the committed offsets are at the end", isAtEnd, WITHIN_MS);
  }

  async #isSettled(group: Group): Promise<void> {
    const { admin, bootstrapServers } = this.#context;
    await this.#catchUp(group);
    const isAtEnd = async (): Promise<boolean> => {
      const offsets = await admin.listShareGroupOffsets(group.id);
      return offsets.reduce((sum, { startOffset }) => sum + startOffset, 0) === this.#sent.length;
    };
    await eventually("the start offsets are at the end", isAtEnd, WITHIN_MS);
    const topic = deadLetterTopicOf(group);
    await using producer = new Producer({ bootstrapServers });
    await producer.send({ topic, value: "end" });
    await using reader = new Consumer({
      bootstrapServers,
      valueDeserializer: deserializers.string,
    });
    await reader.assign([{ topic, partition: 0, offset: "beginning" }]);
    const letters = new Set<string>();
    for await (const { value } of reader) {
      if (value === "end") break;
      letters.add(value ?? "");
    }
    const rejected = this.#sent.filter(isRejected).sort(byText);
    const [problem] = difference("dead letters", [...letters].sort(byText), rejected);
    if (problem !== undefined) throw new Error(problem);
  }

  async #checkEach(
    groups: readonly Group[],
    what: string,
    work: (group: Group) => Promise<void>,
  ): Promise<void> {
    await Promise.all(
      groups.map((group) =>
        check(this.#context, `group ${group.id} ${what}`, async () => {
          await group.withLogs(() => work(group));
          return [];
        }),
      ),
    );
  }
}

function deadLetterTopicOf({ id }: Group): string {
  return `dlq.${id}`;
}

function isRejected(value: string): boolean {
  return value.startsWith("reject");
}

function byText(left: string, right: string): number {
  return left.localeCompare(right);
}
