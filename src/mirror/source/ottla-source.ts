/** What only an Ottla source can tell. It travels in tagged fields, which other sources ignore. */
import { text } from "../../core/base/bytes.ts";
import type { RequestInputs } from "../../core/kafka-wire/messages.ts";
import type { SourceCut, TakeCut } from "../../core/metadata/mirror-cuts.ts";
import type { SourceMark } from "../../core/metadata/mirrors.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { TopicId } from "../../core/model/ids.ts";
import { sourceError } from "./core/responses.ts";
import type { MirrorSource } from "./source.ts";

/** One attempt. */
export async function takeSourceCut(
  source: MirrorSource,
  { attempt, excluded }: TakeCut,
): Promise<readonly SourceCut[]> {
  const { cut } = await describeCluster(source, {
    cutAttempt: attempt,
    cutExcludes: [...excluded],
  });
  if (cut === null) throw needsOttla("--consistent");
  return JSON.parse(text(cut));
}

/** The topics that the source has mirrored, by their ids there. Undefined for Kafka. */
export type SourceMarks = ReadonlyMap<TopicId, SourceMark> | undefined;

export async function sourceMarks(source: MirrorSource): Promise<SourceMarks> {
  const { mirrors } = await describeCluster(source, { includeMirrors: true });
  return mirrors === null ? undefined : new Map(JSON.parse(text(mirrors)));
}

export function needsOttla(feature: string): OttlaError {
  return new OttlaError("UNSUPPORTED_VERSION", `${feature} needs a source that runs Ottla`);
}

async function describeCluster(
  source: MirrorSource,
  tags: Partial<RequestInputs["DescribeCluster"]>,
) {
  const plain = { includeClusterAuthorizedOperations: false, includeFencedBrokers: false };
  const response = await source
    .ask("any", "DescribeCluster", () => ({ ...plain, ...tags }))
    .catch((thrown) => {
      if (toOttlaError(thrown).code !== "UNSUPPORTED_VERSION") throw thrown;
    });
  // Kafka before 2.8 lacks the request.
  if (response === undefined) return { cut: null, mirrors: null };
  if (response.errorCode === 0) return response;
  const { code, message } = sourceError(response.errorCode, "describe its cluster");
  throw new OttlaError(
    code,
    response.errorMessage ? `on the source: ${response.errorMessage}` : message,
  );
}
