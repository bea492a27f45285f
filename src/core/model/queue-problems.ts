/** What stops a queue or puts its jobs at risk, and what an operator can do about it. */
export interface QueueProblem {
  /** A stable name, such as `no-workers`. A later release may add more. */
  readonly reason: string;
  /** Whether jobs cannot run because of it. Otherwise it is a warning. */
  readonly stuck: boolean;
  /** The topic that it is about, or "" for the whole queue. */
  readonly topic: string;
  readonly message: string;
  readonly remedy: string;
}

const stops = (remedy: string) => ({ stuck: true, remedy });
const warns = (remedy: string) => ({ stuck: false, remedy });

const START_BROKERS = "Start the missing brokers; ottla cluster describe shows them.";

export const QUEUE_REASONS = {
  paused: stops("Run ottla queue resume."),
  "no-workers": stops("Start a worker, or delete the group if it is no longer needed."),
  "topic-missing": stops("Create the topic, or correct the workers' topics."),
  "coordinator-unavailable": stops(START_BROKERS),
  "partition-offline": stops(START_BROKERS),
  "under-min-isr": stops(START_BROKERS),
  "state-not-stored": stops("Check the group's coordinator, its disk, and the network to it."),
  "log-unreadable": stops("Check the leader's disk and the object store."),
  "dead-letters-refused": stops(
    "Repair the dead-letter topic, or name another. The jobs wait until then.",
  ),
  "too-many-delayed": stops(
    "Fix what makes the jobs fail, shorten the backoff, or add partitions.",
  ),
  "lock-limit": stops("Raise share.partition.max.record.locks, or add partitions."),
  "open-transaction": stops(
    "Commit or abort the transaction. If it outlasts its transaction.timeout.ms, see ottla transaction list --hanging.",
  ),
  "access-denied": stops("Grant the workers Read on the group and its topics."),
  throttled: stops("Raise the workers' consumer_byte_rate."),
  "handlers-busy": stops(
    "If the handlers hang, restart the workers and set maxProcessingMs. Otherwise add workers.",
  ),
  "not-fetching": stops("Check that the workers run, are not paused, and can reach the leader."),
  "jobs-failing": warns(
    "Fix the cause. Pause the queue meanwhile, or its jobs use up their attempts and become dead letters.",
  ),
  "topic-read-only": warns(
    "To run its jobs in this cluster, use ottla mirror promote or failover.",
  ),
  "job-held-long": warns(
    "If its handler hangs, restart that worker and set maxProcessingMs. If it waits in a batch, save partial batches after a timeout, and release any message that fails.",
  ),
  "jobs-isolated": warns("Find out why the workers died. More workers finish these jobs sooner."),
  "dead-letter-topic-missing": warns("Create the topic, or name another."),
  "dead-letter-topic-compacted": warns("Set its cleanup.policy to delete."),
  "dead-letter-topic-awaits-upgrade": warns(
    "Run ottla cluster upgrade, or name a dead-letter topic. The failed jobs wait until then.",
  ),
  "dead-letters-unreadable": warns(START_BROKERS),
  "dead-letters-hidden": warns("An administrator can add an ACL."),
  "topics-hidden": warns("An administrator can grant Describe on the queue's topics."),
  "near-retention": warns("Add workers, or raise the topic's retention."),
  "topic-growing": warns(
    "Let workers finish the jobs, or delete the queue if it is no longer needed. The topic's owner can give them up with ottla topic end-hold.",
  ),
  "jobs-lost": warns(
    "Send the jobs again from their source. Raise the topic's retention or share.retention.hold.ms.",
  ),
} as const;

export type QueueReason = keyof typeof QUEUE_REASONS;

export function queueProblem(reason: QueueReason, message: string, topic = ""): QueueProblem {
  const { remedy, stuck } = QUEUE_REASONS[reason];
  return { reason, stuck, topic, message, remedy };
}

const LAST_ERROR = " The last error was: ";

export function withLastError(problem: QueueProblem, cause: string): QueueProblem {
  if (cause === "") return problem;
  return { ...problem, message: `${problem.message}${LAST_ERROR}${JSON.stringify(cause)}.` };
}

/** A handler's error may quote its job, so it reaches neither logs nor callers who may not read the job. */
export function withoutLastError(problem: QueueProblem): QueueProblem {
  const at = problem.message.indexOf(LAST_ERROR);
  return at < 0 ? problem : { ...problem, message: problem.message.slice(0, at) };
}
