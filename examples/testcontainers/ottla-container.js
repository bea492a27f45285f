// Starts Ottla's image as the Kafka of a test.
import { GenericContainer, Wait } from "testcontainers";

// A broker advertises the port that Docker maps for it, which is known only once the container runs.
// So the container waits for a file with that address.
const START = `
echo waiting for the address
until [ -f /tmp/listeners ]; do sleep 0.05; done
export OTTLA_ADVERTISED_LISTENERS="$(cat /tmp/listeners)"
exec ottla broker --config /etc/ottla/broker.properties`;

const PUBLISH = `
echo "$0" > /tmp/listeners.new && mv /tmp/listeners.new /tmp/listeners
timeout 60 sh -c 'until ottla health --config /etc/ottla/broker.properties; do sleep 0.1; done'`;

/** Resolves when the broker is ready. `environment` takes settings, such as KAFKA_NUM_PARTITIONS. */
export async function startOttla(image = "ottla:latest", environment = {}) {
  const container = await new GenericContainer(image)
    .withExposedPorts(9092, 9192)
    // Kafka auto-creates topics by default, and Ottla does not.
    .withEnvironment({ KAFKA_AUTO_CREATE_TOPICS_ENABLE: "true", ...environment })
    .withEntrypoint(["sh", "-c", START])
    .withCommand([])
    .withWaitStrategy(Wait.forLogMessage("waiting for the address"))
    .start();
  const kafka = `${container.getHost()}:${container.getMappedPort(9092)}`;
  const grpc = `${container.getHost()}:${container.getMappedPort(9192)}`;
  try {
    const listeners = `PLAINTEXT://${kafka},GRPC://${grpc}`;
    const { exitCode, output } = await container.exec(["sh", "-c", PUBLISH, listeners]);
    if (exitCode !== 0) throw new Error(`Ottla did not start: ${output.slice(-500)}`);
  } catch (error) {
    await container.stop();
    throw error;
  }
  return { container, kafkaBootstrapServers: [kafka], bootstrapServers: [grpc] };
}
