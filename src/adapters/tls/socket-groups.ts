/** Sockets in the order of their arrival, grouped so that one busy address cannot crowd out others. */
export class SocketGroups<Socket> {
  /** No group is empty. The group with the latest arrival is last. */
  readonly #groups = new Map<string, Socket[]>();
  readonly #keys = new Map<Socket, string>();

  get size(): number {
    return this.#keys.size;
  }

  add(socket: Socket, key: string): void {
    const group = this.#groups.get(key) ?? [];
    group.push(socket);
    this.#groups.delete(key);
    this.#groups.set(key, group);
    this.#keys.set(socket, key);
  }

  delete(socket: Socket): void {
    const key = this.#keys.get(socket);
    if (key === undefined) return;
    this.#keys.delete(socket);
    const group = this.#groups.get(key) as Socket[];
    group.splice(group.indexOf(socket), 1);
    if (group.length === 0) this.#groups.delete(key);
  }

  oldestOfLargest(): Socket | undefined {
    let largest: readonly Socket[] = [];
    for (const group of this.#groups.values()) if (group.length > largest.length) largest = group;
    return largest[0];
  }

  newestOfSmallest(): Socket | undefined {
    let smallest: readonly Socket[] | undefined;
    for (const group of this.#groups.values()) {
      if (smallest === undefined || group.length <= smallest.length) smallest = group;
    }
    return smallest?.at(-1);
  }
}
