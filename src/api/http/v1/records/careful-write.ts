/** The parameter `careful`, with which the broker refuses a write that is probably a mistake. */
import { utf8 } from "../../../../core/base/bytes.ts";
import { toOttlaError } from "../../../../core/model/errors.ts";
import {
  missingTopicDoubt,
  pastTimeDoubt,
  refuseDoubts,
} from "../../../../core/model/write-doubts.ts";
import { latestOf, resolveAlias } from "../../../../core/registry/queries.ts";
import { SCHEMA_ID_HEADERS, unframe } from "../../../../schema/framing.ts";
import type { Gateway } from "../../../services/gateway/gateway.ts";
import type { PlainRecord, ProduceRequest } from "../../../services/gateway/produce.ts";
import type { Exchange } from "../../exchange.ts";
import { openRegistry } from "../routes/subjects.ts";
import type { Part } from "./record-decoder.ts";

/** Call it after a schema has encoded the records. Rejects with CONFIRMATION_REQUIRED. */
export async function refuseLikelyMistakes(
  exchange: Exchange,
  gateway: Gateway,
  { caller, records, schedule, topic }: ProduceRequest,
): Promise<void> {
  const missing = await gateway.topic(caller, topic).then(
    () => undefined,
    (thrown: unknown) => {
      if (toOttlaError(thrown).code !== "UNKNOWN_TOPIC_OR_PARTITION") throw thrown;
      return missingTopicDoubt(topic);
    },
  );
  // A write that is refused anyway needs no question.
  const refusal = records[0] && gateway.recordCheck(caller, topic)(records[0], 0);
  if (refusal?.code === "TOPIC_AUTHORIZATION_FAILED") throw refusal;
  const deliverAt = schedule?.deliverAt === undefined ? undefined : Number(schedule.deliverAt);
  refuseDoubts([
    missing,
    pastTimeDoubt(deliverAt, gateway.ports.clock.wallMs()),
    ...(await schemaDoubts(exchange, topic, records)),
  ]);
}

export async function schemaDoubts(
  exchange: Exchange,
  topic: string,
  records: readonly PlainRecord[],
): Promise<readonly (string | undefined)[]> {
  const parts = (["key", "value"] as const).filter((part) =>
    records.some((record) => lacksSchema(record, part)),
  );
  if (parts.length === 0 || !exchange.context.names.includes("registry")) return [];
  const { session } = await openRegistry(exchange);
  const state = await session.current().catch(() => undefined);
  if (state === undefined) {
    return [
      `the schema registry does not answer, so it is unknown whether ${topic} needs a schema, and the record has none`,
    ];
  }
  return parts.map((part) => {
    const subject = `${topic}-${part}`;
    // The answer must not reveal whether a hidden subject exists.
    if (!session.rights.lists(subject)) {
      return `you may not see whether the subject ${subject} exists, and the ${part} has no schema`;
    }
    if (latestOf(state, resolveAlias(state, subject)) === undefined) return undefined;
    return `the ${part} is not encoded with the subject ${subject}, so consumers that expect its schema will fail`;
  });
}

function lacksSchema(record: PlainRecord, part: Part): boolean {
  const data = record[part];
  if (data === null || record.headers?.some(({ key }) => key === SCHEMA_ID_HEADERS[part])) {
    return false;
  }
  return unframe(typeof data === "string" ? utf8(data.slice(0, 32)) : data) === undefined;
}
