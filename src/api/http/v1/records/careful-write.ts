/** The parameter `careful`, with which the broker refuses a write that is probably a mistake. */
import { utf8 } from "../../../../core/base/bytes.ts";
import { toOttlaError } from "../../../../core/model/errors.ts";
import {
  missingTopicDoubt,
  pastTimeDoubt,
  refuseDoubts,
} from "../../../../core/model/write-doubts.ts";
import { latestOf, resolveAlias } from "../../../../core/registry/queries.ts";
import { type Framed, SCHEMA_ID_HEADERS, unframe } from "../../../../schema/framing.ts";
import type { Gateway } from "../../../services/gateway/gateway.ts";
import type { PlainRecord, ProduceRequest } from "../../../services/gateway/produce.ts";
import type { Exchange } from "../../exchange.ts";
import { openRegistry } from "../routes/subjects.ts";
import type { Part } from "./record-decoder.ts";

const PARTS = ["key", "value"] as const;
const SCHEMA_ID_DOUBT =
  "the records name their schemas by id. If the file is from another cluster, the same id can mean another schema here, and consumers then read wrong values without an error. Import it only if it is from this cluster, or if `ottla schema import` has copied its schemas with their ids";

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
  const refusal = records[0] && (await gateway.recordCheck(caller, topic, []))(records[0], 0);
  if (refusal?.code === "TOPIC_AUTHORIZATION_FAILED") throw refusal;
  const deliverAt = schedule?.deliverAt === undefined ? undefined : Number(schedule.deliverAt);
  refuseDoubts([
    missing,
    pastTimeDoubt(deliverAt, gateway.ports.clock.wallMs()),
    ...(await schemaDoubts(exchange, topic, records)),
  ]);
}

/** Each text is the same for every part of a file, so that a client can ask once about all parts. */
export async function importDoubts(
  exchange: Exchange,
  topic: string,
  records: readonly PlainRecord[],
): Promise<string[]> {
  // A dump does not name its registry. A GUID follows from the schema's text, but an id does not.
  const hasIds = PARTS.some((part) =>
    records.some((record) => {
      const framed = record[part] === null ? undefined : frameOf(record, part);
      return framed !== undefined && "id" in framed && framed.id > 0;
    }),
  );
  const doubts = await schemaDoubts(exchange, topic, records);
  return [...(hasIds ? [SCHEMA_ID_DOUBT] : []), ...doubts.filter((each) => each !== undefined)];
}

async function schemaDoubts(
  exchange: Exchange,
  topic: string,
  records: readonly PlainRecord[],
): Promise<readonly (string | undefined)[]> {
  if (!exchange.context.names.includes("registry")) return [];
  // A part that must name a schema is refused or right, so it needs no question.
  const demand = (await exchange.context.gateway()).topicRules(topic)?.schemaDemand;
  const parts = PARTS.filter((part) => demand?.[part] === undefined)
    .map((part) => ({
      part,
      frames: records.flatMap((record) => (record[part] === null ? [] : [frameOf(record, part)])),
    }))
    .filter(({ frames }) => frames.length > 0);
  if (parts.length === 0) return [];
  const { session } = await openRegistry(exchange);
  const state = await session.current().catch(() => undefined);
  if (state === undefined) {
    return [
      `the schema registry does not answer, so it is unknown whether the record has the schema that ${topic} needs`,
    ];
  }
  return parts.map(({ frames, part }) => {
    const subject = `${topic}-${part}`;
    // The answer must not reveal whether a hidden subject exists.
    if (!session.rights.lists(subject)) {
      if (!frames.includes(undefined)) return undefined;
      return `you may not see whether the subject ${subject} exists, and the ${part} has no schema`;
    }
    const name = resolveAlias(state, subject);
    if (latestOf(state, name) === undefined) return undefined;
    const own = new Set(state.versionsOf(name).flatMap(({ guid, id }) => [id, guid]));
    if (frames.every((each) => each && own.has("id" in each ? each.id : each.guid)))
      return undefined;
    return `the ${part} is not encoded with the subject ${subject}, so consumers that expect its schema will fail`;
  });
}

function frameOf(record: PlainRecord, part: Part): Framed | undefined {
  const bytesOf = (data: string | Uint8Array) =>
    typeof data === "string" ? utf8(data.slice(0, 32)) : data;
  const header = record.headers?.findLast(({ key }) => key === SCHEMA_ID_HEADERS[part])?.value;
  return unframe(bytesOf(record[part] ?? ""), header == null ? undefined : bytesOf(header));
}
