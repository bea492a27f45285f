/**
 * A second process registers with the id of a live broker, as a cloned machine or a wrong `node.id`
 * would. It is rejected while the broker's session lasts (KAFKA-9672).
 */
import type { Prng } from "../../../src/core/base/prng.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { askController } from "./controller-request.ts";

/** Call it on a healthy cluster. The returned function says whether the duplicate was answered. */
export function registerDuplicateBroker(cluster: Cluster, prng: Prng): () => boolean {
  const registration = cluster.newestImage().brokers.get(prng.pick(cluster.brokers).id);
  if (registration === undefined) return () => true;
  const { id: brokerId, directories, endpoints, features } = registration;
  cluster.world.note(`a twin of broker ${brokerId} asks to be registered`);
  const body = {
    brokerId,
    incarnationId: "dHdpbiBvZiBhIGJyb2tlcg",
    clusterId: cluster.newestImage().clusterId,
    endpoints,
    rack: null,
    directories,
    features,
    cleanShutdownEpoch: -1,
    lostReplicas: [],
  };
  return askController(cluster, prng, { from: "twin", name: "register-broker", body }, (reply) => {
    if (reply.error !== null) return;
    cluster.fail(
      "C10 a living broker has no second process",
      `another process is registered as broker ${brokerId}, which is well`,
    );
  });
}
