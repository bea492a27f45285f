/** Connects a broker's replicas to the object store. */
import type { BrokerConfig } from "../../../core/config/broker-config.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import { type RemoteSettings, remoteSettingsOf } from "../../../core/metadata/remote-settings.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { RemotePart, RemotePartOwner, RemoteTier } from "../../replication/remote-part.ts";
import type { ReplicaName } from "../../storage/log-api.ts";
import { Bucket } from "../bucket.ts";
import { RemotePartition } from "./remote-partition.ts";
import { StoreReads } from "./store-reads.ts";

export interface RemoteReaderOptions {
  readonly config: Pick<BrokerConfig, "nodeId" | "properties">;
  readonly image: () => MetadataImage;
  /** As `MetadataBarrier.pass`. */
  readonly catchUp: () => Promise<boolean>;
}

export class RemoteReader implements RemoteTier {
  readonly #options: RemoteReaderOptions;
  readonly #store: StoreReads;
  #settings: { readonly of: MetadataImage["configs"]; readonly value: RemoteSettings } | undefined;

  constructor(ports: Ports, options: RemoteReaderOptions) {
    const { objects, codecs, meter } = ports;
    this.#options = options;
    this.#store = new StoreReads(ports, {
      settings: () => this.settings(),
      catchUp: options.catchUp,
      bucket: () => {
        const { clusterId } = options.image();
        if (objects === undefined || clusterId === undefined) return undefined;
        return new Bucket(objects, clusterId, codecs.crc32c);
      },
    });
    // An alert sees the first increase only if the series existed before.
    if (objects !== undefined) meter.count("ottla_remote_damaged_reads_total", {}, 0);
  }

  get hasStore(): boolean {
    return this.#store.ports.objects !== undefined;
  }

  get isVerified(): boolean {
    const { objects } = this.#store.ports;
    return objects !== undefined && objects.isVerified !== false;
  }

  settings(): RemoteSettings {
    const image = this.#options.image();
    if (this.#settings?.of !== image.configs) {
      this.#settings = { of: image.configs, value: remoteSettingsOf(image, this.#options.config) };
    }
    return this.#settings.value;
  }

  open(name: ReplicaName, owner: RemotePartOwner): RemotePart {
    return new RemotePartition(this.#store, name, owner);
  }

  close(): void {
    this.#store.close();
  }
}
