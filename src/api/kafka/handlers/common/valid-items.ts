/** Per-item results for the requests that change ACLs, SCRAM credentials and client quotas. */
import type { ItemError } from "../../../../core/metadata/commands.ts";
import { SECURITY_LIMITS } from "../../../../core/security/limits.ts";
import { refusalOf, settled } from "./admin-requests.ts";

/**
 * Parses each item, and sends the valid ones in one call. Returns a result for every item, in order.
 * An error of the whole call, such as a missing right, becomes the result of every item.
 */
export async function askForValid<Item, Valid, Result>(
  items: readonly Item[],
  parse: (item: Item) => Valid,
  refused: (error: ItemError) => NoInfer<Result>,
  ask: (valid: readonly Valid[]) => Promise<readonly Result[]>,
): Promise<readonly Result[]> {
  const most = SECURITY_LIMITS.itemsPerRequestCount;
  if (items.length > most) {
    const tooMany = refused({
      code: "POLICY_VIOLATION",
      message: `the limit is ${most} items per request`,
    });
    return items.map(() => tooMany);
  }
  const valid: Valid[] = [];
  const errors = items.map((item) => {
    try {
      valid.push(parse(item));
      return undefined;
    } catch (thrown) {
      return refusalOf(thrown);
    }
  });
  const reply = await settled(ask(valid));
  if ("error" in reply) return items.map(() => refused(reply.error));
  let next = 0;
  return errors.map((error) => (error ? refused(error) : (reply.value[next++] as Result)));
}
