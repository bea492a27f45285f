/**
 * Packs proposals into record batches. A batch ends only between two proposals, never inside one. A
 * marker, and a proposal that is part of a transaction, get a batch of their own.
 */
import {
  type Proposal,
  type ProposingProducer,
  proposalBytes,
} from "../../core/coordinator/proposal-queue.ts";
import type { Compression } from "../../core/model/compression.ts";
import { NONE } from "../../core/model/ids.ts";
import { LIMITS } from "../../core/model/limits.ts";
import {
  BATCH_HEADER_BYTES,
  readBatchHeader,
  withTransactional,
  writeBatchHeader,
} from "../../core/record/batch.ts";
import { buildMarker } from "../../core/record/markers.ts";
import { BatchBuilder } from "../../core/record/records.ts";
import type { Ports } from "../../ports/ports.ts";

/** Proposals share a batch up to this size. A larger proposal gets a batch of its own. */
const BATCH_BYTES = 64 * 1024;
const NO_HEADERS: readonly never[] = [];
const NO_PRODUCER = { producerId: NONE, producerEpoch: NONE };

interface Draft {
  readonly builder: BatchBuilder;
  readonly producer: ProposingProducer | undefined;
}

/** Returns batches that have no offsets yet. */
export async function sealBatches(
  proposals: readonly Proposal[],
  { codecs, clock }: Pick<Ports, "codecs" | "clock">,
  codec: Compression,
): Promise<readonly Uint8Array[]> {
  const drafts: (Draft | Uint8Array)[] = [];
  const timestamp = clock.wallMs();
  let shared: BatchBuilder | undefined;
  for (const proposal of proposals) {
    const { marker, producer } = proposal;
    if (marker !== undefined) {
      drafts.push(buildMarker(marker, timestamp, codecs.crc32c).bytes);
      shared = undefined;
      continue;
    }
    const size = proposalBytes(proposal);
    let builder = producer === undefined ? shared : undefined;
    if (builder === undefined || builder.sizeBytes + size > BATCH_BYTES) {
      builder = new BatchBuilder(256 + size);
      drafts.push({ builder, producer });
    }
    shared = producer === undefined ? builder : undefined;
    for (const { key, value } of proposal) builder.appendFields(timestamp, key, value, NO_HEADERS);
  }
  const sealed: Uint8Array[] = [];
  for (const draft of drafts) {
    if (draft instanceof Uint8Array) sealed.push(draft);
    else if (codec === "none") sealed.push(seal(draft, codecs.crc32c));
    else {
      const compressed = await codecs.compress(codec, draft.builder.section());
      // Compression can enlarge its input, and a batch over the limit could not be replicated.
      const fits = BATCH_HEADER_BYTES + compressed.length <= LIMITS.batchBytes;
      sealed.push(seal(draft, codecs.crc32c, fits ? { codec, compressed } : undefined));
    }
  }
  return sealed;
}

/** The coordinator writes each batch once, so a transactional batch needs no sequence number. */
function seal(
  { builder, producer }: Draft,
  crc32c: (bytes: Uint8Array) => number,
  section: { readonly codec: Compression; readonly compressed?: Uint8Array } = { codec: "none" },
): Uint8Array {
  const { producerId, producerEpoch } = producer ?? NO_PRODUCER;
  const bytes = builder.seal({ ...section, producerId, producerEpoch, baseSequence: NONE, crc32c });
  if (producer !== undefined) {
    writeBatchHeader(bytes, withTransactional(readBatchHeader(bytes), true), crc32c);
  }
  return bytes;
}
