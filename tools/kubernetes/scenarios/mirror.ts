/** The chart's copier between two releases, both with security. */
import assert from "node:assert/strict";
import { apply, eventually, helm, run, type Scene, secret } from "../cluster.ts";

const SOURCE = "old-ottla:9092";

export async function mirror({ step }: Scene): Promise<void> {
  const values = { image: { tag: "latest" }, replicas: 1, security: { enabled: true } };
  await run(
    "helm install old deploy/helm/ottla --wait --values=-",
    JSON.stringify({ ...values, topics: [{ name: "orders" }] }),
  );
  const old = "kubectl exec -i old-ottla-0 -- ottla";
  await run(`${old} produce orders`, "first\n");
  await run(`${old} consume orders --group billing --from beginning --exit-at-end`);
  await createSourceSecret();

  await step("a copier that is installed with its cluster follows the source", async () => {
    const copier = { enabled: true, source: SOURCE, topics: ["orders"], sourceSecret: "source" };
    await helm({ ...values, mirror: copier });
    await run(`${old} produce orders`, "second\n");
    const read = "kubectl exec ottla-0 -- ottla consume orders --from beginning --exit-at-end";
    await eventually("both records are copied", async () => (await run(read)) === "first\nsecond");
  });

  await step("the copier's user may verify and promote, and the group continues", async () => {
    const options = `--topics orders --source ${SOURCE} --source-config client.properties`;
    for (const command of ["verify", "promote"]) {
      const script = `ottla mirror ${command} ${options} 2>&1`;
      const output = await run("kubectl exec -i deployment/ottla-mirror -- sh", script);
      assert.doesNotMatch(output, /warning/);
    }
    const read = "kubectl exec ottla-0 -- ottla consume orders --group billing --exit-at-end";
    assert.equal(await run(read), "second");
  });
}

async function createSourceSecret(): Promise<void> {
  const properties = [
    "security.protocol=SASL_SSL",
    "sasl.mechanism=SCRAM-SHA-512",
    "sasl.username=admin",
    `sasl.password=${await secret("old-ottla-admin", "password")}`,
    "ssl.truststore.location=/etc/ottla/source/ca.crt",
  ];
  const stringData = {
    "client.properties": properties.join("\n"),
    "ca.crt": await secret("old-ottla-ca", "ca.crt"),
  };
  await apply({ apiVersion: "v1", kind: "Secret", metadata: { name: "source" }, stringData });
}
