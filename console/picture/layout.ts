/** Groups a cluster's nodes by machine, and chooses the picture's columns. */
import type { BrokerState } from "../lib/cluster-state.ts";
import { type DiskUse, fullest } from "../lib/disks.ts";

/** The most columns of each kind. A machine's head needs more width than a broker's. */
const BROKERS_MAX = 4;
const MACHINES_MAX = 3;

export interface Node
  extends Pick<BrokerState, "id" | "state" | "refusal" | "disk">,
    Partial<Pick<BrokerState, "machine" | "rack">> {
  /** Why the broker is down, if that is known. */
  readonly fault?: string | undefined;
  readonly isControllerOnly?: boolean;
}

export interface Machine {
  /** Undefined for nodes whose machine is not known. */
  readonly name: string | undefined;
  readonly racks: string;
  readonly disk: DiskUse | undefined;
  readonly nodes: readonly Node[];
}

export interface Column {
  readonly brokers: readonly Node[];
  /** Set if the column is a whole machine. */
  readonly machine?: Machine;
}

export interface Layout {
  /** What a column holds. */
  readonly kind: "broker" | "machine" | "cluster";
  readonly columns: readonly Column[];
  /** The machines that head no column, without the brokers that head one. */
  readonly above: readonly Machine[];
}

export const isDown = ({ state }: Node): boolean => state === "fenced" || state === "silent";

export function layoutOf(nodes: readonly Node[]): Layout {
  const machines = machinesOf(nodes);
  const hosts = machines.filter((machine) => brokersOf(machine).length > 0);
  const brokers = hosts.flatMap(brokersOf);
  if (hosts.length <= 1 && brokers.length <= BROKERS_MAX) {
    const above = machines
      .map((each) => ({ ...each, nodes: each.nodes.filter((node) => node.isControllerOnly) }))
      .filter(({ disk, nodes }) => disk !== undefined || nodes.length > 0);
    return { kind: "broker", columns: brokers.map((broker) => ({ brokers: [broker] })), above };
  }
  if (hosts.length === 1 || hosts.length > MACHINES_MAX)
    return { kind: "cluster", columns: [{ brokers }], above: machines };
  return {
    kind: "machine",
    columns: hosts.map((machine) => ({ brokers: brokersOf(machine), machine })),
    above: machines.filter((machine) => !hosts.includes(machine)),
  };
}

function brokersOf({ nodes }: Machine): readonly Node[] {
  return nodes.filter((node) => !node.isControllerOnly);
}

/** By rack, and then by the lowest node id. */
function machinesOf(all: readonly Node[]): readonly Machine[] {
  const sorted = all.toSorted((left, right) => left.id - right.id);
  return [...new Set(sorted.map(({ machine }) => machine))]
    .map((name): Machine => {
      const nodes = sorted.filter(({ machine }) => machine === name);
      const racks = [...new Set(nodes.flatMap(({ rack }) => rack || []))].join(", ");
      return { name, racks, nodes, disk: fullest(nodes.flatMap(({ disk }) => disk ?? [])) };
    })
    .sort((left, right) => left.racks.localeCompare(right.racks, "en", { numeric: true }));
}
