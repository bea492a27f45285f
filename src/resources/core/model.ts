/** What resource files ask for, what a cluster has, and the steps between the two. */
import type { CompatibilityLevel } from "../../client/schema/types.ts";
import type { SchemaType } from "../../core/model/schema-types.ts";
import type { TopicLimit } from "../../core/model/topic-limits.ts";
import type { AclBinding, MarkedAcl } from "../../core/security/acl/binding.ts";
import type { ClientQuota, QuotaEntity } from "../../core/security/quota/entity.ts";

export interface Entry {
  /** Such as `topic orders`. It is unique among all files. */
  readonly id: string;
  /** `FILE:LINE` of the entry, or of the field at `path` in it. */
  readonly at: (...path: readonly string[]) => string;
}

export type Scope = "topic" | "group";
export type Settings = Readonly<Record<string, string>>;

export interface Configured extends Entry {
  readonly name: string;
  readonly configs?: Settings | undefined;
}

export interface Topic extends Configured {
  readonly partitions?: number | undefined;
  readonly replicationFactor?: number | undefined;
  readonly absent?: boolean | undefined;
}

export interface User extends Entry {
  readonly name: string;
  readonly passwordFile?: string | undefined;
  readonly absent?: boolean | undefined;
}

export interface Principal extends Entry {
  readonly principal: string;
  readonly acls: readonly MarkedAcl[];
}

export interface Reference {
  readonly name: string;
  readonly subject: string;
  readonly version?: number | undefined;
  /** What that version must hold. See `fingerprintOf`. */
  readonly fingerprint?: string | undefined;
}

export interface Subject extends Entry {
  readonly name: string;
  readonly schemaType: SchemaType;
  readonly schema?: string | undefined;
  readonly references: readonly Reference[];
  readonly compatibility?: CompatibilityLevel | undefined;
  readonly absent?: boolean | undefined;
}

export interface Resources {
  readonly topics: Topic[];
  readonly groups: Configured[];
  readonly users: User[];
  readonly acls: Principal[];
  readonly quotas: (Entry & ClientQuota)[];
  readonly limits: (Entry & TopicLimit)[];
  /** A subject follows those that it references. */
  readonly subjects: Subject[];
}

export interface CurrentSettings {
  readonly own: Settings;
  /** What applies without `own`. */
  readonly defaults: Settings;
  /**
   * `remote.storage.enable=true` was stored while the cluster could not tier. Once it can, `own` lacks
   * the key, so an entry that lists it sets it again, and any other entry leaves it dormant.
   */
  readonly isDormant?: boolean;
}

export interface CurrentTopic {
  readonly partitionsCount: number;
  readonly replicationFactor: number;
  readonly isMirror: boolean;
}

export interface CurrentSubject {
  readonly latestVersion: number | undefined;
  /** The version that has the file's schema. */
  readonly version: number | undefined;
  /** The subject's own settings. Undefined if the caller may not read them. */
  readonly config: { readonly compatibilityLevel?: CompatibilityLevel } | undefined;
}

/** It has all that the files name, so a name that it lacks does not exist. */
export interface Current {
  readonly topics: ReadonlyMap<string, CurrentTopic>;
  readonly settings: Readonly<Record<Scope, ReadonlyMap<string, CurrentSettings>>>;
  readonly users: ReadonlySet<string>;
  readonly acls: readonly MarkedAcl[];
  readonly quotas: readonly ClientQuota[];
  readonly limits: readonly TopicLimit[];
  readonly subjects: ReadonlyMap<string, CurrentSubject>;
}

/** Null removes a key. */
export type Changes<Value> = Readonly<Record<string, Value | null>>;

/** Each kind of step, and what it needs in order to run. */
export interface Actions {
  readonly "set-limit": { readonly prefix: string; readonly changes: Changes<number | boolean> };
  readonly "tighten-limit": Actions["set-limit"];
  readonly "set-quota": { readonly entity: QuotaEntity; readonly changes: Changes<number> };
  readonly "add-acl": AclBinding;
  readonly "create-user": User;
  readonly "set-compatibility": Subject;
  readonly "register-schema": Subject;
  readonly "delete-subject": Subject;
  readonly "delete-topic": Topic;
  readonly "create-topic": Topic;
  readonly "add-partitions": { readonly topic: string; readonly partitions: number };
  readonly "configure-group": { readonly name: string; readonly changes: Changes<string> };
  readonly "configure-topic": { readonly name: string; readonly changes: Changes<string> };
  readonly "remove-acl": AclBinding;
  readonly "delete-user": User;
  readonly "set-password": User;
}
export type Action = keyof Actions;

/** A change that cannot be undone. The command's flag is `--allow-` and this word. */
export type Consent = "delete" | "shorten" | "more-partitions";

export type Step<Of extends Action = Action> = {
  readonly [One in Of]: {
    readonly action: One;
    readonly entry: Entry;
    readonly item: Actions[One];
    readonly text: string;
    readonly needs?: Consent | undefined;
  };
}[Of];

export interface Plan {
  readonly steps: Step[];
  /** Differences that no step can remove. */
  readonly conflicts: string[];
  readonly warnings: string[];
  /** Differences that a run leaves as they are. Those that every caller must hear of are also warnings. */
  readonly drift: string[];
  /** Denies that were added by hand and are now in the files. A run clears their mark, which changes no right. */
  readonly adopted: AclBinding[];
}

export interface Policy {
  readonly updatePasswords?: boolean | undefined;
  /** Also removes the Denies that were added by hand, if their principal's entry does not list them. */
  readonly allowRemoveDeny?: boolean | undefined;
  /** Whether to keep a setting or an ACL (by its `aclKey`) that its entry does not list. Default: no. */
  readonly keeps?: ((entry: Entry, key: string, text: string) => boolean) | undefined;
}

/** A message about an entry, which begins with its file and line. */
export function about(entry: Entry, message: string, ...path: readonly string[]): string {
  return `${entry.at(...path)}: ${entry.id}: ${message}`;
}
