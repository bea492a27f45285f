/** Maps the names that the admin client's options use to the enum values of the gRPC API. */
import { ENUMS } from "../../gen/ottla.api.js";

const { ConfigResourceType } = ENUMS;
const Operation = ENUMS["ConfigOperation.Operation"];
const ElectionType = ENUMS["ElectLeadersRequest.ElectionType"];

export const CONFIG_RESOURCE_TYPE: Readonly<Record<"topic" | "broker" | "group", number>> = {
  group: ConfigResourceType.CONFIG_RESOURCE_TYPE_GROUP,
  topic: ConfigResourceType.CONFIG_RESOURCE_TYPE_TOPIC,
  broker: ConfigResourceType.CONFIG_RESOURCE_TYPE_BROKER,
};

export const CONFIG_OPERATION: Readonly<Record<"set" | "delete" | "append" | "subtract", number>> =
  {
    set: Operation.SET,
    delete: Operation.DELETE,
    append: Operation.APPEND,
    subtract: Operation.SUBTRACT,
  };

export const ELECTION_TYPE: Readonly<Record<"preferred" | "unclean", number>> = {
  preferred: ElectionType.PREFERRED,
  unclean: ElectionType.UNCLEAN,
};
