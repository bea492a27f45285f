/** A host: a network namespace with one address and one name. */
import { type ChildProcess, type SpawnOptions, spawn } from "node:child_process";
import { run } from "../../chaos/command.ts";
import type { Names } from "./names.ts";
import type { Router } from "./router.ts";

/** What the hosts of a network share. */
export interface Wiring {
  readonly router: Router;
  readonly names: Names;
  readonly ipv6: boolean;
  /** The last byte of an address that no host has had. */
  readonly nextAddress: () => number;
}

const NO_HOST = -1;

export class Host {
  readonly name: string;
  /** The host's number in the router. */
  readonly index: number;
  readonly #wiring: Wiring;
  #lastByte: number;
  #namespace = "";

  constructor(name: string, index: number, wiring: Wiring) {
    this.name = name;
    this.index = index;
    this.#wiring = wiring;
    this.#lastByte = wiring.nextAddress();
  }

  get address(): string {
    return this.#wiring.ipv6 ? `fd88::${this.#lastByte.toString(16)}` : `10.88.0.${this.#lastByte}`;
  }

  /** The words that run a command on this host. The command keeps the process id. */
  command(words: readonly string[]): [string, ...string[]] {
    return ["nsenter", `--net=${this.#namespace}`, ...words];
  }

  spawn(words: readonly string[], options: SpawnOptions = {}): ChildProcess {
    const [program, ...args] = this.command(words);
    return spawn(program, args, options);
  }

  /** Resolves with the command's output, and rejects if it fails. */
  run(words: readonly string[]): Promise<string> {
    return run(this.command(words));
  }

  /** From now on the host neither sends nor receives, so its peers get no reset. */
  async vanish(): Promise<void> {
    await this.#wiring.router.ask("address", this.#lastByte, NO_HOST);
    await this.run(["ip", "link", "set", "wire", "down"]);
  }

  /**
   * Gives the host a new namespace, which knows no earlier connection, and points its name at it.
   * Its links keep their settings. Processes that ran on it stay cut off.
   */
  async boot({ newAddress = false }: { readonly newAddress?: boolean } = {}): Promise<void> {
    const { ipv6, names, nextAddress, router } = this.#wiring;
    await router.ask("address", this.#lastByte, NO_HOST);
    if (newAddress) this.#lastByte = nextAddress();
    this.#namespace = `/proc/${router.pid}/fd/${await router.ask("host", this.index)}`;
    const commands = [
      "ip link set lo up",
      "ip link set wire up txqueuelen 10000",
      `ip address add ${this.address} dev wire${ipv6 ? " nodad" : ""}`,
      // Cubic is Linux's usual default, whichever this machine has.
      `ip route add ${ipv6 ? "fd88::/120" : "10.88.0.0/24"} dev wire congctl cubic`,
    ];
    await this.run(["sh", "-ec", commands.join("\n")]);
    await router.ask("address", this.#lastByte, this.index);
    names.set(this.name, this.address);
  }
}
