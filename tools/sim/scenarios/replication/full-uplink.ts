/** A leader's answers to pings queue behind its own replication, which is no fault of that broker. */

import { clientWriter, newSender } from "../../clients/client-writer.ts";
import { beginLasting } from "../../faults/lasting-faults.ts";
import { DEDICATED_CONTROLLER, type Script, scenario, TOPIC } from "../script/script.ts";

const A = 2;
const LINK_BYTES_PER_SECOND = 500_000;
const SENDERS_COUNT = 4;
const BATCH_BYTES = 100_000;

/** Each sender keeps one batch in flight, until a write fails. */
function flood({ clients }: Script, name: string): void {
  const writer = clientWriter({ sender: newSender() });
  const request = { topic: TOPIC, partition: 0, acks: -1, timeoutMs: 30_000, writer } as const;
  const producer = clients.producer();
  const send = (): void => {
    const value = `${name} ${producer.sequence}`.padEnd(BATCH_BYTES);
    const batch = clients.prepare(value, { key: name, producer }).bytes;
    const call = clients.call(A, `a write of ${name}`, (api) => api.produce({ batch, ...request }));
    call.onSettled = ({ value: result }) => {
      if (result !== undefined && result.error === undefined) send();
    };
  };
  send();
}

export const fullUplink = scenario(
  "full-uplink-moves-nothing",
  "all links are equally slow, and producers fill the leader's: it is set aside only once it also pauses",
  DEDICATED_CONTROLLER,
  async (script) => {
    const { cluster, partition } = script;
    const nodes = cluster.brokers.map(({ node }) => node.name);
    const links = nodes.flatMap((from) => nodes.map((to) => [from, to] as const));
    cluster.network.setQuality(links, {
      minMs: 1,
      meanMs: 0,
      bytesPerSecond: LINK_BYTES_PER_SECOND,
    });
    for (let id = 0; id < SENDERS_COUNT; id++) flood(script, `bulk ${id}`);
    const reasons = (): unknown[] =>
      script.said(/^setting a broker aside/).map(({ fields }) => fields?.reason);
    await script.wait(26_000);
    script.expectEqual("nothing moves", [reasons(), script.partition], [[], partition]);
    const heal = beginLasting(cluster, { kind: "pauses", on: A, pauseMs: 80, runMs: 20 });
    await script.until(
      "it is set aside",
      () => reasons().length > 0 && script.leader !== A,
      30_000,
    );
    heal();
  },
);
