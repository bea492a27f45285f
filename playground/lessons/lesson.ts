/** The form of a lesson, and the pieces that several lessons use. */
import { count, number } from "../../console/lib/format.ts";
import type { LessonText } from "../../console/pages/tour/lessons.ts";
import type { Entry } from "../run/ledger.ts";
import type { Stage } from "../run/stage.ts";

export const SPEEDS = ["0.02×", "0.2×", "1×", "10×"] as const;
export type Speed = (typeof SPEEDS)[number];

export interface Step {
  /** Of the button that starts the step. */
  readonly label: string;
  readonly watch: string;
  /** Waits for conditions and never for a time, so that it works with every seed. Returns what it found. */
  run(stage: Stage): Promise<string>;
}

export interface Lesson extends LessonText {
  /** For steps that are too quick to watch in real time. */
  readonly speed?: Speed;
  /** Runs before the page shows the cluster. */
  prepare?(stage: Stage): Promise<void>;
  readonly steps: readonly Step[];
  /** Shown after the last step. */
  readonly why?: string;
}

export const ms = (value: number | undefined): string => `${number(value)}\u00a0ms`;

/** One partition with three committed records, which broker 1 leads. */
export async function onePartition(stage: Stage, replicasCount?: number): Promise<void> {
  await stage.createTopic(1, replicasCount);
  await stage.producers.sendMany(3);
  await stage.settled();
}

export const endOf = ({ brokers }: Stage, id: number): number =>
  brokers.replica(id, 0)?.logEndOffset ?? 0;

/** Waits until another broker has taken partition 0 over from broker 1. */
export async function election(stage: Stage): Promise<string> {
  const { brokers, timeline } = stage;
  const startMs = timeline.nowMs;
  const leader = (): number => brokers.partitions[0]?.leader ?? 1;
  // A follower that has not heard of the election would still accept records from broker 1.
  const knows = (id: number): boolean =>
    brokers.isInformed(id) && brokers.replica(id, 0) !== undefined;
  await stage.until(() => leader() > 1 && knows(2) && knows(3));
  return `Broker ${leader()} is elected after ${ms(timeline.nowMs - startMs)}.`;
}

export function resultOf({ error, id, place, waitedMs }: Entry): string {
  return place
    ? `Record #${id} is acknowledged at offset ${place.offset}, after ${ms(waitedMs)}.`
    : `Record #${id} is retried for ${ms(waitedMs)}. It fails with ${error}.`;
}

export const RETRY: Step = {
  label: "Let the producer retry",
  watch: "The producer finds the new leader by itself, and sends again.",
  async run(stage) {
    await stage.until(() => stage.ledger.count("waiting") === 0);
    return resultOf(stage.ledger.entries.at(-1) as Entry);
  },
};

export const READ_BACK: Step = {
  label: "Read everything back",
  watch:
    "A new consumer reads from the first offset. Under Records, each one that it finds turns green.",
  async run(stage) {
    const { group, ledger } = stage;
    group.add();
    await stage.until(() => ledger.count("waiting", "acknowledged") === 0);
    const duplicates = ledger.entries.filter(({ readAt }) => readAt.size > 1);
    return `The consumer reads ${count(ledger.count("read"), "record")}. Acknowledged but lost: ${ledger.count("lost")}. Duplicates: ${duplicates.length}.`;
  },
};
