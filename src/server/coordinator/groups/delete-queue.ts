/**
 * Deletes a share group, and ends its pause. A pause is the state of one queue, although it is stored
 * as a setting. The other settings stay, and so does a pause that has no group yet.
 */
import type { GroupError } from "../../../core/group/calls.ts";
import type { AlterConfigResult, AlterConfigs } from "../../../core/metadata/commands.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import { configResource } from "../../../core/metadata/image-configs.ts";
import { toOttlaError } from "../../../core/model/errors.ts";

export interface DeleteQueueOptions {
  readonly image: () => MetadataImage;
  readonly alterConfigs: (
    request: AlterConfigs,
    timeoutMs: number,
  ) => Promise<{ readonly resources: readonly AlterConfigResult[] }>;
}

const PAUSED = "share.paused";
/** Two calls and the deletion must fit into one attempt of a client. */
const CONTROLLER_MS = 3_000;

export async function deleteQueue(
  { alterConfigs, image }: DeleteQueueOptions,
  groupId: string,
  remove: () => Promise<{ readonly error: GroupError | undefined }>,
): Promise<GroupError | undefined> {
  const isPaused = () => image().configs.get(configResource("group", groupId))?.has(PAUSED);
  /** Returns why it failed. */
  const resume = async (validateOnly: boolean): Promise<string | undefined> => {
    const operations = [{ key: PAUSED, operation: "delete" as const, value: null }];
    const resources = [{ resource: "group" as const, name: groupId, operations }];
    try {
      const reply = await alterConfigs({ resources, validateOnly }, CONTROLLER_MS);
      return reply.resources[0]?.error?.message;
    } catch (thrown) {
      return toOttlaError(thrown).message;
    }
  };
  // The pause ends last, because a deletion that is refused must not release any jobs.
  const obstacle = isPaused() ? await resume(true) : undefined;
  if (obstacle !== undefined) {
    const message = `group ${groupId} was not deleted, because its pause cannot be ended now: ${obstacle}`;
    return { code: "COORDINATOR_NOT_AVAILABLE", message };
  }
  const { error } = await remove();
  if (error !== undefined) return error;
  // The controller may know of a pause that has not reached this broker.
  const failure = await resume(false);
  if (failure === undefined || !isPaused()) return undefined;
  const message = `group ${groupId} was deleted, but may still be paused: ${failure}; delete its setting ${PAUSED}`;
  return { code: "INVALID_CONFIG", message, field: PAUSED };
}
