/** nanoid and uuid keep random bytes and the last timestamp in their modules, which outlive a run. */
import { currentGuest } from "./guest.ts";
import type { SourceProbe } from "./probes.ts";

const NANOID = /\/node_modules\/nanoid[^/]*\/index\.c?js$/;
const uuid = (names: string): RegExp => new RegExp(`/node_modules/uuid[^/]*/.*/(${names})\\.js$`);

/** Each pool is emptied before it is used, so every id takes new bytes from its own process. */
export const ID_LIBRARY_PROBES: readonly SourceProbe[] = [
  // nanoid 3 to 5
  { file: NANOID, statement: /if \(!pool \|\|/, expression: "pool = undefined" },
  // nanoid 6
  {
    file: NANOID,
    statement: /if \(poolOffset \+ size >/,
    expression: "poolOffset = pool.length, poolNext = 0",
  },
  // uuid up to 13
  { file: uuid("rng"), statement: /if \(poolPtr >/, expression: "poolPtr = rnds8Pool.length" },
  {
    file: uuid("v4"),
    statement: /if \((_?native[\w.]*)\.randomUUID/,
    expression: "$call($1)",
    onValue: (native) => Object.assign(native, { randomUUID: () => crypto.randomUUID() }),
  },
  // uuid up to 10
  perProcess(uuid("v1"), /let i = .*buf && offset/, {
    _nodeId: undefined,
    _clockseq: undefined,
    _lastMSecs: 0,
    _lastNSecs: 0,
  }),
  perProcess(uuid("v7"), /let i = .*buf && offset/, { _seqLow: null, _seqHigh: null, _msecs: 0 }),
  // uuid from 11
  perProcess(
    uuid("v1|v7"),
    /updateV\dState\(_state/,
    Object.fromEntries(
      ["msecs", "nsecs", "seq", "node", "clockseq"].map((name) => [`_state.${name}`, undefined]),
    ),
  ),
  ...[/\(defaultGenerator \|\|.*generate\(/, /\(defaultGenerator \|\|.*generateV4\(/].map(
    (statement) =>
      perProcess(/\/node_modules\/uuidv7\/dist\/index\.c?js$/, statement, {
        defaultGenerator: undefined,
      }),
  ),
];

interface Copies {
  /** The guest whose values the variables have. `OUTSIDE` stands for other code. */
  owner: object;
  readonly byOwner: WeakMap<object, object>;
}

const OUTSIDE = {};
/** By script id. */
const modules = new Map<unknown, Copies>();

/**
 * Gives each process its own values of a module's variables, as if it had loaded the module itself.
 */
function perProcess(
  file: RegExp,
  statement: RegExp,
  initial: Readonly<Record<string, unknown>>,
): SourceProbe {
  const variables = `[${Object.keys(initial).join()}]`;
  return {
    file,
    statement,
    expression: `${variables} = $call($script, ${variables})`,
    onValue(module, values) {
      const copies = modules.get(module) ?? { owner: OUTSIDE, byOwner: new WeakMap() };
      modules.set(module, copies);
      copies.byOwner.set(copies.owner, values);
      copies.owner = currentGuest() ?? OUTSIDE;
      return copies.byOwner.get(copies.owner) ?? Object.values(initial);
    },
  };
}
