/** DeleteGroups. */
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import { inTurns } from "../../../../server/concurrency/in-turns.ts";
import type { RequestContext } from "../../handler.ts";
import { errorFields } from "../common/admin-requests.ts";

export async function deleteGroups(
  { groupsNames }: Requests["DeleteGroups"],
  { broker, ports }: RequestContext,
): Promise<ResponseInputs["DeleteGroups"]> {
  const asked = [...new Set(groupsNames)];
  const deleted = await inTurns(ports, asked, (piece) => broker.deleteGroups(piece));
  return {
    results: deleted.map(({ groupId, error }) => ({ groupId, ...errorFields(error) })),
  };
}
