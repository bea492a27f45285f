/** The machines of a secure cluster: their racks, their processes, and which of them vote. */
import type { BrokerId } from "../../core/model/ids.ts";
import { brokerIdsOf } from "../machine/core/layout.ts";
import { refusal } from "./files.ts";
import { type Manifest, placeBrokers, portStepsOf } from "./settings.ts";

/** Each voter is on the machine, and then in the rack, that has the fewest voters so far. */
export function chooseVoters(
  { hosts, racks = [] }: Pick<Manifest, "hosts" | "racks">,
  count: number,
): readonly BrokerId[] {
  const chosen: number[] = [];
  const sharing = (names: readonly string[], index: number): number =>
    chosen.filter((other) => names[other] === names[index]).length;
  while (chosen.length < count) {
    const [best] = [...hosts.keys()]
      .filter((index) => !chosen.includes(index))
      .sort(
        (a, b) => sharing(hosts, a) - sharing(hosts, b) || sharing(racks, a) - sharing(racks, b),
      );
    chosen.push(best as number);
  }
  return chosen.map((index) => index + 1).sort((a, b) => a - b);
}

/** Throws INVALID_ARGUMENT. */
export function checkMachines(manifest: Manifest): void {
  const { hosts, processes = 1, racks } = manifest;
  if (racks !== undefined && racks.length !== hosts.length) {
    const message = `--racks has ${racks.length} names for ${hosts.length} hosts; give one for each host`;
    throw refusal(message, "--racks");
  }
  const indexes = placeBrokers(manifest).map(({ id }) => id - 1);
  for (const index of indexes) {
    const host = hosts[index];
    const first = indexes.find((other) => hosts[other] === host) ?? index;
    if (first === index) continue;
    if (processes > 1) {
      const message = `${host} is listed twice, and --processes is ${processes}, so its ports would overlap; list each machine once (on one Linux machine, try 127.0.0.1,127.0.0.2,127.0.0.3)`;
      throw refusal(message, "--processes");
    }
    if (racks !== undefined && racks[first] !== racks[index]) {
      const message = `${host} is in the racks ${racks[first]} and ${racks[index]}; give a machine one rack`;
      throw refusal(message, "--racks");
    }
  }
}

/** Throws INVALID_ARGUMENT. */
export function withHost(before: Manifest, host: string, rack: string | undefined): Manifest {
  const { hosts, racks } = before;
  if (racks !== undefined && rack === undefined) {
    const message = `--rack is missing; the other brokers are in ${[...new Set(racks)].join(", ")}`;
    throw refusal(message, "--rack");
  }
  if (racks === undefined && rack !== undefined) {
    const message = `--rack is ${rack}, but this directory was created without --racks; leave it out, and set broker.rack on every broker`;
    throw refusal(message, "--rack");
  }
  const steps = portStepsOf(before);
  const neighbours = placeBrokers(before).filter((each) => each.host === host);
  let step = 0;
  while (neighbours.some(({ id }) => steps[id - 1] === step)) step++;
  const manifest = {
    ...before,
    hosts: [...hosts, host],
    racks: racks?.concat(rack ?? []),
    portSteps: [...steps, step],
  };
  checkMachines(manifest);
  return manifest;
}

/** Removes the broker with this id, or all brokers of this host. Throws INVALID_ARGUMENT. */
export function withoutBrokers(before: Manifest, which: BrokerId | string): Manifest {
  const { hosts, processes = 1, removedIds = [] } = before;
  const brokers = placeBrokers(before);
  const ids = brokers.filter(({ host, id }) => which === id || which === host).map(({ id }) => id);
  const name = typeof which === "number" ? `broker ${which}` : which;
  if (ids.length === brokers.length) {
    throw refusal(`no broker would be left without ${name}; add its successor first`, "broker");
  }
  if (ids.length > 0) return { ...before, removedIds: [...removedIds, ...ids] };
  const owner = brokers.find(({ id }) => brokerIdsOf(id, processes).some((each) => each === which));
  if (owner !== undefined) {
    const message = `${name} shares the files of broker ${owner.id}; to remove all brokers of that machine, give ${owner.id} or ${owner.host}`;
    throw refusal(message, "broker");
  }
  const wasRemoved = removedIds.some((id) => which === id || which === hosts[id - 1]);
  const left = brokers.map(({ host, id }) => `${id} (${host})`).join(", ");
  const problem = wasRemoved ? "has already been removed" : "is not in this security directory";
  throw refusal(`${name} ${problem}; the brokers are ${left}`, "broker");
}

/** Throws INVALID_ARGUMENT. */
export function withProcesses(before: Manifest, processes: number): Manifest {
  if (processes < (before.processes ?? 1)) {
    const message = `--processes is ${processes}, but brokers may use the ${before.processes} ids of their certificates; leave it out, because those certificates also work for fewer processes`;
    throw refusal(message, "--processes");
  }
  const manifest = { ...before, processes };
  checkMachines(manifest);
  return manifest;
}
