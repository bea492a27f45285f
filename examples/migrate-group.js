// Moves a running consumer group from the classic protocol to the consumer protocol (KIP-848), one
// member at a time, as a rolling deployment would. Records keep arriving meanwhile.
import { Admin, Consumer, Producer } from "ottla";

const bootstrapServers = process.env.OTTLA_BOOTSTRAP_SERVERS ?? "127.0.0.1:9192";
// Each run has its own topic and group.
const name = `migration-${Date.now()}`;

const admin = new Admin({ bootstrapServers });
const producer = new Producer({ bootstrapServers });
await admin.createTopics([{ name, partitions: 6 }]);

/** @type {string[]} */
const received = [];

/**
 * Starts a member, and returns a function that stops it.
 * @param {"classic" | "consumer"} groupProtocol
 */
async function startMember(groupProtocol) {
  const consumer = new Consumer({
    bootstrapServers,
    groupId: name,
    groupProtocol,
  });
  await consumer.subscribe({ topics: [name] });
  const running = consumer.run({
    eachMessage: ({ value }) => void received.push(String(value)),
    onError: (error) => console.error(error),
  });
  return async () => {
    await consumer.close();
    await running;
  };
}

async function show() {
  const [group] = await admin.describeGroups([name]);
  const protocols = group?.members.map(({ protocol = "classic" }) => protocol).sort();
  console.log(`${group?.type} group with members: ${protocols?.join(", ")}`);
}

const members = await Promise.all([1, 2, 3].map(() => startMember("classic")));
await show();

let sent = 0;
let isMigrating = true;
const sending = (async () => {
  while (isMigrating) await producer.send({ topic: name, key: `${sent}`, value: `${sent++}` });
})();

for (const [index, stop] of members.entries()) {
  await stop();
  members[index] = await startMember("consumer");
  await show();
}

isMigrating = false;
await sending;
while (new Set(received).size < sent) await new Promise((resolve) => setTimeout(resolve, 50));
await Promise.all(members.map((stop) => stop()));
console.log(`all ${sent} records arrived, ${received.length - sent} of them twice`);
await producer.close();
await admin.close();
