/** Mirrored topics in the HTTP API. */

import { mirrorOf } from "../../../../core/metadata/mirrors.ts";
import { mirrorStatus } from "../../../../core/model/mirror-status.ts";
import type { Exchange } from "../../exchange.ts";
import { type Mirror, MirrorPage, PageQuery } from "../contract.ts";
import { pageOf } from "../paging.ts";
import { type Route, route } from "../route.ts";

export const MIRROR_ROUTES: readonly Route[] = [
  route({
    method: "GET",
    path: "/mirrors",
    api: "admin",
    name: "listMirrors",
    summary: "List the mirrored, promoted and demoted topics by name",
    query: PageQuery,
    response: MirrorPage,
    handle: async ({ exchange, gateway, query }) => {
      const all = await gateway.withLocalAdmin(exchange.caller, (admin) => admin.describeMirrors());
      const [mirrors, page] = pageOf(all, query);
      return { mirrors, ...page };
    },
  }),
];

/** Reads this broker's metadata, so that topics and problems can be listed without a controller. */
export function mirrorsAmong(
  { broker, context }: Exchange,
  topics: readonly { readonly id: string; readonly name: string }[],
): readonly Mirror[] {
  if (!broker.allows("describe", "cluster")) return [];
  const image = broker.image();
  const nowMs = context.ports.clock.wallMs();
  return topics.flatMap(({ id, name }) => {
    const mark = mirrorOf(image, id);
    return mark === undefined ? [] : [{ topic: name, ...mirrorStatus(mark, nowMs) }];
  });
}
