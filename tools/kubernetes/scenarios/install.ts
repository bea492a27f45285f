/** The chart on a single node, as on a laptop. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { Admin, Producer } from "../../../src/client/index.ts";
import {
  eventually,
  helm,
  incarnations,
  kill,
  mayEvict,
  reset,
  rolledOut,
  run,
  type Scene,
} from "../cluster.ts";

export async function install({ step }: Scene): Promise<void> {
  await step("the defaults give three brokers, and helm test passes", async () => {
    await run(
      "helm install ottla deploy/helm/ottla --set image.repository=ottla,image.tag=latest --wait",
    );
    assert.match(await run("helm test ottla --logs"), /^3 +ok.*ok: 0 lost, 0 duplicated/ms);
  });

  await step("an upgrade stops no second voter while one is down", async () => {
    const others = async () => (await incarnations()).slice(1);
    const before = await others();
    const change = { podAnnotations: { changed: "yes" } };
    await kill("ottla-0", "SIGSTOP");
    await run("kubectl wait pod/ottla-0 --for=condition=Ready=false --timeout=120s");
    await assert.rejects(helm(change), /pre-upgrade/);
    assert.match(await run("kubectl logs job/ottla-drain"), /would stop ottla-2 while ottla-0/);
    assert.deepEqual(await others(), before);
    await kill("ottla-0");
    await rolledOut();
    await helm(change);
    assert.notDeepEqual(await others(), before);
  });

  await step("the guard holds evictions while all pods are ready", async () => {
    await eventually("an eviction is allowed", () => mayEvict("ottla-1"));
    const topics = [{ name: "tight", replicationFactor: 2, configs: { "min.insync.replicas": 2 } }];
    await helm({ topics, disruptionBudget: { strict: true } });
    await eventually("evictions are held", async () => !(await mayEvict("ottla-1")));
    assert.equal(await mayEvict("ottla-0"), false);
    await run(
      "kubectl exec ottla-0 -- ottla config alter --topic tight --set min.insync.replicas=1",
    );
    await eventually("an eviction is allowed again", () => mayEvict("ottla-1"));
  });

  await reset();
  await run(
    "kubectl create secret generic s3 --from-literal=AWS_ACCESS_KEY_ID=test --from-literal=AWS_SECRET_ACCESS_KEY=test",
  );
  await helm({
    replicas: 2,
    controllers: { replicas: 1 },
    external: { type: "PortForward", kafkaPort: 30_100, grpcPort: 30_200 },
    ingress: { enabled: true, host: "console.test", allowAnonymous: true },
    networkPolicy: { enabled: true },
    topics: [{ name: "orders", partitions: 2 }],
    // Nothing listens there. The brokers must work without their object store.
    backup: {
      url: "s3://test?region=test-1&endpoint=http://127.0.0.1:30300",
      credentialsSecret: "s3",
    },
  });

  await step("a separate controller, and writes to both brokers through port-forward", async () => {
    const forwards = [0, 1].map((n) =>
      spawn("kubectl", ["port-forward", `ottla-${n}`, `${30_200 + n}:9194`], { stdio: "ignore" }),
    );
    try {
      const bootstrapServers = ["localhost:30200"];
      await using admin = new Admin({ bootstrapServers });
      await eventually("node 1001 is the only voter", async () => {
        const { quorum } = await admin.describeCluster();
        return quorum?.voters.map(({ id }) => id).join() === "1001";
      });
      await using producer = new Producer({ bootstrapServers });
      for (const partition of [0, 1])
        await producer.send({ topic: "orders", partition, value: "a" });
    } finally {
      for (const forward of forwards) forward.kill();
    }
  });

  await step("the backup settings and credentials reach the brokers", async () => {
    const exec = "kubectl exec ottla-0 --";
    assert.match(
      await run(`${exec} ottla config describe --broker 1 backup.interval.ms`),
      /900000/,
    );
    assert.equal(await run(`${exec} printenv AWS_ACCESS_KEY_ID`), "test");
  });

  await step("the HTTP API is on, and the Ingress's Service selects a broker", async () => {
    const response = await fetch("http://ottla.default.svc:9292/api/v1/topics");
    assert.match(await response.text(), /orders/);
    const slices = "kubectl get endpointslices --selector=kubernetes.io/service-name=ottla-console";
    assert.equal(await run(`${slices} -o jsonpath={..targetRef.name}`), "ottla-0");
  });
}
