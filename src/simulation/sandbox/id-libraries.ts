/** Id libraries keep random bytes, counters and the last timestamp in their modules, which outlive a run. */
import { currentGuest } from "./guest.ts";
import type { SourceProbe } from "./probes.ts";

const NANOID = /\/node_modules\/nanoid[^/]*\/index\.c?js$/;
const CUID2 = /\/node_modules\/@paralleldrive\/cuid2\/src\/index\.js$/;
const BSON = /\/node_modules\/bson[^/]*\/lib\/bson[\w.]*js$/;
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
  // cuid2 hashes a counter and a fingerprint that each generator drew when it was created.
  {
    file: CUID2,
    statement: /return bufToBigInt\(sha3\(/,
    expression: "input = crypto.randomUUID()",
  },
  // cuid2 2 saves Math.random when it loads.
  { file: CUID2, statement: /alphabet\[Math.floor\(random\(/, expression: "random = Math.random" },
  // cuid2 3
  perProcess(CUID2, /if \(!initialized\)/, { initialized: undefined }),
  // bson 5 and 6 have a variable, and bson 7 has a static field.
  ...Object.entries({ let: "PROCESS_UNIQUE", static: "ObjectId.PROCESS_UNIQUE" }).map(
    ([keyword, name]) =>
      perProcess(
        BSON,
        new RegExp(`return \\(ObjectId.index =(?<=${keyword} PROCESS_UNIQUE.*)`, "s"),
        {
          "ObjectId.index": 0,
          get [name](): Uint8Array {
            return crypto.getRandomValues(new Uint8Array(5));
          },
        },
      ),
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
