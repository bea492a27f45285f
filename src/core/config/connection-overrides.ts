import { splitList } from "./definitions.ts";
import { refuse } from "./refuse.ts";

const KEY = "max.connections.per.ip.overrides";

/** The connection limit of each host name or IP address. Throws INVALID_CONFIG. */
export function connectionOverrides(
  properties: ReadonlyMap<string, string>,
): ReadonlyMap<string, number> {
  return new Map(
    splitList(properties.get(KEY) ?? "").map((part) => {
      const match = /^\[?([\w%.:-]+)\]?\s*:\s*\+?(\d{1,10})$/.exec(part);
      if (match === null) refuse(KEY, part, "host:count, with a host name or an IP address");
      return [match[1] as string, Number(match[2])] as const;
    }),
  );
}
