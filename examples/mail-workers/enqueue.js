// Puts eight mails into the topic "emails". Three of them will give the workers trouble.
import { Admin, Producer } from "ottla";

const bootstrapServers = process.env.OTTLA_BOOTSTRAP_SERVERS ?? "127.0.0.1:9192";

const admin = new Admin({ bootstrapServers });
// One partition is enough for any number of workers.
await admin.createTopics([{ name: "emails", partitions: 1 }], { ifNotExists: true });
await admin.close();

const recipients = [
  ...[1, 2, 3, 4, 5].map((number) => `user-${number}@example.com`),
  "user-6@busy.example.com",
  "user-7@down.example.com",
  "not-an-address",
];
const producer = new Producer({ bootstrapServers });
await producer.sendBatch(
  "emails",
  recipients.map((to) => ({ value: JSON.stringify({ to, subject: "Welcome" }) })),
);
await producer.close();
console.log(`queued ${recipients.length} mails`);
