/** The `--dry-run` of the commands that delete a topic or end a hold. */
import {
  type Inspector,
  previewLoss,
  type Removal,
  requireSameTopic,
} from "../../api/services/inspect/topic-losses.ts";
import type { Admin, CallOptions } from "../../client/index.ts";
import type { OutputOptions } from "../common.ts";
import { writeJson, writeLine } from "../output.ts";

/** A refusal would be audited, although the user asked only about a topic. */
export async function ownRights(admin: Admin, call: CallOptions = {}): Promise<Inspector["may"]> {
  const { aclsEnforced, host, principal } = await admin.whoAmI(call);
  return async (operation, resourceType, resourceName) => {
    const question = { principal, host, operation, resourceType, resourceName };
    return !aclsEnforced || (await admin.explainAcl(question, call)).allowed;
  };
}

export async function printLosses(
  admin: Admin,
  name: string,
  removal: Removal,
  options: OutputOptions & { readonly id?: string },
): Promise<void> {
  const [topic] = await admin.describeTopics([name]);
  requireSameTopic(topic!, options.id);
  const { id, losses } = await previewLoss({ admin, may: await ownRights(admin) }, topic!, removal);
  if (options.output === "json") return await writeJson({ name, id, dryRun: true, losses });
  const action = removal.of === "hold" ? "ending the hold on" : "deleting";
  const lost = losses.length === 0 ? " only its settings" : ":";
  await writeLine(`dry run: ${action} topic ${name} (id ${id}) would lose${lost}`);
  for (const { sentence } of losses) await writeLine(`  ${sentence}`);
}
