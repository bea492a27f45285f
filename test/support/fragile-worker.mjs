// A queue worker that prints each value, and that the value "poison" kills.
import { writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { QueueConsumer } from "ottla";

const queue = new QueueConsumer(JSON.parse(process.argv[2]));
process.once("SIGTERM", () => void queue.close());
await queue.run({
  concurrency: 8,
  eachMessage: async ({ value }) => {
    if (String(value) === "poison") process.kill(process.pid, "SIGKILL");
    await sleep(20);
    writeSync(1, `${value}\n`);
  },
});
