/** Stores what a running broker's heartbeats say about it, once the cluster's level allows that. */
import { type BrokerLabels, labelsOf } from "../../broker-labels.ts";
import type { MetadataImage } from "../../image.ts";
import { storableAt } from "../../record-codec.ts";
import type { BrokerChangeRecord, MetadataRecord } from "../../records.ts";
import type { Heartbeat } from "../../session-messages.ts";

/** Stores a running broker's labels after an upgrade, so that it need not restart again. */
export function decideLabels(
  image: MetadataImage,
  heartbeat: Pick<Heartbeat, "brokerId" | "brokerEpoch"> & BrokerLabels,
): readonly MetadataRecord[] {
  const { brokerId, brokerEpoch } = heartbeat;
  const broker = image.brokers.get(brokerId);
  if (broker?.epoch !== brokerEpoch) return [];
  const record = storableAt<BrokerChangeRecord>(image.metadataVersion, {
    type: "broker-change",
    brokerId,
    brokerEpoch,
    ...labelsOf(heartbeat, broker),
  });
  return Object.keys(labelsOf(record)).length > 0 ? [record] : [];
}

/** A registration has no profile, so the broker sends it in its heartbeats until it is stored. */
export function decideProfile(
  image: MetadataImage,
  { brokerId, brokerEpoch, profile }: Pick<Heartbeat, "brokerId" | "brokerEpoch" | "profile">,
): readonly MetadataRecord[] {
  const broker = image.brokers.get(brokerId);
  if (profile === undefined) return [];
  if (broker?.epoch !== brokerEpoch || broker.profile !== undefined) return [];
  return [{ type: "broker-change", brokerId, brokerEpoch, profile }];
}
