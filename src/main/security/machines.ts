/** The machines of a secure cluster: their racks, their processes, and which of them vote. */
import type { BrokerId } from "../../core/model/ids.ts";
import { refusal } from "./files.ts";
import type { Manifest } from "./settings.ts";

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
export function checkMachines({ hosts, processes = 1, racks }: Manifest): void {
  if (racks !== undefined && racks.length !== hosts.length) {
    const message = `--racks has ${racks.length} names for ${hosts.length} hosts; give one for each host`;
    throw refusal(message, "--racks");
  }
  for (const [index, host] of hosts.entries()) {
    const first = hosts.indexOf(host);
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
  const manifest = { ...before, hosts: [...hosts, host], racks: racks?.concat(rack ?? []) };
  checkMachines(manifest);
  return manifest;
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
