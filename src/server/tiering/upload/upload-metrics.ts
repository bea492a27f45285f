/** The leader exports a partition's remote size and upload lag. A scrape never calls the store. */
import type { MetadataDelta } from "../../../core/metadata/delta.ts";
import type { Ports } from "../../../ports/ports.ts";
import { TimeSlices } from "../../concurrency/time-slices.ts";
import type { Uploader } from "./uploader.ts";

export function registerUploadMetrics(ports: Ports, uploader: Uploader): void {
  ports.meter.onCollect(async (set) => {
    const slices = new TimeSlices(ports);
    const topics = new Map<string, { sizeBytes: number; lagBytes: number }>();
    let oldestMs = 0;
    for (const one of [...uploader.partitions()]) {
      if (slices.due) await slices.pause();
      const { topic, partition } = one.leader.name;
      const { remote } = one.commits;
      const { bytes, ageMs } = one.lag();
      if (remote === undefined && bytes === 0) continue;
      const sizeBytes = remote?.sizeBytes ?? 0;
      set("ottla_remote_log_size_bytes", { topic, partition }, sizeBytes);
      const sum = topics.get(topic) ?? { sizeBytes: 0, lagBytes: 0 };
      topics.set(topic, { sizeBytes: sum.sizeBytes + sizeBytes, lagBytes: sum.lagBytes + bytes });
      oldestMs = Math.max(oldestMs, ageMs);
    }
    for (const [topic, { sizeBytes, lagBytes }] of topics) {
      set("kafka_server_brokertopicmetrics_remotelogsizebytes", { topic }, sizeBytes);
      set("kafka_server_brokertopicmetrics_remotecopylagbytes", { topic }, lagBytes);
    }
    set("ottla_remote_upload_pending_seconds", {}, oldestMs / 1_000);
  });
}

export function forgetDeletedTopics({ meter }: Ports, delta: MetadataDelta): void {
  for (const topicId of delta.deletedTopics) {
    const topic = delta.base.topics.get(topicId)?.name;
    if (topic === undefined) continue;
    meter.forget("kafka_server_brokertopicmetrics_remotecopybytes_total", { topic });
    meter.forget("kafka_server_brokertopicmetrics_remotecopyrequests_total", { topic });
    meter.forget("kafka_server_brokertopicmetrics_remotecopyerrors_total", { topic });
  }
}
