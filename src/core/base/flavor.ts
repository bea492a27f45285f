/**
 * A flavored type keeps two kinds of number apart without casts. An `Offset` is not assignable to a
 * `Term`, but a plain number such as `offset + 1` is assignable to `Offset`. A branded type would
 * need a cast after every arithmetic step, and casts hide real mistakes.
 */
export type Flavor<Base, Name extends string> = Base & { readonly __flavor?: Name };
