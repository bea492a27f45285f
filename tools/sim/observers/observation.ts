/**
 * Brings what happens in a cluster to those who want to hear of it. Everything is seen from
 * outside: on the network, on the disks, at the brokers' use cases, and in what a broker tells of
 * its metadata and of its quorum. After an event only the processes that ran in it are asked.
 */
import {
  EMPTY_IMAGE,
  type MetadataImage,
  type PartitionImage,
} from "../../../src/core/metadata/image.ts";
import type { RaftStreamMessage } from "../../../src/core/raft/messages.ts";
import type { MetadataLogStatus } from "../../../src/server/quorum/metadata-log.ts";
import type { RunningBroker } from "../../../src/simulation/cluster/running-broker.ts";
import type {
  DeliveredMessage,
  SentMessage,
} from "../../../src/simulation/world/network/network-events.ts";
import type { SimNode } from "../../../src/simulation/world/sim-node.ts";
import { ObservedMetadata } from "./logs/observed-metadata.ts";
import { ControllerTap } from "./requests/controller-tap.ts";
import type { Invariant, RunContext } from "./run-context.ts";
import { partitionByKey, partitionsOf } from "./run-context.ts";

type Hook = keyof Invariant;
export type HookArguments<Name extends Hook> = Parameters<NonNullable<Invariant[Name]>>;

/** Who listens to what; most listen to little. */
export class InvariantHooks {
  readonly #invariants: Invariant[] = [];
  /** Bound once: a property looked up by a name that varies costs more than most checks. */
  readonly #listening = new Map<Hook, readonly ((...args: never[]) => void)[]>();

  add(invariants: readonly Invariant[]): void {
    this.#invariants.push(...invariants);
    this.#listening.clear();
  }

  hasListeners(hook: Hook): boolean {
    return this.#listenersOf(hook).length > 0;
  }

  emit<Name extends Hook>(hook: Name, ...args: HookArguments<Name>): void {
    const listening = this.#listenersOf(hook) as readonly ((
      ...args: HookArguments<Name>
    ) => void)[];
    for (const listener of listening) listener(...args);
  }

  #listenersOf(hook: Hook): readonly ((...args: never[]) => void)[] {
    let listening = this.#listening.get(hook);
    if (listening === undefined) {
      listening = this.#invariants.flatMap((invariant) => invariant[hook]?.bind(invariant) ?? []);
      this.#listening.set(hook, listening);
    }
    return listening;
  }
}

/** What is remembered of a process that runs. */
export interface Observed {
  readonly node: SimNode;
  readonly running: RunningBroker | undefined;
  image: MetadataImage | undefined;
}

export class Observation {
  readonly hooks = new InvariantHooks();
  #newest: MetadataImage = EMPTY_IMAGE;
  readonly #context: RunContext;
  readonly #metadata = new ObservedMetadata();
  readonly #controllers: ControllerTap;
  readonly #statuses = new Map<
    string,
    { readonly boot: number; readonly status: MetadataLogStatus }
  >();
  readonly #onPartition: (text: string) => void;

  constructor(context: RunContext, onPartition: (text: string) => void) {
    const { hooks } = this;
    this.#context = context;
    this.#onPartition = onPartition;
    this.#controllers = new ControllerTap(context, {
      onControllerRequest: (request) => hooks.emit("onControllerRequest", request),
      onControllerReply: (reply) => hooks.emit("onControllerReply", reply),
    });
    const { network, logs, quorum, states } = context;
    network.onSend.push((sent) => this.#onSent(sent));
    network.onDeliver.push((delivered) => this.#onDelivered(delivered));
    network.onStreamEnd.push((ended) => hooks.emit("onStreamEnd", ended));
    logs.observers.push(context.transactions, {
      onWritten: (...written) => hooks.emit("onWritten", ...written),
      onRemoved: (...removed) => hooks.emit("onRemoved", ...removed),
      onCompacted: (...written) => hooks.emit("onCompacted", ...written),
    });
    quorum.observers.push({
      onRaftWritten: (...written) => hooks.emit("onRaftWritten", ...written),
      onRaftRemoved: (...removed) => hooks.emit("onRaftRemoved", ...removed),
      onHardState: (...changed) => hooks.emit("onHardState", ...changed),
      onRaftBase: (...changed) => hooks.emit("onRaftBase", ...changed),
    });
    states.observers.push({
      onSavedHighWatermark: (...saved) => hooks.emit("onSavedHighWatermark", ...saved),
      onHead: (...saved) => hooks.emit("onHead", ...saved),
      onCleaned: (...saved) => hooks.emit("onCleaned", ...saved),
      onCheckpoint: (...saved) => hooks.emit("onCheckpoint", ...saved),
    });
  }

  /** The newest metadata that any broker has applied. */
  get newest(): MetadataImage {
    return this.#newest;
  }

  attach(machine: SimNode): void {
    const { logs, quorum, states } = this.#context;
    logs.attach(machine);
    quorum.attach(machine);
    states.attach(machine);
    machine.disk.onWriteAfterFailure = (path) =>
      this.hooks.emit("onWriteAfterFailure", machine.name, path);
  }

  /** Looks at a process that has run. */
  look(observed: Observed): void {
    const { node, running } = observed;
    const { incarnation } = node;
    if (running === undefined || incarnation === undefined) return;
    const status = running.quorum?.();
    if (status !== undefined) this.#lookAtQuorum(node.name, incarnation.boot, status);
    const image = running.api.image();
    if (image === observed.image) return;
    const before = observed.image;
    observed.image = image;
    const older = this.#newest;
    if (image.index > older.index) this.#newest = image;
    this.hooks.emit("onImage", { node: node.name, before, after: image });
    if (image.index > older.index) this.#reportPartitions(older, image);
  }

  #reportPartitions(older: MetadataImage, newer: MetadataImage): void {
    for (const [key, after] of partitionsOf(newer)) {
      const before = partitionByKey(older, key);
      // Not by the partition epoch: that it rises with each change is what C5 looks for. A snapshot
      // brings equal states as new objects.
      if (before === after || (before !== undefined && isEqual(before, after))) continue;
      const { leader, leaderEpoch, partitionEpoch, isr, elr } = after;
      this.#onPartition(
        `${key} leader ${leader} epoch ${leaderEpoch}/${partitionEpoch} ISR ${isr.join(",")} ELR ${elr.join(",")}`,
      );
      this.hooks.emit("onPartition", { key, before, after });
    }
  }

  #lookAtQuorum(node: string, boot: number, after: MetadataLogStatus): void {
    const known = this.#statuses.get(node);
    const before = known?.boot === boot ? known.status : undefined;
    if (before !== undefined && isSame(before, after)) return;
    this.#statuses.set(node, { boot, status: after });
    for (const entry of this.#context.quorum.takeApplied(node, after)) {
      this.hooks.emit("onCommitted", entry);
      if (!this.hooks.hasListeners("onMetadata")) continue;
      const step = this.#metadata.step(entry);
      if (step !== undefined) this.hooks.emit("onMetadata", step);
    }
    this.hooks.emit("onQuorum", { node, boot, before, after });
  }

  #onSent(sent: SentMessage): void {
    this.hooks.emit("onSent", sent);
    if (sent.channel === "raft") {
      const message = sent.message as RaftStreamMessage;
      if (message.type === "hello") return;
      this.hooks.emit("onRaftSent", { node: sent.from.node.name, boot: sent.from.boot, message });
    } else this.#controllers.onSent(sent);
  }

  #onDelivered({ to, channel, message }: DeliveredMessage): void {
    if (channel !== "raft") return;
    const delivered = message as RaftStreamMessage;
    if (delivered.type === "hello") return;
    const { node, boot } = to;
    this.hooks.emit("onRaftDelivered", { node: node.name, boot, message: delivered });
  }
}

function isSame(left: MetadataLogStatus, right: MetadataLogStatus): boolean {
  return (
    left.term === right.term &&
    left.role === right.role &&
    left.appliedIndex === right.appliedIndex &&
    left.commitIndex === right.commitIndex &&
    left.lastIndex === right.lastIndex &&
    left.leaderId === right.leaderId
  );
}

function isEqual(before: PartitionImage, after: PartitionImage): boolean {
  if (before.partitionEpoch !== after.partitionEpoch) return false;
  const keys = new Set([...Object.keys(before), ...Object.keys(after)]) as Set<
    keyof PartitionImage
  >;
  return [...keys].every((key) => JSON.stringify(before[key]) === JSON.stringify(after[key]));
}
