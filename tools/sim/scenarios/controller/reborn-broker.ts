/** KAFKA-9672: a dead broker in the ISR, and two processes that claim the same broker id. */

import { RoguePeer } from "../script/rogue-peer.ts";
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [CONTROLLER, A, B, C] = [1, 2, 3, 4];

export const rebornBroker = scenario(
  "reborn-broker",
  "a second process of a living broker is turned away; a broker that dies and comes back is another life",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    const registration = script.image.brokers.get(B);
    const duplicateBroker = {
      brokerId: B,
      incarnationId: "dHdpbiBvZiBicm9rZXIgMw",
      clusterId: script.image.clusterId,
      endpoints: registration?.endpoints,
      rack: null,
      directories: registration?.directories,
      features: registration?.features,
      cleanShutdownEpoch: -1,
      lostReplicas: [],
    };
    const roguePeer = new RoguePeer(script);
    const answer = await roguePeer.ask(CONTROLLER, "register-broker", duplicateBroker);
    script.expectEqual("the twin is refused", answer, "DUPLICATE_BROKER_REGISTRATION");
    await script.wait(1_000);
    script.expectEqual("B lives on", script.image.brokers.get(B), registration);
    script.kill(B);
    script.start(B);
    const epoch = registration?.epoch ?? -1;
    await script.until("B is registered anew", () => epochOf() > epoch);
    script.expectEqual("out of the ISR until it has caught up", script.isr, `${A},${C}`);
    await script.untilIsr(A, B, C);

    function epochOf(): number {
      return script.image.brokers.get(B)?.epoch ?? -1;
    }
  },
);
