/** One set of volumes, from the latest release's manifest to the chart, and then through faults. */
import assert from "node:assert/strict";
import {
  applyReleased,
  BROKERS,
  eventually,
  helm,
  incarnations,
  kill,
  mayEvict,
  rolledOut,
  run,
  type Scene,
} from "../cluster.ts";
import { underWrites } from "../writes.ts";

const APPLY = "kubectl apply -f deploy/kubernetes/ottla.yaml";
const TARGET = { bootstrapServers: ["ottla:9192"], kafkaServers: ["ottla:9092"] };

export async function upgrade(scene: Scene): Promise<void> {
  const { step } = scene;
  await applyReleased("ottla.yaml");
  await underWrites(scene, TARGET, async ({ admin, partitions, settled }) => {
    const brokers = async () => (await admin.describeCluster()).brokers;
    const isUsed = async (id: number) =>
      (await partitions()).some(({ replicas }) => replicas.includes(id));

    await step("a rolling upgrade to the plain manifest", async () => {
      await run(APPLY);
      await rolledOut();
      await run("kubectl exec ottla-0 -- ottla cluster upgrade");
    });
    await step("leadership returns", settled);
    await step("the racks are the three zones", async () => {
      const racks = (await brokers()).map(({ rack }) => rack);
      assert.deepEqual(racks.sort(), ["zone-1", "zone-2", "zone-3"]);
    });

    await step("Helm takes the objects over without a restart", async () => {
      const before = await incarnations();
      await helm({}, "--take-ownership --server-side=false");
      assert.deepEqual(await incarnations(), before);
    });

    await step("a broker is killed", async () => {
      const before = (await incarnations()).join();
      await kill("ottla-1");
      await eventually("it restarts", async () => (await incarnations()).join() !== before);
      await settled();
      await rolledOut();
    });

    await step("a node is drained, and no second eviction is allowed", async () => {
      const node = await run("kubectl get pod ottla-0 -o jsonpath={.spec.nodeName}");
      try {
        await run(`kubectl drain ${node} --delete-emptydir-data --timeout=120s`);
        // The volume is local, so the pod waits for its node.
        assert.equal(await mayEvict("ottla-1"), false);
      } finally {
        await run(`kubectl uncordon ${node}`);
      }
      await settled();
    });

    await step("3 to 4 brokers rebalances, and restarts no other", async () => {
      const before = await incarnations();
      await helm({ replicas: 4, scaling: { rebalance: true } });
      assert.deepEqual((await incarnations()).slice(0, 3), before);
      assert(await isUsed(4), "broker 4 has no replica");
      const advertised = JSON.stringify((await brokers()).find(({ id }) => id === 4));
      assert.doesNotMatch(advertised, /127\.0\.0\.1|localhost/);
      await settled();
    });

    await step("kubectl cannot remove a broker that has replicas", async () => {
      await assert.rejects(run(APPLY), /would remove a broker/);
      await assert.rejects(run("kubectl scale sts ottla --replicas=3"), /would remove a broker/);
    });

    await step("4 to 3 brokers drains first", async () => {
      await helm({ replicas: 3 });
      assert(!(await isUsed(4)), "broker 4 still has replicas");
      await eventually("broker 4 is unregistered", async () => (await brokers()).length === 3);
      await settled();
    });

    await step("3 to 2 brokers is refused, because it removes a voter", async () => {
      await assert.rejects(helm({ replicas: 2 }), /controller quorum/);
      assert.equal((await run(`kubectl get pods ${BROKERS} -o name`)).split("\n").length, 3);
    });
  });
}
