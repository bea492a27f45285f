/**
 * The share group operations that the group's coordinator serves. Errors are returned in the result,
 * never thrown. Below `metadata.version` 6 the error is UNSUPPORTED_VERSION.
 */
import type {
  AlteredShareOffsets,
  AlterShareGroupOffsets,
  DeletedShareOffsets,
  DeleteShareGroupOffsets,
  DescribedShareGroup,
  DescribedShareOffsets,
  DescribeShareGroupOffsets,
  ShareGroupHeartbeat,
  ShareGroupHeartbeatResult,
} from "../../../core/group/share/calls.ts";

export interface ShareGroupApi {
  /** `watchGroup` reports when the assignment changes, so that members can heartbeat at once. */
  shareGroupHeartbeat(request: ShareGroupHeartbeat): Promise<ShareGroupHeartbeatResult>;
  shareGroupDescribe(groupIds: readonly string[]): Promise<readonly DescribedShareGroup[]>;
  /** Asks the partitions' leaders for their end offsets, which takes at most about a second. */
  describeShareGroupOffsets(request: DescribeShareGroupOffsets): Promise<DescribedShareOffsets>;
  /** Creates the group if it does not exist. A group with members gets NON_EMPTY_GROUP. */
  alterShareGroupOffsets(request: AlterShareGroupOffsets): Promise<AlteredShareOffsets>;
  /** A group with members gets NON_EMPTY_GROUP. */
  deleteShareGroupOffsets(request: DeleteShareGroupOffsets): Promise<DeletedShareOffsets>;
}
