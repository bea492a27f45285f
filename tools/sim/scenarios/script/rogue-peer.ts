/**
 * A machine outside the cluster that opens streams to brokers and sends arbitrary messages, as a
 * stale process, a misconfigured one or an intruder would.
 */
import type { ControllerRequestName } from "../../../../src/core/metadata/commands.ts";
import type { ControllerDown } from "../../../../src/core/metadata/session-messages.ts";
import type { ReplicationDown, ReplicationUp } from "../../../../src/core/replica/messages.ts";
import { SimNode } from "../../../../src/simulation/world/sim-node.ts";
import { createIncarnation } from "../../../../src/simulation/world/sim-ports.ts";
import type { Script } from "./script.ts";

const INTERNAL_PORT = 9_392;

export interface FakeFollower {
  readonly heard: ReplicationDown[];
  readonly ended: boolean;
  say(message: ReplicationUp): void;
}

export class RoguePeer {
  readonly #script: Script;
  readonly #network;
  #asked = 0;

  constructor(script: Script) {
    const { world, cluster } = script;
    this.#script = script;
    const node = new SimNode({ world, name: "stranger", prng: world.prng.fork("stranger") });
    cluster.network.attach(node);
    this.#network = createIncarnation(node, cluster.network).ports.network;
  }

  /** Asks the controller on `to`; gives the body of the reply, or the code of the refusal. */
  async ask(to: number, name: ControllerRequestName, body: unknown): Promise<unknown> {
    const stream = this.#network.open(this.#address(to), "controller");
    const id = ++this.#asked;
    let reply: Extract<ControllerDown, { readonly type: "reply" }> | undefined;
    stream.onMessage = (message) => {
      if (message.type === "reply") reply = message;
    };
    stream.send({ type: "request", id, name, body, timeoutMs: 5_000 });
    await this.#script.until(`the stranger is answered on ${name}`, () => reply !== undefined);
    stream.close();
    return reply?.error?.code ?? reply?.body;
  }

  /** A replication stream, as a follower opens it. */
  follow(to: number): FakeFollower {
    const stream = this.#network.open(this.#address(to), "replication");
    const script = {
      heard: [] as ReplicationDown[],
      ended: false,
      say: (message: ReplicationUp): void => {
        stream.send(message);
      },
    };
    stream.onMessage = (message) => {
      script.heard.push(message);
    };
    stream.onEnd = () => {
      script.ended = true;
    };
    return script;
  }

  #address(to: number) {
    return { host: this.#script.cluster.nodeOf(to), port: INTERNAL_PORT };
  }
}
