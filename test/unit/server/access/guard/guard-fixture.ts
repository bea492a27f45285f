/** A whole broker with an authorizer on a simulated machine, and its listeners' handlers. */

import { FetchSessions } from "../../../../../src/api/kafka/fetch-sessions.ts";
import type { Handler, RequestContext } from "../../../../../src/api/kafka/handler.ts";
import { HANDLERS } from "../../../../../src/api/kafka/handlers/all.ts";
import { concatBytes } from "../../../../../src/core/base/bytes.ts";
import type { ApiName } from "../../../../../src/core/kafka-wire/api-keys.ts";
import {
  decodeRequest,
  decodeRequestHeader,
  decodeResponse,
  encodeRequest,
  encodeResponse,
  type RequestInputs,
  type Responses,
} from "../../../../../src/core/kafka-wire/messages.ts";
import type {
  AclBinding,
  AclOperation,
  ResourceType,
} from "../../../../../src/core/security/acl/binding.ts";
import type { CallerApi } from "../../../../../src/server/access/caller-api.ts";
import type { Broker } from "../../../../../src/server/broker/broker.ts";
import { anonymousCaller } from "../../../../../src/server/operations/caller.ts";
import { MemoryBrokers, type Settings } from "../../../../support/memory-brokers.ts";

/** Such as `read topic orders`, `alter cluster` or `deny read topic orders`. */
export function aclOf(user: string, right: string, host = "*"): AclBinding {
  const words = right.split(" ");
  const permission = words[0] === "deny" && words.shift() ? "deny" : "allow";
  const [operation, resourceType, resourceName = "kafka-cluster"] = words as [
    AclOperation,
    ResourceType,
    string?,
  ];
  const principal = user.startsWith("Group:") ? user : `User:${user}`;
  return {
    principal,
    host,
    permission,
    operation,
    resourceType,
    resourceName,
    patternType: "literal",
  };
}

export class GuardedBroker {
  readonly brokers: MemoryBrokers;
  readonly #fetchSessions: FetchSessions;

  private constructor(brokers: MemoryBrokers) {
    this.brokers = brokers;
    this.#fetchSessions = new FetchSessions(brokers.machine(1).ports, 10);
  }

  static async start(topics: readonly string[], settings: Settings = {}): Promise<GuardedBroker> {
    const brokers = new MemoryBrokers({
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:root",
      "inter.broker.tls": "off",
      "group.initial.rebalance.delay.ms": "0",
      "offsets.topic.num.partitions": "1",
      "transaction.state.log.num.partitions": "1",
      ...settings,
    });
    await brokers.run([1]);
    const guarded = new GuardedBroker(brokers);
    const root = guarded.as("root");
    await guarded.settle(root.topics(topics, true));
    await guarded.settle(root.findCoordinator("g"));
    await guarded.settle(root.findTransactionCoordinator("x"));
    await guarded.sleep(1_000);
    return guarded;
  }

  get bare(): Broker {
    return this.brokers.broker(1);
  }

  as(user: string, host = "10.0.0.7"): CallerApi {
    return this.bare.as({
      ...anonymousCaller("PLAINTEXT", host, "app"),
      principal: `User:${user}`,
    });
  }

  /** Ann, with a token that has these groups. */
  member(...groups: string[]): CallerApi {
    return this.bare.as({ ...this.as("ann").caller, groups, subject: "id-7" });
  }

  settle<Result>(work: Promise<Result> | Result): Promise<Result> {
    return this.brokers.world.settle(Promise.resolve(work));
  }

  sleep(ms: number): Promise<void> {
    return this.settle(this.brokers.machine(1).ports.timers.sleep(ms));
  }

  async add(acls: readonly AclBinding[]): Promise<void> {
    const { errors } = await this.settle(
      this.as("root").controller("create-acls", { acls }, 5_000),
    );
    const error = errors.find((each) => each !== null);
    if (error) throw new Error(error.message);
    await this.sleep(10);
  }

  grant(user: string, ...rights: readonly string[]): Promise<void> {
    return this.add(rights.map((right) => aclOf(user, right)));
  }

  async revoke(user: string): Promise<void> {
    const filters = [{ principal: `User:${user}` }];
    await this.settle(this.as("root").controller("delete-acls", { filters }, 5_000));
    await this.sleep(10);
  }

  auditLines(): readonly Record<string, unknown>[] {
    const { logs } = this.brokers.machine(1);
    return logs.filter(({ message }) => message === "audit").map(({ fields }) => ({ ...fields }));
  }

  /** Sends a request through the codec and its handler. */
  async kafka<Name extends ApiName>(
    user: string,
    api: Name,
    version: number,
    body: RequestInputs[Name],
  ): Promise<Responses[Name]> {
    const frame = concatBytes(
      encodeRequest({ api, version, correlationId: 1, clientId: "app", body }),
    ).subarray(4);
    const header = decodeRequestHeader(frame);
    if (!header.ok) throw new Error(header.reason);
    const request = decodeRequest(api, version, frame, header.value.bodyAt);
    if (!request.ok) throw new Error(request.reason);
    const config = { fetchMaxBytes: 1_000_000, requestPartitionsMaxCount: 100 };
    const context = {
      broker: this.as(user),
      connection: { closed: false, stream: {}, whenClosed: () => () => {} },
      ports: this.brokers.machine(1).ports,
      server: { config, fetchSessions: this.#fetchSessions, served: [] },
      version,
      onWaiting: () => {},
    } as unknown as RequestContext;
    const answer = await this.settle((HANDLERS[api] as Handler<Name>)(request.value, context));
    const bytes = concatBytes(encodeResponse({ api, version, correlationId: 1, body: answer }));
    const response = decodeResponse(api, version, bytes.subarray(4));
    if (!response.ok) throw new Error(response.reason);
    return response.value.body;
  }
}
