/**
 * A broker's authorizer. It keeps decisions and views until the ACLs or the sources of
 * dead letters change, and announces changes.
 */

import type { MetadataImage } from "../../../core/metadata/image.ts";
import { type LetterOrigins, letterOriginsOf } from "../../../core/metadata/letter-origins.ts";
import { type Acls, WILDCARD } from "../../../core/security/acl/binding.ts";
import type { AclPolicy, AclRequester } from "../../../core/security/acl/decide.ts";
import { coversHost } from "../../../core/security/acl/host.ts";
import { identityKey } from "../../../core/security/identity.ts";
import { Decisions } from "./decisions.ts";
import { viewOf } from "./view.ts";

export interface AuthorizerOptions extends AclPolicy {
  /** `authorizer.mode`: `audit` allows everything, and logs what `enforce` would deny. */
  readonly mode: "enforce" | "audit";
  /** Whether some listener reads groups from tokens. */
  readonly hasGroupsClaim?: boolean;
}

export interface MetadataSource {
  image(): MetadataImage;
  /** False while a starting broker may still have ACLs that were replaced long ago. */
  isCurrent(): boolean;
}

/** What decisions depend on. */
interface Basis {
  readonly acls: Acls;
  readonly letters: LetterOrigins;
}

/** Beyond this many cached decisions, requesters and their groups, the cache starts again. */
export const CACHED_COUNT = 500_000;

export class Authorizer {
  readonly options: AuthorizerOptions;
  readonly metadata: MetadataSource;
  readonly #listeners = new Set<() => void>();
  /** By the ACL hosts that cover the client's address, then by `identityKey`. */
  readonly #decisions = new Map<string, Map<string, Decisions>>();
  #views = new WeakMap<Decisions, MetadataImage>();
  #viewed: MetadataImage | undefined;
  #basis: Basis | undefined;
  #announced: Basis | undefined;
  /** The image that `#basis` was last compared with. */
  #compared: MetadataImage | undefined;
  #namedHosts: readonly string[] = [];
  /** The key in `#decisions` of each client address. */
  readonly #hostKeys = new Map<string, string>();
  #cachedCount = 0;

  constructor(options: AuthorizerOptions, metadata: MetadataSource) {
    this.options = options;
    this.metadata = metadata;
  }

  decisionsOf(requester: AclRequester): Decisions {
    const { groups, host: address, principal } = requester;
    const identity = identityKey(requester);
    const { acls, letters } = this.#currentBasis();
    if (this.#cachedCount > CACHED_COUNT) this.#reset(acls);
    const host = this.#keyOf(address);
    const known = this.#decisions.get(host)?.get(identity);
    if (known !== undefined) return known;
    const count = (): void => void this.#cachedCount++;
    const decisions = new Decisions(
      acls,
      this.options,
      { principal, groups, host: address },
      count,
      letters,
    );
    this.#decisions.set(host, (this.#decisions.get(host) ?? new Map()).set(identity, decisions));
    this.#cachedCount += 1 + (groups?.length ?? 0);
    return decisions;
  }

  /** Returns the same object until the metadata changes, so that listeners can cache by it. */
  viewOf(requester: AclRequester): MetadataImage {
    const image = this.metadata.image();
    if (image !== this.#viewed) this.#views = new WeakMap();
    this.#viewed = image;
    const decisions = this.decisionsOf(requester);
    const view = this.#views.get(decisions) ?? viewOf(image, decisions);
    this.#views.set(decisions, view);
    return view;
  }

  /** Returns a function that unsubscribes. */
  onAclsChanged(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Must be called in the turn that publishes an image, so that no stream outlives its right. */
  onMetadata(): void {
    const basis = this.#currentBasis();
    if (basis === this.#announced) return;
    this.#announced = basis;
    for (const listener of [...this.#listeners]) listener();
  }

  /** Returns the same object until a decision may have changed. */
  #currentBasis(): Basis {
    const image = this.metadata.image();
    const known = this.#basis;
    const before = this.#compared;
    if (known !== undefined && image === before) return known;
    this.#compared = image;
    const { acls, configs, topicIds } = image;
    const hasSameTopics = configs === before?.configs && topicIds === before.topicIds;
    const letters = known !== undefined && hasSameTopics ? known.letters : letterOriginsOf(image);
    if (acls === known?.acls && areSame(letters, known.letters)) return known;
    this.#reset(acls);
    this.#basis = { acls, letters };
    return this.#basis;
  }

  #keyOf(address: string): string {
    if (this.#namedHosts.length === 0) return "";
    let key = this.#hostKeys.get(address);
    if (key === undefined) {
      key = this.#namedHosts.filter((host) => coversHost(host, address)).join();
      this.#hostKeys.set(address, key);
      this.#cachedCount++;
    }
    return key;
  }

  #reset(acls: Acls): void {
    const hosts = new Set([...acls.values()].map(({ host }) => host));
    this.#namedHosts = [...hosts].filter((host) => host !== WILDCARD);
    this.#hostKeys.clear();
    this.#decisions.clear();
    this.#cachedCount = 0;
  }
}

function areSame(left: LetterOrigins, right: LetterOrigins): boolean {
  return left === right || JSON.stringify([...left]) === JSON.stringify([...right]);
}
