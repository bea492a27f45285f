/** Watches the clients' calls, for the timeline, the trace hash and the faults that wait for a step. */
import { type CallNames, readMessage } from "../report/call-text.ts";
import type { ClientDown, ClientUp } from "../transport/client-channel.ts";
import { CLIENT_CHANNEL } from "../transport/client-channel.ts";
import type { Connection } from "../world/network/sim-connection.ts";
import { crc32c } from "../world/platform.ts";
import type { Stage, TakenStep } from "./stage.ts";

interface WatchedCall extends CallNames {
  readonly client: string;
  onResponse?: (() => void) | undefined;
}

export function watchTraffic(stage: Stage): void {
  const { network, world } = stage.cluster;
  const calls = new WeakMap<object, WatchedCall>();
  const topicOf = (id: string): string => stage.image()?.topics.get(id)?.name ?? id;
  const take = (step: TakenStep): void => {
    if (step.text === "") return;
    stage.timeline.add(step.machine, step.text);
    stage.step(step);
  };

  network.onSend.push(({ channel, from, message, stream, to }) => {
    if ((channel as string) !== CLIENT_CHANNEL) return;
    const sent = message as ClientUp | ClientDown;
    const machine = from.node.name;
    if ("method" in sent) {
      const method = sent.method as CallNames["method"];
      calls.set(stream, { client: machine, method, handles: new Map(), topicOf });
    }
    const call = calls.get(stream) as WatchedCall;
    if (call.client !== machine) call.onResponse?.();
    else if ("bytes" in sent) {
      // The world hashes only sizes, which would hide a value that differs between two runs.
      world.mix(crc32c(sent.bytes));
      const request = readMessage(call, "request", sent.bytes);
      if (request === undefined) return;
      const { text } = request;
      stage.workload.noteRequest(machine, call, request.message);
      const loseResponse: TakenStep["loseResponse"] = (report) => {
        call.onResponse = () => {
          call.onResponse = undefined;
          (stream as Connection).breakBoth(() => 0, "connection reset");
          report(machine, `loses the response of ${to}, after it ${text}`);
        };
      };
      take({ type: "write", machine, broker: to, text, loseResponse });
    }
  });

  network.onDeliver.push(({ from, message, stream, to }) => {
    const call = calls.get(stream);
    if (call?.client !== to.node.name) return;
    const { bytes } = message as ClientDown;
    const response = bytes && readMessage(call, "response", bytes);
    if (response === undefined) return;
    stage.workload.noteResponse(call, response.message);
    take({
      type: "receive",
      machine: call.client,
      broker: from,
      text: response.text,
      bringsRecords: call.method !== "Produce",
    });
  });
}
