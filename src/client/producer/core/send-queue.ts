/**
 * Sends that cannot join a batch yet: their topic is not known, or memory is short. First come,
 * first served, so that records of one partition keep the order of their sends.
 */
import { OttlaError } from "../../../core/model/errors.ts";
import type { PartitionIndex } from "../../../core/model/ids.ts";

export interface SendJob {
  readonly topic: string;
  /** The highest partition that the send names; -1 if it names none. */
  readonly partition: PartitionIndex;
  /** When the send times out, on the monotonic clock. */
  readonly deadlineMs: number;
  /** Appends the records that fit in memory. Returns false if some remain. */
  run(): boolean;
  fail(error: OttlaError): void;
  /** Set once the caller has aborted the send. */
  readonly abandoned: boolean;
}

/** A queue whose `shift` costs the same however long it is. */
export class Fifo<Item> {
  #items: (Item | undefined)[] = [];
  #head = 0;

  get size(): number {
    return this.#items.length - this.#head;
  }

  items(): Item[] {
    return this.#items.slice(this.#head) as Item[];
  }

  peek(): Item | undefined {
    return this.#items[this.#head];
  }

  last(): Item | undefined {
    return this.#items.at(-1);
  }

  push(item: Item): void {
    this.#items.push(item);
  }

  shift(): Item | undefined {
    const item = this.#items[this.#head];
    if (item === undefined) return undefined;
    // Clear the slot, so that the send's records are freed before the array is compacted.
    this.#items[this.#head++] = undefined;
    if (this.#head > 1024 && this.#head * 2 > this.#items.length) {
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
    return item;
  }
}

/** Maximum number of waiting sends. Only a caller that never awaits `send` reaches it. */
export const WAITING_SENDS_COUNT = 1_000_000;

export function tooManySends(count: number): OttlaError {
  const message = `${count} sends are already waiting; await earlier sends before sending more`;
  return new OttlaError("BUFFER_EXHAUSTED", message);
}

export class SendQueue<Job extends SendJob> {
  readonly #forMemory = new Fifo<Job>();
  readonly #forTopic = new Map<string, Fifo<Job>>();
  #count = 0;

  get size(): number {
    return this.#count;
  }

  /** Whether sends wait for memory. */
  get waitsForMemory(): boolean {
    return this.#forMemory.size > 0;
  }

  /** Returns all waiting sends. */
  jobs(): Job[] {
    return [...this.#forTopic.values(), this.#forMemory].flatMap((jobs) => jobs.items());
  }

  /** Returns the topics for which sends await metadata. */
  topics(): string[] {
    return [...this.#forTopic.keys()];
  }

  /** Whether any send to the topic waits. */
  has(topic: string): boolean {
    return this.#forTopic.has(topic) || this.#forMemory.items().some((job) => job.topic === topic);
  }

  waitsForTopic(topic: string): boolean {
    return this.#forTopic.has(topic);
  }

  /** Whether a new send to the topic must queue behind others. */
  isBusy(topic: string): boolean {
    return this.#forMemory.size > 0 || this.#forTopic.has(topic);
  }

  /** Throws BUFFER_EXHAUSTED if too many wait already. */
  waitForMemory(job: Job): void {
    this.#admit();
    this.#forMemory.push(job);
  }

  waitForTopic(job: Job): void {
    this.#admit();
    let jobs = this.#forTopic.get(job.topic);
    if (jobs === undefined) {
      jobs = new Fifo();
      this.#forTopic.set(job.topic, jobs);
    }
    jobs.push(job);
  }

  /**
   * Moves the topic's sends to the end of the memory queue. Sends that name a partition beyond
   * `partitionsCount` keep waiting, and the first of them is returned.
   */
  onTopicKnown(topic: string, partitionsCount: number): Job | undefined {
    const jobs = this.#forTopic.get(topic);
    if (jobs === undefined) return undefined;
    const waiting = new Fifo<Job>();
    for (let job = jobs.shift(); job !== undefined; job = jobs.shift()) {
      (job.partition < partitionsCount ? this.#forMemory : waiting).push(job);
    }
    if (waiting.size === 0) this.#forTopic.delete(topic);
    else this.#forTopic.set(topic, waiting);
    return waiting.peek();
  }

  failTopic(topic: string, error: OttlaError): void {
    const jobs = this.#forTopic.get(topic);
    if (jobs === undefined) return;
    this.#forTopic.delete(topic);
    this.#failAll(jobs, error);
  }

  /** Runs waiting sends in order until memory is full. */
  run(): void {
    for (let job = this.#forMemory.peek(); job !== undefined; job = this.#forMemory.peek()) {
      if (!job.abandoned && !job.run()) return;
      this.#forMemory.shift();
      this.#count--;
    }
  }

  /** Fails sends whose deadline has passed; returns the next deadline, Infinity if none waits. */
  expire(nowMs: number, topicError: (topic: string) => OttlaError): number {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const [topic, jobs] of [...this.#forTopic]) {
      nextMs = Math.min(
        nextMs,
        this.#expire(jobs, nowMs, () => topicError(topic)),
      );
      if (jobs.size === 0) this.#forTopic.delete(topic);
    }
    const exhausted = () =>
      new OttlaError("BUFFER_EXHAUSTED", "bufferMemory stayed full for longer than maxBlockMs", {
        field: "bufferMemory",
      });
    return Math.min(nextMs, this.#expire(this.#forMemory, nowMs, exhausted));
  }

  failAll(error: OttlaError): void {
    for (const jobs of this.#forTopic.values()) this.#failAll(jobs, error);
    this.#forTopic.clear();
    this.#failAll(this.#forMemory, error);
  }

  #admit(): void {
    if (this.#count >= WAITING_SENDS_COUNT) throw tooManySends(this.#count);
    this.#count++;
  }

  #expire(jobs: Fifo<Job>, nowMs: number, error: () => OttlaError): number {
    for (let job = jobs.peek(); job !== undefined; job = jobs.peek()) {
      if (!job.abandoned && job.deadlineMs > nowMs) return job.deadlineMs;
      jobs.shift();
      this.#count--;
      if (!job.abandoned) job.fail(error());
    }
    return Number.POSITIVE_INFINITY;
  }

  #failAll(jobs: Fifo<Job>, error: OttlaError): void {
    for (let job = jobs.shift(); job !== undefined; job = jobs.shift()) {
      this.#count--;
      job.fail(error);
    }
  }
}
