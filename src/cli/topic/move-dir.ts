/** `ottla partition move-dir` */
import { setTimeout as sleep } from "node:timers/promises";
import type { Command } from "commander";
import type { Admin, ReplicaLogDir } from "../../client/index.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { integer, topicPartition } from "../arguments.ts";
import {
  type ClusterOptions,
  type OutputOptions,
  withAdmin,
  withCluster,
  withOutput,
} from "../common.ts";
import { writeJson, writeLine } from "../output.ts";

interface Options extends ClusterOptions, OutputOptions {
  readonly broker: number;
  readonly to: string;
  readonly wait: boolean;
}

const POLL_MS = 250;

export function registerMoveDir(partition: Command): void {
  withOutput(
    withCluster(
      partition
        .command("move-dir")
        .description("move replicas to another log directory of their broker")
        .argument("<partitions...>", "partitions, as TOPIC:PARTITION")
        .requiredOption(
          "--broker <id>",
          "the broker that has the replicas",
          integer(0, 2 ** 31 - 1),
        )
        .requiredOption("--to <directory>", "an entry of that broker's log.dirs")
        .option("--no-wait", "start the moves and return")
        .addHelpText(
          "after",
          `
A replica stays in use while it is copied, and pauses briefly at the end. Ctrl-C does not stop a
move. To cancel one, move the replica to the directory that it is in.

Example:
  $ ottla partition move-dir orders:0 orders:3 --broker 1 --to /mnt/disk2/ottla`,
        ),
    ),
  ).action(async (words: readonly string[], options: Options) => {
    const { broker, to: path, wait } = options;
    const moves = words.map((word) => ({ ...topicPartition(word), path }));
    await withAdmin(options, async (admin) => {
      await admin.alterReplicaLogDirs(broker, moves);
      for (const move of moves) {
        if (wait) await untilMoved(admin, broker, move);
        const name = `${move.topic}:${move.partition}`;
        if (options.output === "json") await writeJson({ ...move, broker, moved: wait });
        else await writeLine(`${name} on broker ${broker} is ${wait ? "in" : "moving to"} ${path}`);
      }
    });
  });
}

async function untilMoved(admin: Admin, broker: number, move: ReplicaLogDir): Promise<void> {
  const { topic, partition } = move;
  for (;;) {
    const found = (await admin.describeLogDirs(broker)).flatMap(({ path, replicas }) =>
      replicas
        .filter((replica) => replica.topic === topic && replica.partition === partition)
        .map(({ future }) => ({ path, future })),
    );
    if (!found.some(({ future }) => future)) {
      const bare = (path: string): string => path.replace(/\/+$/, "");
      if (found.some(({ path }) => bare(path) === bare(move.path))) return;
      const message = `${topic}:${partition} was not moved: the move failed, or was cancelled or ended by a restart; see the log of broker ${broker}`;
      throw new OttlaError("KAFKA_STORAGE_ERROR", message);
    }
    await sleep(POLL_MS);
  }
}
