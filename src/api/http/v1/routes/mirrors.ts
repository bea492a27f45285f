/** Mirrored topics in the HTTP API. */

import { PageQuery } from "../contract.ts";
import { pageOf } from "../paging.ts";
import { type Route, route } from "../route.ts";
import { MirrorPage, UncopiedPage } from "../topics-contract.ts";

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
  route({
    method: "GET",
    path: "/mirrors/uncopied",
    api: "admin",
    name: "listUncopied",
    summary: "List all that should be mirrored and is not, the oldest first",
    query: PageQuery,
    response: UncopiedPage,
    handle: async ({ exchange, gateway, query }) => {
      const all = await gateway.withLocalAdmin(exchange.caller, (admin) =>
        admin.describeUncopied(),
      );
      const [uncopied, page] = pageOf(all, query);
      return { uncopied, ...page };
    },
  }),
];
