/** Mirrored topics in the HTTP API. */

import { MirrorPage, PageQuery } from "../contract.ts";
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
