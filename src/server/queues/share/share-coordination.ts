/** Assembles a broker's coordinator of share groups, and its links to other brokers. */

import type { Ports } from "../../../ports/ports.ts";
import type { GroupCoordinator } from "../../coordinator/groups/group-coordinator.ts";
import { ShareGroupCoordinator } from "../../coordinator/groups/share-group-coordinator.ts";
import type { Lifecycle } from "../../lifecycle/lifecycle.ts";
import { LetterTopics } from "./letter-topics.ts";
import { ShareLinks, type ShareLinksOptions } from "./share-links.ts";

export interface ShareCoordinationOptions extends Pick<ShareLinksOptions, "produce"> {
  readonly lifecycle: Lifecycle;
  readonly groups: GroupCoordinator;
}

export class ShareCoordination {
  readonly coordinator: ShareGroupCoordinator;
  readonly links: ShareLinks;

  constructor(ports: Ports, { groups, lifecycle, produce }: ShareCoordinationOptions) {
    const { config, leaderHere, loader } = lifecycle;
    const { interBrokerListenerName, nodeId: self } = config;
    const common = { self, image: () => loader.image, interBrokerListenerName, groups };
    this.coordinator = new ShareGroupCoordinator(ports, { ...common, leaderHere });
    this.links = new ShareLinks(ports, {
      ...common,
      coordinator: this.coordinator,
      letterTopics: new LetterTopics(lifecycle),
      produce,
    });
    lifecycle.onSharesStream = (stream) => this.links.accept(stream);
    loader.subscribe(() => this.links.onMetadata());
  }
}
