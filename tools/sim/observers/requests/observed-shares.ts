/** Reports each share fetch and acknowledgement to the invariants, as it enters and leaves the broker. */
import type { ListenerApi } from "../../../../src/server/access/broker-api.ts";
import type {
  ShareAcknowledgeRequest,
  ShareApi,
  ShareResult,
} from "../../../../src/server/queues/share/share-api.ts";
import type { Incarnation } from "../../../../src/simulation/world/sim-node.ts";
import type { InvariantHooks } from "../observation.ts";

export function observedShares(
  api: ListenerApi,
  incarnation: Incarnation,
  told: InvariantHooks,
): ShareApi {
  const where = { node: incarnation.node.name, boot: incarnation.boot };
  const observe = (request: ShareAcknowledgeRequest): ((result: ShareResult) => void) => {
    const call = { where, request, image: api.image() };
    told.emit("onShareCall", call);
    return (result) => {
      if (incarnation.alive) told.emit("onShareAnswer", call, result, api.image());
    };
  };
  return {
    shareFetch: (request) => {
      const answered = observe(request);
      const fetch = api.shareFetch(request);
      void fetch.done.then(answered);
      return fetch;
    },
    shareAcknowledge: (request) => {
      const answered = observe(request);
      const done = api.shareAcknowledge(request);
      void done.then(answered);
      return done;
    },
  };
}
