/** A machine in the picture: its name, its fullest disk, and the state of each node. */
import type { VNode } from "preact";
import { printable } from "../lib/format.ts";
import { DiskMeter } from "../ui/disk.tsx";
import { Icon } from "../ui/icon.tsx";
import type { Tone } from "../ui/status.tsx";
import { isDown, type Machine, type Node } from "./layout.ts";

type ControllerId = number | null | undefined;

/** Undefined for a node about which there is nothing to say. */
export function statusOf(
  node: Node,
  controllerId: ControllerId,
): readonly [Tone, string] | undefined {
  const { fault, id, isControllerOnly, refusal, state } = node;
  if (isDown(node)) return ["bad", fault ?? (state === "fenced" ? "Down · fenced" : "No answer")];
  if (state === "shutting down") return ["warn", "Shutting down"];
  if (state !== "alive") return undefined;
  if (refusal) return ["warn", "Refused"];
  return id === controllerId ? ["info", isControllerOnly ? "Active" : "Controller"] : undefined;
}

export function MachineHead(props: { machine: Machine; controllerId: ControllerId }): VNode {
  const { disk, name, nodes, racks } = props.machine;
  return (
    <div class="picture-machine">
      {name !== undefined && (
        <div class="picture-host">
          <Icon name="brokers" />
          <strong title={printable(name)}>{printable(name)}</strong>
        </div>
      )}
      {racks && <span class="picture-rack">Rack {printable(racks)}</span>}
      {disk && <DiskMeter disk={disk} label="Disk" />}
      {nodes.length > 0 && (
        <ul class="picture-nodes">
          {nodes.map((node) => {
            const [tone, status] = statusOf(node, props.controllerId) ?? [];
            return (
              <li key={node.id} data-tone={tone} title={node.refusal?.message}>
                <span>
                  {node.isControllerOnly ? "Controller" : "Broker"} {node.id}
                </span>{" "}
                {status && <strong>{status}</strong>}
              </li>
            );
          })}
        </ul>
      )}
    </div>
  );
}
