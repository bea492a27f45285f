/**
 * Users whose requests pass a broker's guard, and the administrator who changes their ACLs. They call
 * the broker in its own process, so that each answer is judged by the ACLs of that same turn.
 */
import { utf8 } from "../../../../src/core/base/bytes.ts";
import type { ItemError } from "../../../../src/core/metadata/commands.ts";
import type { MetadataImage } from "../../../../src/core/metadata/image.ts";
import { OttlaError } from "../../../../src/core/model/errors.ts";
import { NONE } from "../../../../src/core/model/ids.ts";
import { readBatchHeader } from "../../../../src/core/record/batch.ts";
import { BatchBuilder } from "../../../../src/core/record/records.ts";
import type { AclBinding } from "../../../../src/core/security/acl/binding.ts";
import type { CallerApi } from "../../../../src/server/access/caller-api.ts";
import { anonymousCaller } from "../../../../src/server/operations/caller.ts";
import type { FetchStreamControl } from "../../../../src/server/operations/fetch/fetch-api.ts";
import type { PartitionProduce } from "../../../../src/server/operations/produce/produce-api.ts";
import type { SimBroker } from "../../../../src/simulation/cluster/sim-cluster.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import { WALL_EPOCH_MS } from "../../../../src/simulation/world/sim-timers.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { type Access, AclInvariants, type Applied, DENIED } from "../../invariants/a-acls.ts";
import { keyByName, type ProduceCall } from "../../observers/run-context.ts";
import { clientWriter } from "../client-writer.ts";

export const ADMIN = "User:admin";
export const ACL_PROPERTIES: Readonly<Record<string, string>> = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": ADMIN,
  "inter.broker.tls": "off",
};

const TIMEOUT_MS = 2_000;
const MAX_BYTES = 4_096;

export interface Outcome {
  /** "waiting", "served" or an error code. It stays "waiting" if the broker dies. */
  state: string;
}

export interface OpenRead extends Outcome {
  batchesCount: number;
  close(): void;
}

interface Session {
  readonly api: CallerApi;
  readonly isAlive: () => boolean;
  readonly applied: () => Applied;
}

export function topicAcl(
  principal: string,
  operation: AclBinding["operation"],
  resourceName: string,
): AclBinding {
  const resource = { resourceType: "topic", resourceName, patternType: "literal" } as const;
  return { ...resource, principal, host: "*", operation, permission: "allow" };
}

export class AclUsers {
  readonly invariants: AclInvariants;
  readonly #cluster: Cluster;
  readonly #topic: string;
  #sentCount = 0;

  constructor(cluster: Cluster, topic: string) {
    this.#cluster = cluster;
    this.#topic = topic;
    this.invariants = new AclInvariants(cluster);
    cluster.watch([this.invariants]);
  }

  /** Calls `run` in the broker's process, unless it is down. */
  as(broker: SimBroker, principal: string, run: (session: Session) => unknown): void {
    const { incarnation } = broker.node;
    const { running } = broker;
    if (incarnation === undefined || running?.as === undefined) return;
    const api = running.as({ ...anonymousCaller("PLAINTEXT", "10.0.0.1"), principal });
    incarnation.later(0, "network", `request of ${principal}`, () => {
      run({ api, isAlive: () => incarnation.alive, applied: () => running.api.image() });
    });
  }

  change(broker: SimBroker, how: "create" | "delete", acls: readonly AclBinding[]): Outcome {
    const outcome = { state: "waiting" };
    this.as(broker, ADMIN, async ({ api, isAlive }) => {
      try {
        const errors =
          how === "create"
            ? (await api.controller("create-acls", { acls }, TIMEOUT_MS)).errors
            : (await api.controller("delete-acls", { filters: acls }, TIMEOUT_MS)).filters.map(
                ({ error }) => error,
              );
        if (isAlive()) outcome.state = errors.find(Boolean)?.code ?? "served";
      } catch (thrown) {
        outcome.state = String(thrown);
      }
    });
    return outcome;
  }

  produce(broker: SimBroker, principal: string): Outcome {
    const outcome = { state: "waiting" };
    const access = this.#access(broker, principal, "write");
    this.as(broker, principal, async ({ api, applied, isAlive }) => {
      const before = applied();
      const one = {
        topic: this.#topic,
        partition: 0,
        batch: this.#batch(),
        acks: -1,
        timeoutMs: TIMEOUT_MS,
        writer: clientWriter({ caller: api.caller }),
      } as const;
      const call = this.#callOf(broker, one);
      this.#cluster.emit("onProduceCall", call);
      const result = await api.produce(one);
      if (!isAlive()) return;
      this.#cluster.emit("onProduced", call, result);
      const { error } = result;
      this.invariants.onAnswer(access, before, error);
      outcome.state = error?.code ?? "served";
    });
    return outcome;
  }

  /** A Kafka fetch that waits for more bytes than there are, or a stream like gRPC's. */
  read(broker: SimBroker, principal: string, kind: "fetch" | "stream", waitMs: number): OpenRead {
    const access = this.#access(broker, principal, "read");
    const read: OpenRead = { state: "waiting", batchesCount: 0, close() {} };
    this.as(broker, principal, ({ api, applied, isAlive }) => {
      const before = applied();
      const hear = (one: { error?: ItemError | undefined; batches: readonly unknown[] }): void => {
        if (!isAlive()) return;
        // After an ACL change, a denial may be a revocation.
        if (one.error?.code !== DENIED || applied().acls === before.acls) {
          this.invariants.onAnswer(access, before, one.error);
        }
        if (one.batches.length > 0) this.invariants.onStillServed(access, applied());
        read.batchesCount += one.batches.length;
        if (one.error !== undefined) read.state = one.error.code;
      };
      const epochs = { currentLeaderEpoch: NONE, lastFetchedEpoch: NONE };
      const one = { topic: this.#topic, partition: 0, offset: 0, maxBytes: MAX_BYTES, ...epochs };
      if (kind === "fetch") {
        const options = { maxBytes: MAX_BYTES, minBytes: MAX_BYTES, maxWaitMs: waitMs };
        void api.fetchOnce([one], options).done.then((results) => {
          results.forEach(hear);
          if (read.state === "waiting") read.state = "served";
        });
        return;
      }
      let stream: FetchStreamControl;
      try {
        stream = api.openFetch((fetched) => fetched.forEach(hear));
      } catch (thrown) {
        // The broker is shutting down.
        if (!(thrown instanceof OttlaError)) throw thrown;
        read.state = thrown.code;
        return;
      }
      read.close = () => {
        if (read.state === "waiting") read.state = "served";
        if (isAlive()) stream.close();
      };
      stream.credit(2 ** 24);
      stream.start({ ...one, handle: 1 });
    });
    return read;
  }

  /** For the invariants of all produce requests. */
  #callOf({ node }: SimBroker, one: PartitionProduce): ProduceCall {
    const image = this.#cluster.imageOf(node.name) as MetadataImage;
    const where = { node: node.name, boot: node.incarnation?.boot ?? 0 };
    const key = keyByName(image, one.topic, one.partition);
    return { where, key, one, header: readBatchHeader(one.batch), image };
  }

  #access({ node }: SimBroker, principal: string, operation: Access["operation"]): Access {
    return { node: node.name, principal, operation, topic: this.#topic };
  }

  #batch(): Uint8Array {
    const builder = new BatchBuilder(128);
    const timestamp = WALL_EPOCH_MS + Math.floor(this.#cluster.world.nowMs);
    builder.append({ timestamp, key: null, value: utf8(`${this.#sentCount++}`), headers: [] });
    const producer = { producerId: NONE, producerEpoch: NONE, baseSequence: NONE };
    return builder.seal({ codec: "none", ...producer, crc32c });
  }
}
