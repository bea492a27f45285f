/**
 * Options of BullMQ and other job libraries, and misspellings of Ottla's own. One is refused if the job
 * would otherwise run at the wrong time or too often. A name that may be the application's data, or
 * that is safe to ignore, causes a warning.
 */
import { OttlaError } from "../../core/model/errors.ts";
import { isObject } from "../arguments.ts";
import { warnOnce } from "../check-options.ts";
import { normalizedName } from "../foreign-options.ts";

const ON_RECORD = "on the record";
const OWN_ADVICE = {
  delayMs: `set delayMs ${ON_RECORD}`,
  deliverAt: `set deliverAt ${ON_RECORD}`,
  cron: `set cron and scheduleId ${ON_RECORD}, or use admin.createSchedule()`,
  timeZone: `set timeZone ${ON_RECORD}, together with cron`,
  scheduleId: `set scheduleId ${ON_RECORD}`,
  deduplication: `set deduplication: { id, ttlMs } ${ON_RECORD}`,
} as const;

/**
 * `with cron`: on any other record, the name is more likely the application's data.
 * `as option`: on a record it may be data, and causes a warning.
 */
type Rule = readonly [refused: "always" | "as option" | "with cron" | "never", advice: string];

/** The patterns match names in lower case and without punctuation. The first match counts. */
const RULES: readonly (readonly [names: RegExp, rule: Rule])[] = [
  [/^(?:scheduled(?:at|for)|startat)$/, ["as option", OWN_ADVICE.deliverAt]],
  [/^jobid$/, ["as option", OWN_ADVICE.deduplication]],
  [
    /^(?:deliver|run|start|send|process|execute|perform|scheduled?)(?:at|for)(?:ms)?$|^(?:notbefore|(?:delay|wait)until)$/,
    ["always", OWN_ADVICE.deliverAt],
  ],
  [
    /^delay(?:by|for|time|(?:in)?(?:ms|milli.*|sec.*|min.*|hours))?$|^(?:deliver|run|start|send|process|perform)(?:in|after)(?:ms)?$/,
    ["always", `set delayMs or deliverAt ${ON_RECORD}`],
  ],
  [
    /^(?:repeat|(?:repeat)?every(?:ms)?|cron(?:expression|pattern|time|tab))$/,
    ["always", OWN_ADVICE.cron],
  ],
  [
    /^debounce$/,
    [
      "always",
      `${OWN_ADVICE.deduplication} to keep the first record of an id, or scheduleId with delayMs to keep the last`,
    ],
  ],
  [/dedup|^singletonkey$/, ["always", OWN_ADVICE.deduplication]],
  [/^(?:pattern|schedule|interval(?:ms)?)$/, ["with cron", OWN_ADVICE.cron]],
  [/^(?:tz|utc|zone)$/, ["with cron", OWN_ADVICE.timeZone]],
  [
    /^(?:limit|count|offset|startdate|enddate|currentdate|immediately)$/,
    [
      "with cron",
      "a record with cron recurs from its next matching time until admin.cancelSchedule()",
    ],
  ],
  [/^idempotencykey$/, ["never", OWN_ADVICE.deduplication]],
  [
    /^(?:priority|lifo)$/,
    ["never", "use a topic for each priority, and give the QueueConsumer byPriority: true"],
  ],
  [
    /^(?:(?:max)?attempts|backoff(?:ms)?)$/,
    ["never", "set retry: { attempts, backoffMs } in QueueConsumer.run()"],
  ],
];
/** Containers of such options. */
const NESTED: ReadonlySet<string> = new Set([
  "opts",
  "options",
  "schedule",
  "jobOptions",
  "defaultJobOptions",
]);
const LIKE_CRON = /^(?:@[a-z]+ly|[\d*][^ ]*(?: +[^ ]+){4,5})$/;

/** Bounds the memory of the cache, in case an application computes its keys. */
const CACHED_COUNT = 1_000;
const cache = new Map<string, Rule | undefined>();

/** Throws INVALID_ARGUMENT. A value that asks for nothing, such as `delay: 0`, passes. */
export function checkJobOptions(
  given: object,
  { call, known }: { readonly call: string; readonly known: object },
): void {
  const fields = given as Readonly<Record<string, unknown>>;
  const { cron } = fields;
  const mayBeData = cron === undefined && Object.hasOwn(known, "cron");
  for (const key in fields) {
    // A consumed message has an offset and a partition.
    if (Object.hasOwn(known, key) || (key === "offset" && "partition" in fields)) continue;
    const value = fields[key];
    checkOption(key, value, { call, mayBeData, prefix: "" });
    if (!NESTED.has(key) || !isObject(value)) continue;
    for (const [inner, each] of Object.entries(value)) {
      checkOption(inner, each, { call, mayBeData, prefix: `${key}.` });
    }
  }
}

function checkOption(
  key: string,
  value: unknown,
  {
    call,
    mayBeData,
    prefix,
  }: { readonly call: string; readonly mayBeData: boolean; readonly prefix: string },
): void {
  const rule = ruleOf(key);
  if (rule === undefined || !value || typeof value === "function") return;
  const [refused, advice] = rule;
  const isCron = typeof value === "string" && LIKE_CRON.test(value);
  if (refused === "with cron" && mayBeData && !isCron) return;
  const field = prefix + key.slice(0, 100);
  const problem = `${field} is not an option of ${call}`;
  if (refused === "never" || (refused === "as option" && mayBeData))
    warnOnce(`${problem} and is ignored; ${advice}`);
  else throw new OttlaError("INVALID_ARGUMENT", `${problem}; ${advice}`, { field });
}

function ruleOf(key: string): Rule | undefined {
  if (cache.has(key)) return cache.get(key);
  const name = normalizedName(key);
  const rule = RULES.find(([names]) => names.test(name))?.[1] ?? ruleOfMisspelling(name);
  if (cache.size < CACHED_COUNT) cache.set(key, rule);
  return rule;
}

function ruleOfMisspelling(name: string): Rule | undefined {
  // These words are one letter away from `cron` and `scheduleId`.
  if (/^(?:crop|iron|scheduled)$/.test(name)) return undefined;
  const found = Object.entries(OWN_ADVICE).find(([own]) => isOneEditAway(name, own.toLowerCase()));
  return found && [found[0] === "timeZone" ? "with cron" : "always", found[1]];
}

/** Whether at most one character is added, missing, wrong, or swapped with its neighbour. */
function isOneEditAway(left: string, right: string): boolean {
  let at = 0;
  while (at < left.length && left[at] === right[at]) at++;
  const restsMatch = (leftSkip: number, rightSkip: number): boolean =>
    left.slice(at + leftSkip) === right.slice(at + rightSkip);
  const isSwap = left[at] === right[at + 1] && left[at + 1] === right[at];
  return restsMatch(1, 1) || restsMatch(1, 0) || restsMatch(0, 1) || (isSwap && restsMatch(2, 2));
}
