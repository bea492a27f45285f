/** Reads the configs and modes of a registry, in the form in which Ottla stores them. */
import { isDeepStrictEqual } from "node:util";
import { contextPrefix } from "../../../client/schema/contexts.ts";
import { unlessMissing } from "../../../client/schema/errors.ts";
import type { Steps } from "./steps.ts";

export type Config = Readonly<Record<string, unknown>>;

export interface Settings {
  readonly config?: Config | undefined;
  readonly mode?: string | undefined;
}

/** A scope is a subject, a context prefix, or `REGISTRY`. */
export type SettingsByScope = ReadonlyMap<string, Settings>;

export const REGISTRY = "";

/** The value that has the same effect as leaving a field out. */
const NEUTRAL: Config = {
  compatibilityPolicy: "STRICT",
  compatibilityGroup: "",
  normalize: false,
  validateNewSchemas: true,
  defaultMetadata: {},
  overrideMetadata: {},
  defaultRuleSet: {},
  overrideRuleSet: {},
};

export function settingPath(setting: keyof Settings, scope: string): string {
  return scope === REGISTRY ? `/${setting}` : `/${setting}/${encodeURIComponent(scope)}`;
}

export function scopeName(scope: string): string {
  return scope === REGISTRY ? "the registry" : scope;
}

/** Only Ottla lists its settings. Any other registry is asked about each of `findSubjects()`. */
export async function readSettings(
  steps: Steps,
  side: string,
  findSubjects: () => Promise<readonly string[]>,
): Promise<SettingsByScope> {
  const get = <Result>(what: string, path: string): Promise<Result | undefined> => {
    const reading = unlessMissing(steps.registry.request<Result>("GET", path));
    return steps.attempt(`${what} was not read from the ${side}`, reading);
  };
  const read = async (scope: string, query = ""): Promise<Settings> => {
    const name = scopeName(scope);
    const config = await get<Config>(`the config of ${name}`, settingPath("config", scope) + query);
    const mode = await get<Settings>(`the mode of ${name}`, settingPath("mode", scope) + query);
    const fields = Object.entries(config ?? {}).filter(([, value]) => value !== null);
    return { config: config && Object.fromEntries(fields), mode: mode?.mode };
  };
  const defaults = await read(REGISTRY, "?defaultToGlobal=true");
  const settings = new Map([[REGISTRY, defaults]]);
  // A proxy in front of another registry may refuse an unknown route with any status.
  const listed = await steps.registry.request("GET", "/registry/settings").catch(() => undefined);
  if (Array.isArray(listed)) {
    for (const { subject, ...own } of listed) if (subject !== null) settings.set(subject, own);
    return settings;
  }
  const subjects = await findSubjects();
  const names = (await get<string[]>("the list of contexts", "/contexts")) ?? [];
  const contexts = new Set([...names.map((name) => `:${name}:`), ...subjects.map(contextPrefix)]);
  for (const context of [...contexts].filter((each) => each !== REGISTRY && each !== ":.:")) {
    // In Confluent's registry, a context does not inherit the settings of the default context.
    const [own, applied] = [await read(context), await read(context, "?defaultToGlobal=true")];
    const unlessDefault = <Value>(value: Value, fallback: Value) =>
      isDeepStrictEqual(value, fallback) ? undefined : value;
    settings.set(context, {
      config: complete(
        own.config ?? unlessDefault(applied.config, defaults.config),
        defaults.config,
      ),
      mode: own.mode ?? unlessDefault(applied.mode, defaults.mode),
    });
  }
  const rest = [...new Set(subjects)].filter((each) => !settings.has(each));
  await steps.inParallel(`reading the settings of the ${side}`, rest, async (subject) => {
    const { config, mode } = await read(subject);
    const wider = { ...defaults.config, ...settings.get(contextPrefix(subject))?.config };
    settings.set(subject, { config: complete(config, wider), mode });
  });
  return settings;
}

/** In Confluent's registry a config replaces the wider one. Ottla merges them, field by field. */
function complete(config: Config | undefined, wider: Config = {}): Config | undefined {
  const inherited = Object.entries(NEUTRAL).filter(
    ([field, neutral]) => field in wider && !isDeepStrictEqual(wider[field], neutral),
  );
  return config && { ...Object.fromEntries(inherited), ...config };
}
