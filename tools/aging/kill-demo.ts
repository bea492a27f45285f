/** The README's kill demo, on the quiet partitions, which have aged for the whole run. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { Checks } from "../proof/checks.ts";
import type { Ledger } from "../proof/ledger.ts";
import { readWhole } from "../proof/reader.ts";
import { eventually } from "../support/eventually.ts";
import { QUIET_PARTITIONS, type Site, times } from "./site.ts";

const topic = "quiet";
const RECORDS = 400;
const KILL_AFTER_RECORDS = 100;
const VICTIM = 2;

const run = promisify(execFile);

export function writeQuietPartitions({ producer }: Site, ledger: Ledger): Promise<unknown> {
  const write = async (partition: number): Promise<void> => {
    const { number, value } = ledger.write("round");
    const { offset } = await producer.send({ topic, partition, key: `${partition}`, value });
    ledger.acknowledge(number, partition, offset);
  };
  return Promise.all(times(QUIET_PARTITIONS, write));
}

export async function killDemo(site: Site, ledger: Ledger, checks: Checks): Promise<void> {
  const { admin, cluster, command } = site;
  const ends = times(QUIET_PARTITIONS, (partition) => ({
    topic,
    partition,
    offset: "end" as const,
  }));
  const written = async (): Promise<number> =>
    (await admin.listOffsets(ends)).reduce((sum, { offset }) => sum + offset, 0);
  const before = await written();
  const flags = ["--rate", "100", "--key-separator", ":", "-b", cluster.bootstrapServers.join()];
  const producing = run(process.execPath, [command, "produce", topic, ...flags]);
  producing.child.stdin?.end(
    times(RECORDS, (n) => `key${n}:${Buffer.from(ledger.write("demo").value)}\n`).join(""),
  );
  const hasBegun = async (): Promise<boolean> => (await written()) >= before + KILL_AFTER_RECORDS;
  const [{ stdout }] = await Promise.all([
    producing,
    eventually("the command writes", hasBegun).then(() => cluster.killBroker(VICTIM)),
  ]);
  const isWhole = JSON.parse(stdout).acknowledged === RECORDS;
  checks.expect(`no write fails while broker ${VICTIM} is killed`, isWhole ? [] : [stdout]);

  const audit = async (when: string): Promise<void> => {
    const records = readWhole(cluster.bootstrapServers, topic, QUIET_PARTITIONS);
    const { read, violations } = await ledger.audit(records);
    const missing = read === ledger.sent ? [] : [`${read} records were read`];
    checks.expect(`all ${ledger.sent} records are read once ${when}`, [...violations, ...missing]);
  };
  await audit("after the kill");
  await cluster.startBroker(VICTIM);
  await eventually(`broker ${VICTIM} is in sync again`, async () =>
    (await admin.listTopics()).every(({ partitions }) =>
      partitions.every(({ isr }) => isr.includes(VICTIM)),
    ),
  );
  await admin.electLeaders({ type: "preferred" });
  await audit("after the restart");
}
