/** Hosts with real TCP between them, and the links that join each pair. */
import { Host, type Wiring } from "./host.ts";
import { isIsolated } from "./isolation.ts";
import { Names } from "./names.ts";
import { HOSTS_MAX, PIPES_MAX, Router } from "./router.ts";

/** One direction between two hosts. */
export interface Link {
  readonly delayMs: number;
  /** The share of packets that are lost, from 0 to 1. */
  readonly loss: number;
  /** The bandwidth, including IP and TCP headers. 0 is unlimited. */
  readonly megabitsPerSecond: number;
  /** A packet that would wait longer for the bandwidth is dropped. */
  readonly queueMs: number;
  /** Links with the same pipe share one bandwidth and one queue. With "", the link has its own. */
  readonly pipe: string;
  /** A connection that is idle for longer is forgotten, as by a NAT. 0 is never. */
  readonly forgetAfterMs: number;
  /** No connection can be opened in this direction. Those from the other side work. */
  readonly dropsSyn: boolean;
  /** Every packet is lost. */
  readonly cut: boolean;
}

export type Hosts = Host | readonly Host[];

export interface NetworkOptions {
  /** An existing directory, for the router and the names. */
  readonly directory: string;
  /** The hosts have IPv6 addresses instead of IPv4 ones. */
  readonly ipv6?: boolean;
}

export const PERFECT_LINK: Link = {
  delayMs: 0,
  loss: 0,
  megabitsPerSecond: 0,
  queueMs: 100,
  pipe: "",
  forgetAfterMs: 0,
  dropsSyn: false,
  cut: false,
};

const BYTES_PER_MS_IN_A_MEGABIT = 125;
const FIRST_ADDRESS = 10;
const LAST_ADDRESS = 254;

export class Network {
  readonly #wiring: Wiring;
  readonly #hosts: Host[] = [];
  readonly #links = new Map<string, Link>();
  readonly #pipes = new Map<string, number>();

  private constructor(wiring: Wiring) {
    this.#wiring = wiring;
  }

  /** Call it once, in a script that `spawnIsolated` started. It lasts until the script exits. */
  static async start({ directory, ipv6 = false }: NetworkOptions): Promise<Network> {
    if (!isIsolated()) throw new Error("Start this script with spawnIsolated().");
    const [router, names] = await Promise.all([Router.start(directory), Names.mount(directory)]);
    let address = FIRST_ADDRESS;
    const nextAddress = (): number => {
      if (address > LAST_ADDRESS) throw new Error("The network has no address left.");
      return address++;
    };
    const network = new Network({ router, names, ipv6, nextAddress });
    await network.addHost("client");
    return network;
  }

  /** The host on which this script runs. */
  get client(): Host {
    return this.#hosts[0] as Host;
  }

  get hosts(): readonly Host[] {
    return [...this.#hosts];
  }

  /** The new host has perfect links to all others. */
  async addHost(name: string): Promise<Host> {
    if (this.#hosts.length === HOSTS_MAX)
      throw new Error(`Cannot add the host ${name}: a network has at most ${HOSTS_MAX}.`);
    const host = new Host(name, this.#hosts.length, this.#wiring);
    this.#hosts.push(host);
    await host.boot();
    return host;
  }

  /** Changes the given settings of each link from one of `from` to one of `to`. */
  async oneWay(from: Hosts, to: Hosts, change: Partial<Link>): Promise<void> {
    await this.#each(from, to, (source, target) => {
      const key = `${source} to ${target}`;
      const link = { ...(this.#links.get(key) ?? PERFECT_LINK), ...change };
      this.#links.set(key, link);
      return this.#wiring.router.ask(
        "link",
        source,
        target,
        link.delayMs,
        link.cut ? 1 : link.loss,
        link.megabitsPerSecond * BYTES_PER_MS_IN_A_MEGABIT,
        link.queueMs,
        this.#pipeNumber(link.pipe || key),
        link.forgetAfterMs,
        Number(link.dropsSyn),
      );
    });
  }

  /** Changes both directions. Each gets half of `roundTripMs`, and its own side of a pipe. */
  async between(
    one: Hosts,
    other: Hosts,
    { roundTripMs, ...rest }: Partial<Link> & { readonly roundTripMs?: number },
  ): Promise<void> {
    const change = roundTripMs === undefined ? rest : { ...rest, delayMs: roundTripMs / 2 };
    const back = change.pipe ? { ...change, pipe: `${change.pipe}, back` } : change;
    await Promise.all([this.oneWay(one, other, change), this.oneWay(other, one, back)]);
  }

  /** Drops all further packets of the connections that exist now, as a restarted NAT does. */
  async forgetConnections(one: Hosts, other: Hosts): Promise<void> {
    await this.#each(one, other, (a, b) => this.#wiring.router.ask("forget", a, b));
  }

  /** The bytes delivered so far, including IP and TCP headers. */
  async bytes(from: Hosts, to: Hosts): Promise<number> {
    const counts = await this.#each(from, to, (a, b) => this.#wiring.router.ask("bytes", a, b));
    return counts.reduce((sum, count) => sum + count, 0);
  }

  #each(
    from: Hosts,
    to: Hosts,
    ask: (source: number, target: number) => Promise<number>,
  ): Promise<number[]> {
    const asked = [from].flat().flatMap((source) =>
      [to]
        .flat()
        .filter((target) => target !== source)
        .map((target) => ask(source.index, target.index)),
    );
    return Promise.all(asked);
  }

  #pipeNumber(name: string): number {
    const number = this.#pipes.get(name) ?? this.#pipes.size;
    if (number === PIPES_MAX) throw new Error(`A network has at most ${PIPES_MAX} pipes.`);
    this.#pipes.set(name, number);
    return number;
  }
}
