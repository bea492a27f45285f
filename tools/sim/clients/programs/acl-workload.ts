/** Changes ACLs at random while two users produce to and read from every broker. */
import type { Prng } from "../../../../src/core/base/prng.ts";
import { NONE } from "../../../../src/core/model/ids.ts";
import type { AclBinding } from "../../../../src/core/security/acl/binding.ts";
import type { SimBroker } from "../../../../src/simulation/cluster/sim-cluster.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { WaitUntil } from "../../final-steps/final-step.ts";
import type { TopicConfigs } from "../workload-plan.ts";
import { AclUsers, ADMIN, type Outcome, topicAcl } from "./acl-users.ts";

const TOPIC = "guarded";
const USERS = ["User:alice", "User:bob"];
const FETCH_WAIT_MS = 600;
const STREAM_MS = 2_000;

export class AclWorkload {
  readonly #cluster: Cluster;
  readonly #prng: Prng;
  readonly #users: AclUsers;
  /** Each change also creates or deletes an ACL that no other change names, for A4. */
  readonly #changes: { marker: AclBinding; exists: boolean; outcome: Outcome }[] = [];
  readonly #created: AclBinding[] = [];
  #markersCount = 0;
  #isStopped = false;

  constructor(cluster: Cluster, prng: Prng) {
    this.#cluster = cluster;
    this.#prng = prng;
    this.#users = new AclUsers(cluster, TOPIC);
  }

  /** Needs a cluster at rest, and leaves it so. */
  async createTopic(waitUntil: WaitUntil, configs: TopicConfigs): Promise<void> {
    const cluster = this.#cluster;
    const counts = { partitionsCount: NONE, replicationFactor: NONE };
    const topics = [{ name: TOPIC, ...counts, assignment: [[1, 2, 3]], configs }];
    this.#users.as(cluster.broker(1), ADMIN, ({ api }) => {
      void api.controller("create-topics", { topics, validateOnly: false }, 10_000);
    });
    const exists = (): boolean => cluster.newestImage().topicIds.has(TOPIC) && cluster.atRest;
    await waitUntil("the topic for ACLs is created", exists);
  }

  start(): void {
    this.#repeat(50, 600, () => this.#change());
    for (const broker of this.#cluster.brokers) {
      // A starting broker is out of date only briefly, so it gets requests more often.
      this.#repeat(5, 25, () => {
        if (broker.running?.isReady?.() === false || this.#prng.chance(1, 6)) this.#request(broker);
      });
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#noteAnswers();
  }

  #repeat(minMs: number, maxMs: number, step: () => void): void {
    this.#cluster.world.schedule(this.#prng.between(minMs, maxMs), "ACL workload", () => {
      if (this.#isStopped) return;
      step();
      this.#repeat(minMs, maxMs, step);
    });
  }

  #request(broker: SimBroker): void {
    const user = this.#prng.pick(USERS);
    const kind = this.#prng.pick(["produce", "produce", "fetch", "stream"] as const);
    if (kind === "produce") {
      this.#users.produce(broker, user);
      return;
    }
    const read = this.#users.read(broker, user, kind, FETCH_WAIT_MS);
    // After the read has begun, also if the process is paused until then.
    this.#cluster.world.schedule(STREAM_MS, "end of a read", () =>
      this.#users.as(broker, user, () => read.close()),
    );
  }

  #change(): void {
    const prng = this.#prng;
    this.#noteAnswers();
    const broker = prng.pick(this.#cluster.brokers);
    const existing = [...this.#cluster.newestImage().acls.values()].filter(({ resourceName }) =>
      TOPIC.startsWith(resourceName),
    );
    // About two ACLs at a time, so that most changes alter a decision.
    const exists = prng.below(4) >= existing.length;
    const marker =
      (exists ? undefined : this.#created.shift()) ??
      topicAcl("User:marker", "read", `marker-${this.#markersCount++}`);
    this.#users.invariants.expect(marker, undefined);
    const acls = [exists ? this.#drawAcl() : prng.pick(existing), marker];
    const outcome = this.#users.change(broker, exists ? "create" : "delete", acls);
    this.#changes.push({ marker, exists, outcome });
  }

  #drawAcl(): AclBinding {
    const prng = this.#prng;
    const operation = prng.pick(["read", "write", "all", "all"] as const);
    return {
      ...topicAcl(prng.pick([...USERS, "User:*"]), operation, TOPIC),
      ...(prng.chance(1, 3) ? { patternType: "prefixed", resourceName: TOPIC.slice(0, 3) } : {}),
      permission: prng.chance(1, 5) ? "deny" : "allow",
    };
  }

  #noteAnswers(): void {
    for (const change of this.#changes.splice(0)) {
      const { exists, marker, outcome } = change;
      if (outcome.state === "waiting") this.#changes.push(change);
      if (outcome.state !== "served") continue;
      this.#users.invariants.expect(marker, exists);
      if (exists) this.#created.push(marker);
    }
  }
}
