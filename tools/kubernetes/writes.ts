/** Continuous writes during a scenario, and the history checker's verdict on them. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { clientEnvironment } from "../../src/client/environment.ts";
import { Admin } from "../../src/client/index.ts";
import type { SecurityOptions } from "../../src/client/security.ts";
import { Prng } from "../../src/core/base/prng.ts";
import { HistoryFileSink } from "../chaos/history-file-sink.ts";
import { judgeHistory } from "../chaos/judge.ts";
import { Load } from "../chaos/load.ts";
import { connectStream } from "../chaos/tcp-connect.ts";
import { HistoryWriter } from "../history/format.ts";
import { readAll } from "../sim/clients/final-read.ts";
import { eventually, type Scene } from "./cluster.ts";

const TOPIC = "writes";
const PARTITIONS = 6;
const HISTORY_BYTES = 256 * 1024 * 1024;

export interface Target {
  readonly bootstrapServers: readonly string[];
  readonly kafkaServers?: readonly string[];
  readonly security?: SecurityOptions;
}

export interface Writes {
  readonly admin: Admin;
  partitions(): Promise<readonly { readonly replicas: readonly number[] }[]>;
  /** Waits until all replicas are in sync, the preferred ones lead, and writes succeed. */
  settled(): Promise<void>;
}

export async function underWrites(
  scene: Scene,
  target: Target,
  steps: (writes: Writes) => Promise<void>,
): Promise<void> {
  await using admin = new Admin({ bootstrapServers: target.bootstrapServers, ...target.security });
  await admin.createTopics([{ name: TOPIC, partitions: PARTITIONS, replicationFactor: 3 }]);
  const sink = new HistoryFileSink(join(scene.directory, "history.jsonl"), HISTORY_BYTES);
  const history = new HistoryWriter({ nowMs: () => performance.now(), sink: sink.take });
  const prng = new Prng(1);
  const load = new Load({
    ...target,
    history,
    prng,
    topic: TOPIC,
    partitionsCount: PARTITIONS,
    producersCount: 3,
    recordsPerSecond: 60,
    valueBytes: 100,
    full: () => sink.full,
  });
  const partitions = async () => (await admin.describeTopics([TOPIC]))[0]?.partitions ?? [];
  const settled = async (): Promise<void> => {
    await eventually("replicas are in sync and the preferred ones lead", async () =>
      (await partitions()).every(
        ({ isr, leader, replicas }) => isr.length === replicas.length && leader === replicas[0],
      ),
    );
    const before = load.partitions.map((each) => load.acks(each));
    await eventually("every partition takes writes", async () =>
      before.every((acks, partition) => load.acks(partition) > acks),
    );
  };
  load.start();
  try {
    await settled();
    await steps({ admin, partitions, settled });
  } finally {
    await load.stop();
  }

  await scene.step("no send failed and nothing is lost", async () => {
    const isRead = await readAll(
      {
        kafkaServers: [],
        ...target,
        history,
        cluster: { world: { nowMs: 0, note: console.log }, fail: (rule) => assert.fail(rule) },
        topics: [{ name: TOPIC, partitionsCount: PARTITIONS, keysCount: undefined }],
        counts: { sent: 0, acknowledged: 0, polled: 0, unsettled: new Map() },
      },
      {
        process: "f1",
        environment: clientEnvironment({}, "f1", target.security),
        connect: connectStream,
        ending: false,
        prng,
        sleep,
      },
    );
    sink.close();
    const { table, verdict } = judgeHistory(sink.path);
    const gapMs = Math.round(Math.max(...load.partitions.map((each) => load.longestGapMs(each))));
    console.log(
      `${table}${load.acknowledged} of ${load.sent} acknowledged, longest gap ${gapMs} ms`,
    );
    assert.deepEqual([isRead, verdict.verdict, [...load.failures]], [true, "valid", []]);
  });
}
