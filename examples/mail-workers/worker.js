// Sends the mails in "emails". Start as many workers as you like: each mail goes to one of them.
// A mail is tried for about an hour. One that is refused for good, or fails each time, becomes a dead letter,
// which `ottla queue dead-letters mail` lists.
// SIGINT or SIGTERM starts a graceful shutdown.
import { QueueConsumer } from "ottla";
import { sendMail } from "./fake-sender.js";

const queue = new QueueConsumer({
  bootstrapServers: process.env.OTTLA_BOOTSTRAP_SERVERS ?? "127.0.0.1:9192",
  groupId: "mail",
  topics: ["emails"],
  // A record that is not JSON is rejected before it reaches the handler.
  valueDeserializer: (bytes) => JSON.parse(String(bytes)),
});

// close() waits for the running handlers and leaves the group.
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void queue.close());

try {
  await queue.run({
    concurrency: 2,
    retry: {
      // Mail servers mark a lasting failure with a code from 500 on.
      retryIf: (error) => !/^5\d\d /.test(/** @type {Error} */ (error).message),
    },
    eachMessage: async ({ value: mail, deliveryCount, reject, signal }) => {
      if (!String(mail.to).includes("@")) {
        console.log(`rejected ${mail.to}`);
        // Another attempt cannot help.
        return reject("invalid address");
      }
      console.log(`attempt ${deliveryCount} for ${mail.to}`);
      // If this throws, the mail is delivered again, to any worker.
      await sendMail(mail, { attempt: deliveryCount, signal });
      console.log(`sent to ${mail.to}`);
    },
  });
} finally {
  await queue.close();
}
console.log("stopped");
