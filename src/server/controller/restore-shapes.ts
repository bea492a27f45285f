/** Validators for the requests of a restore. */
import { RESTORE_GAPS_COUNT, type RestoreRequests } from "../../core/metadata/restores.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { SECURITY_LIMITS } from "../../core/security/limits.ts";
import { SECURITY_SHAPES } from "./security-shapes.ts";
import {
  boolean,
  dictionary,
  integer,
  list,
  nullable,
  object,
  oneOf,
  optional,
  type Shape,
  string,
} from "./shapes.ts";

const identifier = string(64);
const name = string(1_000);
const VALUE_CHARACTERS = 2 * LIMITS.configValueCharacters;
/** Epochs are int32s, and must have space to grow. */
export const leaderEpoch = integer(0, 2 ** 30);
export const configs = dictionary(string(VALUE_CHARACTERS), 1_000);
const gap = object({
  partition: integer(0),
  firstOffset: integer(0),
  lastOffset: integer(0),
  aborted: optional(boolean),
});

export const RESTORE_SHAPES: {
  readonly [Name in keyof RestoreRequests]: Shape<RestoreRequests[Name]["request"]>;
} = {
  "describe-restores": object({}),
  "start-restore": object({
    source: object({ clusterId: name, point: identifier, topic: nullable(name) }),
    nextProducerId: integer(0, 2 ** 50),
    topics: list(
      object({
        name,
        partitionsCount: integer(1),
        replicationFactor: integer(1),
        leaderEpoch,
        configs,
        gaps: optional(list(gap, RESTORE_GAPS_COUNT)),
      }),
      LIMITS.topicsPerRequestCount,
    ),
    validateOnly: boolean,
  }),
  "finish-restore": object({
    topicId: nullable(identifier),
    configs: list(
      object({
        resource: oneOf("broker", "group"),
        name: string(32_767),
        key: name,
        value: string(VALUE_CHARACTERS),
      }),
      SECURITY_LIMITS.itemsPerRequestCount,
    ),
    quotas: (entries, field) =>
      SECURITY_SHAPES["alter-client-quotas"]({ entries, validateOnly: false }, field).entries,
    limits: optional(
      (limits, field) =>
        SECURITY_SHAPES["alter-topic-limits"]({ limits, validateOnly: false }, field).limits,
    ),
    users: (users, field) =>
      SECURITY_SHAPES["alter-user-scram-credentials"]({ users }, field).users,
    acls: (acls, field) => SECURITY_SHAPES["create-acls"]({ acls }, field).acls,
  }),
  "cancel-restore": object({ topicId: identifier }),
};
