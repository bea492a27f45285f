/** On a value of 40 characters or more, this filter takes billions of steps and little memory. */
export const RUNAWAY_FILTER: string = `cel.bind(l, text.split(""), ${"l.all(a, ".repeat(6)}true${")".repeat(7)}`;
