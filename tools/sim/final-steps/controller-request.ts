/**
 * Sends one request to the active controller from a machine outside the cluster, under any broker
 * id.
 */
import type { Prng } from "../../../src/core/base/prng.ts";
import type { ControllerRequestName } from "../../../src/core/metadata/commands.ts";
import type { ControllerDown } from "../../../src/core/metadata/session-messages.ts";
import { INTERNAL_PORT } from "../../../src/simulation/cluster/broker-settings.ts";
import { SimNode } from "../../../src/simulation/world/sim-node.ts";
import { createIncarnation } from "../../../src/simulation/world/sim-ports.ts";
import type { Cluster } from "../cluster/cluster.ts";

const ANSWER_MS = 5_000;

type Reply = Extract<ControllerDown, { readonly type: "reply" }>;

export interface RawRequest {
  /** Of the machine. */
  readonly from: string;
  readonly name: ControllerRequestName;
  readonly body: unknown;
}

/** The returned function says whether it is over: it was answered, or there is nobody to ask any more. */
export function askController(
  cluster: Cluster,
  prng: Prng,
  { from, name, body }: RawRequest,
  onReply: (reply: Reply) => void,
): () => boolean {
  const active = cluster.brokers.find(({ node }) => cluster.quorumOf(node.name)?.role === "leader");
  if (active === undefined) return () => true;
  const machine = new SimNode({ world: cluster.world, name: from, prng });
  cluster.network.attach(machine);
  const { network } = createIncarnation(machine, cluster.network).ports;
  const stream = network.open({ host: active.node.name, port: INTERNAL_PORT }, "controller");
  let over = false;
  const end = (): void => {
    if (over) return;
    over = true;
    machine.crash();
  };
  stream.onEnd = end;
  stream.onMessage = (message: ControllerDown) => {
    if (message.type !== "reply") return;
    onReply(message);
    end();
  };
  stream.send({ type: "request", id: 1, name, body, timeoutMs: ANSWER_MS });
  return () => over;
}
