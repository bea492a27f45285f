/**
 * The only way from a listener into the broker. Every request of every protocol passes through a
 * `CallerApi`, so a rule about callers belongs here and not in a listener.
 */
import type { ControllerRequests } from "../metadata/commands.ts";
import type { MetadataImage } from "../metadata/image.ts";
import type { BrokerId } from "../model/ids.ts";
import type { AdminRequestName, BrokerHealth, ListenerApi } from "./broker-api.ts";
import type { Caller } from "./caller.ts";

/** What a listener holds. Only the broker's health can be read without a caller. */
export interface BrokerAccess {
  /** Cheap enough to call for each request. */
  as(caller: Caller): CallerApi;
  health(): BrokerHealth;
}

type Operations = Omit<ListenerApi, "brokerId" | "health">;
type Args<Name extends keyof Operations> = Parameters<Operations[Name]>;
type Result<Name extends keyof Operations> = ReturnType<Operations[Name]>;

/** The broker's operations for one caller. The parts of `ListenerApi` document them. */
export class CallerApi implements Operations {
  readonly caller: Caller;
  readonly #broker: ListenerApi;

  constructor(broker: ListenerApi, caller: Caller) {
    this.#broker = broker;
    this.caller = caller;
  }

  get brokerId(): BrokerId {
    return this.#broker.brokerId;
  }

  /**
   * The caller's view of the metadata; every caller sees all of it. Listeners cache responses by the
   * identity of this object, so callers with different views must get different objects.
   */
  image(): MetadataImage {
    return this.#broker.image();
  }

  controllerId(): Result<"controllerId"> {
    return this.#broker.controllerId();
  }

  liveBrokers(): Result<"liveBrokers"> {
    return this.#broker.liveBrokers();
  }

  justLostLeaders(): Result<"justLostLeaders"> {
    return this.#broker.justLostLeaders();
  }

  topics(...args: Args<"topics">): Result<"topics"> {
    return this.#broker.topics(...args);
  }

  produce(...args: Args<"produce">): Result<"produce"> {
    return this.#broker.produce(...args);
  }

  openFetch(...args: Args<"openFetch">): Result<"openFetch"> {
    return this.#broker.openFetch(...args);
  }

  fetchOnce(...args: Args<"fetchOnce">): Result<"fetchOnce"> {
    return this.#broker.fetchOnce(...args);
  }

  listOffsets(...args: Args<"listOffsets">): Result<"listOffsets"> {
    return this.#broker.listOffsets(...args);
  }

  leaderEpochEnds(...args: Args<"leaderEpochEnds">): Result<"leaderEpochEnds"> {
    return this.#broker.leaderEpochEnds(...args);
  }

  deleteRecords(...args: Args<"deleteRecords">): Result<"deleteRecords"> {
    return this.#broker.deleteRecords(...args);
  }

  describeConfigs(...args: Args<"describeConfigs">): Result<"describeConfigs"> {
    return this.#broker.describeConfigs(...args);
  }

  describeProducers(...args: Args<"describeProducers">): Result<"describeProducers"> {
    return this.#broker.describeProducers(...args);
  }

  describeLogDirectories(): Result<"describeLogDirectories"> {
    return this.#broker.describeLogDirectories();
  }

  initProducerId(): Result<"initProducerId"> {
    return this.#broker.initProducerId();
  }

  describeQuorum(): Result<"describeQuorum"> {
    return this.#broker.describeQuorum();
  }

  controller<Name extends AdminRequestName>(
    name: Name,
    request: ControllerRequests[Name]["request"],
    timeoutMs: number,
  ): Promise<ControllerRequests[Name]["reply"]> {
    return this.#broker.controller(name, request, timeoutMs);
  }

  upgradeCluster(...args: Args<"upgradeCluster">): Result<"upgradeCluster"> {
    return this.#broker.upgradeCluster(...args);
  }

  findCoordinator(...args: Args<"findCoordinator">): Result<"findCoordinator"> {
    return this.#broker.findCoordinator(...args);
  }

  joinGroup(...args: Args<"joinGroup">): Result<"joinGroup"> {
    return this.#broker.joinGroup(...args);
  }

  syncGroup(...args: Args<"syncGroup">): Result<"syncGroup"> {
    return this.#broker.syncGroup(...args);
  }

  heartbeat(...args: Args<"heartbeat">): Result<"heartbeat"> {
    return this.#broker.heartbeat(...args);
  }

  leaveGroup(...args: Args<"leaveGroup">): Result<"leaveGroup"> {
    return this.#broker.leaveGroup(...args);
  }

  offsetCommit(...args: Args<"offsetCommit">): Result<"offsetCommit"> {
    return this.#broker.offsetCommit(...args);
  }

  offsetFetch(...args: Args<"offsetFetch">): Result<"offsetFetch"> {
    return this.#broker.offsetFetch(...args);
  }

  listGroups(...args: Args<"listGroups">): Result<"listGroups"> {
    return this.#broker.listGroups(...args);
  }

  describeGroups(...args: Args<"describeGroups">): Result<"describeGroups"> {
    return this.#broker.describeGroups(...args);
  }

  deleteGroups(...args: Args<"deleteGroups">): Result<"deleteGroups"> {
    return this.#broker.deleteGroups(...args);
  }

  deleteOffsets(...args: Args<"deleteOffsets">): Result<"deleteOffsets"> {
    return this.#broker.deleteOffsets(...args);
  }

  watchGroup(...args: Args<"watchGroup">): Result<"watchGroup"> {
    return this.#broker.watchGroup(...args);
  }

  findTransactionCoordinator(
    ...args: Args<"findTransactionCoordinator">
  ): Result<"findTransactionCoordinator"> {
    return this.#broker.findTransactionCoordinator(...args);
  }

  initTransactions(...args: Args<"initTransactions">): Result<"initTransactions"> {
    return this.#broker.initTransactions(...args);
  }

  addPartitions(...args: Args<"addPartitions">): Result<"addPartitions"> {
    return this.#broker.addPartitions(...args);
  }

  addOffsets(...args: Args<"addOffsets">): Result<"addOffsets"> {
    return this.#broker.addOffsets(...args);
  }

  endTransaction(...args: Args<"endTransaction">): Result<"endTransaction"> {
    return this.#broker.endTransaction(...args);
  }

  describeTransactions(...args: Args<"describeTransactions">): Result<"describeTransactions"> {
    return this.#broker.describeTransactions(...args);
  }

  listTransactions(...args: Args<"listTransactions">): Result<"listTransactions"> {
    return this.#broker.listTransactions(...args);
  }

  abortTransaction(...args: Args<"abortTransaction">): Result<"abortTransaction"> {
    return this.#broker.abortTransaction(...args);
  }

  abortPartitionTransaction(
    ...args: Args<"abortPartitionTransaction">
  ): Result<"abortPartitionTransaction"> {
    return this.#broker.abortPartitionTransaction(...args);
  }
}
