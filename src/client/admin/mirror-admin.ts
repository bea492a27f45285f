/** The Admin's view of mirrored topics. Only `ottla mirror` changes them. */

import { type MirrorStatus, mirrorStatus } from "../../core/model/mirror-status.ts";
import { listUncopied, type MirrorsState, type Uncopied } from "../../core/model/uncopied.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import type { CallOptions as Call } from "../cluster/transport.ts";

export interface MirrorDescription extends MirrorStatus {
  readonly topic: string;
}

export async function describeMirrors(
  cluster: ClusterClient,
  call: Call,
): Promise<readonly MirrorDescription[]> {
  const { mirrors, nowMs } = await readMirrors(cluster, call);
  return mirrors.map((mirror) => ({ topic: mirror.name, ...mirrorStatus(mirror, nowMs) }));
}

export async function describeUncopied(
  cluster: ClusterClient,
  call: Call,
): Promise<readonly Uncopied[]> {
  return listUncopied(await readMirrors(cluster, call));
}

async function readMirrors(cluster: ClusterClient, call: Call): Promise<MirrorsState> {
  return (await cluster.find("DescribeMirrors", {}, { ...call, hedge: true })) as MirrorsState;
}
