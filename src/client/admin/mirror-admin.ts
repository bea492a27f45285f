/** The Admin's view of mirrored topics. Only `ottla mirror` changes them. */
import { toOttlaError } from "../../core/model/errors.ts";
import { type MirrorStatus, mirrorStatus } from "../../core/model/mirror-status.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import type { CallOptions as Call } from "../cluster/transport.ts";

export interface MirrorDescription extends MirrorStatus {
  readonly topic: string;
}

export async function describeMirrors(
  cluster: ClusterClient,
  call: Call,
): Promise<readonly MirrorDescription[]> {
  try {
    const { mirrors, nowMs } = await cluster.find("DescribeMirrors", {}, { ...call, hedge: true });
    return mirrors.map((mirror) => ({
      topic: mirror.name,
      ...mirrorStatus(mirror as typeof mirror & Pick<MirrorStatus, "state">, nowMs),
    }));
  } catch (thrown) {
    // A cluster with an older broker or a lower metadata.version cannot have mirrors.
    if (toOttlaError(thrown).code === "UNSUPPORTED_VERSION") return [];
    throw thrown;
  }
}
