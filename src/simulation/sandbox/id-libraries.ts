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
    expression: "$1",
    onValue: (native) => Object.assign(native, { randomUUID: () => crypto.randomUUID() }),
  },
  // uuid from 11
  {
    file: uuid("v1|v7"),
    statement: /updateV\dState\(_state/,
    expression: "_state",
    onValue: switchState,
  },
];

interface Copies {
  /** The guest whose values the object has. The object itself stands for code outside a simulation. */
  owner: object;
  readonly byOwner: WeakMap<object, object>;
}

const states = new WeakMap<object, Copies>();

/** Gives each process its own values in a module's object, as if it had loaded the module itself. */
function switchState(state: object): void {
  const copies = states.get(state) ?? { owner: state, byOwner: new WeakMap() };
  states.set(state, copies);
  copies.byOwner.set(copies.owner, { ...state });
  copies.owner = currentGuest() ?? state;
  for (const key of Object.keys(state)) Reflect.deleteProperty(state, key);
  Object.assign(state, copies.byOwner.get(copies.owner));
}
