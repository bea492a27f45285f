/** Format 9: a topic whose oldest records are only in the object store, and a restore point. */
import type { Admin } from "../../../src/client/index.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import type { Build } from "../builds.ts";

export const TIERED_TOPIC = "tiered";
const RECORDS = 40;
const VALUE_BYTES = 1000;

export async function writeTieredTopic(
  build: Build,
  bootstrapServers: readonly string[],
  admin: Admin,
): Promise<void> {
  const configs = {
    "remote.storage.enable": "true",
    "local.retention.bytes": 4096,
    "internal.segment.bytes": 4096,
  };
  await admin.createTopics([{ name: TIERED_TOPIC, partitions: 1, configs }]);
  await fillTieredTopic(build, bootstrapServers, admin);
}

/** Resolves when most of the new records are only in the store. */
export async function fillTieredTopic(
  build: Build,
  bootstrapServers: readonly string[],
  admin: Admin,
): Promise<void> {
  await using producer = new build.sdk.Producer({ bootstrapServers });
  for (let number = 0; number < RECORDS; number++) {
    await producer.send({ topic: TIERED_TOPIC, value: `${number}`.padEnd(VALUE_BYTES, ".") });
  }
  await eventually("most of the tiered topic has left the broker", async () => {
    const [directory] = await admin.describeLogDirs(1);
    const replica = directory!.replicas.find(({ topic }) => topic === TIERED_TOPIC);
    return replica!.sizeBytes < (RECORDS * VALUE_BYTES) / 3;
  });
}
