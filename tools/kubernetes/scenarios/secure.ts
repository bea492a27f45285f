/** TLS, logins and ACLs, with the chart's own certificates and with those of `ottla security init`. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import kafkajs from "kafkajs";
import {
  applyReleased,
  helm,
  incarnations,
  rolledOut,
  run,
  type Scene,
  secret,
  serves,
} from "../cluster.ts";
import { underWrites } from "../writes.ts";

/** The address that `kube` gives node 1. */
const NODE = "10.200.0.11";
const KAFKA_PORT = 30_100;
const GRPC_PORT = 30_200;

export async function secure(scene: Scene): Promise<void> {
  const { step } = scene;
  const acls = [{ operation: "write", resourceType: "topic", resourceName: "orders" }];
  await helm({
    security: { enabled: true },
    external: { type: "NodePort", host: NODE, kafkaPort: KAFKA_PORT, grpcPort: GRPC_PORT },
    topics: [{ name: "orders", partitions: 3 }],
    users: [{ name: "billing", acls }],
    monitor: { enabled: true, intervalMs: 1_000 },
  });
  const ca = await secret("ottla-ca", "ca.crt");
  const caFile = join(scene.directory, "ca.crt");
  writeFileSync(caFile, ca);
  const auth = { username: "admin", password: await secret("ottla-admin", "password") };
  const target = {
    bootstrapServers: [`${NODE}:${GRPC_PORT}`],
    security: { tls: { caFile }, auth },
  };

  await underWrites(scene, target, async ({ settled }) => {
    const before = await incarnations();
    await step("a new host name renews the certificates", () =>
      helm({ security: { tls: { extraHosts: ["renewed.test"] } } }),
    );
    await step("helm test passes", () => run("helm test ottla"));

    await step("a Kafka client writes through the NodePorts, within its ACLs", async () => {
      const password = await secret("ottla-user-billing", "password");
      const producer = new kafkajs.Kafka({
        brokers: [`${NODE}:${KAFKA_PORT}`],
        ssl: { ca },
        sasl: { mechanism: "scram-sha-512", username: "billing", password },
        connectionTimeout: 10_000,
        logLevel: kafkajs.logLevel.NOTHING,
      }).producer();
      await producer.connect();
      try {
        const messages = [0, 1, 2].map((partition) => ({ partition, value: "a" }));
        assert.equal((await producer.send({ topic: "orders", messages })).length, 3);
        await assert.rejects(producer.send({ topic: "writes", messages }), /authoriz/i);
      } finally {
        await producer.disconnect();
      }
    });

    await step("a user that leaves the values loses its ACLs", async () => {
      const list = "kubectl exec ottla-0 -- ottla acl list";
      assert.match(await run(list), /User:billing/);
      await helm({ users: [] });
      assert.doesNotMatch(await run(list), /User:billing/);
    });

    await step("a broker's container has only its own key", async () => {
      const find = "find /etc/ottla /secrets -name tls.key -exec cat {} +";
      const keys = await run("kubectl exec -i ottla-1 -- sh", `${find}; true`);
      assert.equal(keys.match(/BEGIN/g)?.length, 1);
    });

    await step("the renewal job runs", async () => {
      await run("kubectl create job renew --from=cronjob/ottla-renew");
      await run("kubectl wait job/renew --for=condition=Complete --timeout=90s");
    });
    await step("3 to 4 brokers", () => helm({ replicas: 4, scaling: { rebalance: true } }));
    await step("4 to 3 brokers", () => helm({ replicas: 3 }));

    await step("every broker serves its renewed certificate, and none has restarted", async () => {
      for (const port of [KAFKA_PORT, KAFKA_PORT + 1, KAFKA_PORT + 2]) {
        await serves("renewed.test", { host: NODE, port, ca });
      }
      assert.deepEqual((await incarnations()).slice(0, 3), before);
      await settled();
    });
  });
}

export async function secureUpgrade(scene: Scene): Promise<void> {
  const directory = join(scene.directory, "security");
  const hosts = [0, 1, 2].map((n) => `ottla-${n}.ottla-brokers`);
  await run(
    `node dist/cli/ottla.cjs security init --directory ${directory} --install-directory /etc/ottla/security --hosts ${hosts.join()} --extra-hosts *.ottla-brokers.default.svc,ottla,ottla.default.svc`,
  );
  for (const name of ["broker-1", "broker-2", "broker-3"]) {
    await run(`kubectl create secret generic ottla-${name} --from-file=${join(directory, name)}`);
  }
  await applyReleased("ottla.secure.yaml");
  const password = readFileSync(join(directory, "broker-1/admin.password"), "utf8").trim();
  const tls = { caFile: join(directory, "broker-1/ca.crt") };
  const security = { tls, auth: { username: "admin", password } };
  await underWrites(scene, { bootstrapServers: ["ottla:9192"], security }, ({ settled }) =>
    scene.step("a rolling upgrade to the secure manifest, with the same Secrets", async () => {
      await run("kubectl apply -f deploy/kubernetes/ottla.secure.yaml");
      await rolledOut();
      await run("kubectl exec ottla-0 -- ottla cluster upgrade");
      await settled();
    }),
  );
}
