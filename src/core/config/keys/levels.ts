/**
 * The `metadata.version` from which a key may be stored. An older broker would not apply it,
 * and would refuse it when it restores or recreates the topic.
 */

import {
  ACKS_ONE_METADATA_VERSION,
  CLOSED_PEERS_METADATA_VERSION,
  DEAD_LETTERS_METADATA_VERSION,
  requireMetadataVersion,
  SCHEMA_DEMANDS_METADATA_VERSION,
} from "../../model/metadata-version.ts";
import { demandedPartOf } from "../../model/schema-demand.ts";
import { isLetterKey } from "../letter-keys.ts";
import { REMOVED_IDS } from "../security/removed-brokers.ts";

/** Throws UNSUPPORTED_VERSION if a cluster at `level` cannot store the setting yet. */
export function requireStorable(level: number, key: string): void {
  requireMetadataVersion(level, levelOfKey(key), key);
}

/** 0 for a key that every supported level can store. */
export function levelOfKey(key: string): number {
  if (key === REMOVED_IDS) return CLOSED_PEERS_METADATA_VERSION;
  if (isLetterKey(key)) return DEAD_LETTERS_METADATA_VERSION;
  if (key === "leader.acks.enable") return ACKS_ONE_METADATA_VERSION;
  if (demandedPartOf(key) !== undefined) return SCHEMA_DEMANDS_METADATA_VERSION;
  return 0;
}
