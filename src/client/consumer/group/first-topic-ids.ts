/** The id that each topic had when the consumer first saw it. Another id means that it was created again. */

/** Far more names than a cluster has at once. Beyond it, the one that was seen longest ago is forgotten. */
const TOPICS_COUNT = 100_000;

export class FirstTopicIds {
  readonly #ids = new Map<string, string>();
  #clusterId = "";

  /** Notes the id, unless it has one. Returns whether that is another, so that every topic is new. */
  seeCluster(id: string): boolean {
    this.#clusterId ||= id;
    return id !== "" && id !== this.#clusterId;
  }

  /** A new subscription begins in whichever cluster answers next. */
  forgetCluster(): void {
    this.#clusterId = "";
  }

  /** Notes the id, unless the name has one. Returns whether the name first had another. */
  see(name: string, id: string): boolean {
    if (id === "") return false;
    const first = this.#ids.get(name) ?? id;
    this.#ids.delete(name);
    this.#ids.set(name, first);
    if (this.#ids.size > TOPICS_COUNT) this.#ids.delete(this.#ids.keys().next().value as string);
    return first !== id;
  }
}
