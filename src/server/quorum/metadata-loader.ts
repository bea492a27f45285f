/**
 * Builds metadata images from the committed log and publishes the changes to subscribers. Every
 * node runs the same code, so equal logs give equal images (C11).
 */

import { concatBytes, utf8 } from "../../core/base/bytes.ts";
import { imageToRecords, MetadataDelta, recordsToImage } from "../../core/metadata/delta.ts";
import { EMPTY_IMAGE, type MetadataImage } from "../../core/metadata/image.ts";
import { decodeRecords, textOfRecords } from "../../core/metadata/record-codec.ts";
import { isRecoveryBetween, recoveriesOf } from "../../core/metadata/recoveries.ts";
import type { BrokerId, DirectoryId, LogIndex, Term } from "../../core/model/ids.ts";
import type { Ports } from "../../ports/ports.ts";
import { TimeSlices } from "../concurrency/time-slices.ts";
import type { CommittedEntry, MetadataStateMachine } from "./metadata-log.ts";
import type { ReplicaHistory } from "./replica-history.ts";

type LoaderPorts = Pick<Ports, "clock" | "fatal" | "logger" | "timers">;

/** The controller, which is active while this node leads the metadata log. */
export interface LeadershipListener {
  becomeActive(term: Term): void;
  resign(): void;
  leaderChanged(leaderId: BrokerId, term: Term): void;
}

/**
 * Called once for each group of entries that were committed together, after the image has changed.
 * A publisher must not throw, or parts of the broker would be left with different images.
 */
export type MetadataPublisher = (delta: MetadataDelta, image: MetadataImage) => void;

export class MetadataLoader implements MetadataStateMachine {
  /** Sees every record before its image is published. */
  readonly history: ReplicaHistory | undefined;
  readonly #ports: LoaderPorts;
  readonly #publishers: MetadataPublisher[] = [];
  #listener: LeadershipListener | undefined;
  #leader: readonly [id: BrokerId, term: Term] | undefined;
  #image: MetadataImage = EMPTY_IMAGE;

  constructor(options: { readonly ports: LoaderPorts; readonly history?: ReplicaHistory }) {
    this.#ports = options.ports;
    this.history = options.history;
  }

  get recoveries(): readonly string[] {
    return recoveriesOf(this.#image);
  }

  get image(): MetadataImage {
    return this.#image;
  }

  /** Publishers are called in subscription order, starting with the next change. */
  subscribe(publisher: MetadataPublisher): void {
    this.#publishers.push(publisher);
  }

  /** Sets this node's controller. Only voters have one. */
  setLeadershipListener(listener: LeadershipListener): void {
    this.#listener = listener;
    if (this.#leader !== undefined) listener.leaderChanged(...this.#leader);
  }

  apply(entries: readonly CommittedEntry[]): void {
    const last = entries.at(-1);
    if (last === undefined) return;
    const delta = new MetadataDelta(this.#image);
    this.#guarded(`failed to apply metadata log entries up to ${last.index}`, () => {
      for (const { payload } of entries) {
        const records = payload.length > 0 ? decodeRecords(payload) : [];
        delta.replayAll(records);
        this.history?.replay(records);
      }
      this.#publish(delta, delta.apply(last.index, last.term));
    });
  }

  load(snapshot: {
    readonly index: LogIndex;
    readonly term: Term;
    readonly bytes: Uint8Array;
  }): void {
    const { index, term, bytes } = snapshot;
    this.#guarded(`failed to load the metadata snapshot at index ${index}`, () => {
      const records = decodeRecords(bytes);
      const image = recordsToImage(records, index, term);
      // The recovered metadata may never have known what the old metadata assigned.
      if (isRecoveryBetween(this.#image, image)) this.history?.reset();
      else this.history?.onSnapshot(this.#image, image);
      this.history?.replay(records);
      this.#publish(MetadataDelta.between(this.#image, image), image);
    });
  }

  /**
   * Encodes in time slices: 200,000 partitions take a second, enough for a leader to appear dead.
   */
  async save(): Promise<Uint8Array> {
    const slices = new TimeSlices(this.#ports);
    const parts: Uint8Array[] = [];
    let slice = "";
    for (const record of textOfRecords(imageToRecords(this.#image))) {
      slice += record;
      if (!slices.due) continue;
      parts.push(utf8(slice));
      slice = "";
      await slices.pause();
    }
    return concatBytes([...parts, utf8(slice)]);
  }

  becomeActive(term: Term): void {
    this.#listener?.becomeActive(term);
  }

  resign(): void {
    this.#listener?.resign();
  }

  leaderChanged(leaderId: BrokerId, term: Term): void {
    this.#leader = [leaderId, term];
    this.#listener?.leaderChanged(leaderId, term);
  }

  voterReplaced(id: BrokerId, directoryId: DirectoryId): void {
    this.#ports.logger.warn("voter rejoined the quorum with a new directory", {
      voter: id,
      directoryId,
    });
  }

  #publish(delta: MetadataDelta, image: MetadataImage): void {
    this.#image = image;
    for (const publisher of this.#publishers) publisher(delta, image);
  }

  /** A failure is fatal, because the node would otherwise run with an image that has diverged. */
  #guarded(reason: string, run: () => void): void {
    try {
      run();
    } catch (error) {
      this.#ports.fatal(reason, error);
      throw error;
    }
  }
}
