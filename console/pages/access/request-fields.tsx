/** The fields that name a user or group, an operation and a resource. */
import type { VNode } from "preact";
import { OPERATIONS_OF } from "../../../src/core/security/ineffective.ts";
import type { Options } from "../../lib/command-line.ts";
import { Select, TextField } from "../../ui/fields.tsx";
import type { Acl } from "./list.tsx";

export type AclRequest = Pick<Acl, "principal" | "operation" | "resourceType" | "resourceName">;

export const EMPTY_REQUEST: AclRequest = {
  principal: "",
  operation: "read",
  resourceType: "topic",
  resourceName: "",
};

/** Adds what the form lets a person leave out. */
export function completed(request: AclRequest): AclRequest {
  const { principal, resourceName, resourceType } = request;
  return {
    ...request,
    principal: /^\s*(?:user|group)\s*:/i.test(principal) ? principal : `User:${principal}`,
    resourceName: resourceType === "cluster" ? "kafka-cluster" : resourceName,
  };
}

export function flagsOf({ operation, principal, resourceName, resourceType }: AclRequest): Options {
  const flag = principal.startsWith("User:") ? "user" : "principal";
  return {
    [flag]: principal,
    operation,
    [resourceType]: resourceType === "cluster" || resourceName,
  };
}

export function RequestFields(props: {
  value: AclRequest;
  onChange: (value: AclRequest) => void;
}): VNode {
  const { value } = props;
  const change = (changes: Partial<AclRequest>): void => props.onChange({ ...value, ...changes });
  const optionsOf = <T extends string>(names: readonly T[]) =>
    names.map((each) => [each, each] as const);
  return (
    <div class="field-grid">
      <TextField
        label="User or group"
        placeholder="alice or Group:shop"
        required
        value={value.principal}
        onChange={(principal) => change({ principal })}
      />
      <Select
        label="Resource type"
        options={optionsOf(Object.keys(OPERATIONS_OF) as Acl["resourceType"][])}
        value={value.resourceType}
        onChange={(resourceType) =>
          change({ resourceType, operation: OPERATIONS_OF[resourceType]?.[0] ?? "all" })
        }
      />
      <TextField
        label="Resource name"
        required
        disabled={value.resourceType === "cluster"}
        value={completed(value).resourceName}
        onChange={(resourceName) => change({ resourceName })}
      />
      <Select
        label="Operation"
        options={optionsOf([...(OPERATIONS_OF[value.resourceType] ?? []), "all" as const])}
        value={value.operation}
        onChange={(operation) => change({ operation })}
      />
    </div>
  );
}
