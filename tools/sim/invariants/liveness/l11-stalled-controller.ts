/**
 * L11: a controller that was stalled does not blame brokers for its own pause. After a stall, all
 * timers are due before the sockets are read, so it must read pending input first. Sources: TiKV's
 * and etcd's reports of elections after long GC pauses; docs/internals/metadata.md, "Failure
 * detection".
 *
 * The check fails if the controller declares a broker silent right after it resumes, and then
 * receives a message that the broker sent before it resumed.
 */
import type { ControllerUp } from "../../../../src/core/metadata/session-messages.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { Invariant } from "../../observers/run-context.ts";

const ACCUSED = "fencing a broker";
const SILENT = "no heartbeat within the session timeout";
/** What waited in the sockets of a process that goes on is handed to it at once. */
const AT_ONCE_MS = 5;

interface Accusation {
  readonly atMs: number;
  readonly resumedMs: number;
}

export function noFencingAfterStall(cluster: Cluster): Invariant {
  const { network, world } = cluster;
  const sentMs = new Map<string, number>();
  const accusations = new Map<string, Accusation>();
  const pair = (from: string, to: string): string => `${from} ${to}`;
  network.onSend.push(({ from, to, channel }) => {
    if (channel === "controller") sentMs.set(pair(from.node.name, to), world.nowMs);
  });
  network.onDeliver.push(({ from, to, channel, message }) => {
    if (channel !== "controller" || accusations.size === 0) return;
    const key = pair(from, to.node.name);
    const accusation = accusations.get(key);
    if (accusation === undefined) return;
    // The life that is fenced may be dead, while the next one waits to be registered.
    const said = message as ControllerUp;
    if (said.type !== "heartbeat") return;
    const registered = cluster.newestImage().brokers.get(said.brokerId);
    if (said.incarnationId !== registered?.incarnationId) return;
    accusations.delete(key);
    const sent = sentMs.get(key) ?? Number.POSITIVE_INFINITY;
    if (world.nowMs - accusation.atMs > AT_ONCE_MS || sent >= accusation.resumedMs) return;
    cluster.fail(
      "L11 who stood still accuses nobody",
      `${to.node.name} went on at ${accusation.resumedMs} ms, fenced ${from} at ${accusation.atMs} ms for its silence, and then read what it had sent by ${sent} ms`,
    );
  });
  for (const { node } of cluster.brokers) {
    const { onLog } = node;
    node.onLog = (line) => {
      const { message, fields } = line;
      const stoodStill = world.nowMs - node.resumedMs <= AT_ONCE_MS;
      if (message === ACCUSED && fields["reason"] === SILENT && stoodStill) {
        const accused = cluster.nodeOf(fields["broker"] as number);
        const accusation = { atMs: world.nowMs, resumedMs: node.resumedMs };
        accusations.set(pair(accused, node.name), accusation);
      }
      onLog(line);
    };
  }
  return {};
}
