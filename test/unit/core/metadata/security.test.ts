import { expect, test } from "vitest";
import type {
  AdminRequestName,
  ControllerRequests,
} from "../../../../src/core/metadata/commands.ts";
import {
  imageToRecords,
  MetadataDelta,
  recordsToImage,
} from "../../../../src/core/metadata/delta.ts";
import {
  decodeRecords,
  encodeInEntries,
  encodeRecords,
} from "../../../../src/core/metadata/record-codec.ts";
import type { AclBinding } from "../../../../src/core/security/acl/binding.ts";
import { decideRequest, parseRequest } from "../../../../src/server/controller/decisions.ts";

const ACL: AclBinding = {
  resourceType: "topic",
  resourceName: "orders",
  patternType: "literal",
  principal: "User:alice",
  host: "*",
  operation: "read",
  permission: "allow",
};
const CREDENTIAL = { salt: "c2FsdA==", storedKey: "YQ==", serverKey: "Yg==", iterations: 4_096 };
const BOTH = [
  { mechanism: "SCRAM-SHA-256", credential: CREDENTIAL },
  { mechanism: "SCRAM-SHA-512", credential: CREDENTIAL },
] as const;

/** Takes each request through JSON, its validator, its decision, the codec and a snapshot. */
class Cluster {
  image;

  constructor(level = 4) {
    this.image = recordsToImage([{ type: "feature-level", name: "metadata.version", level }], 1, 1);
  }

  ask<Name extends AdminRequestName>(name: Name, request: ControllerRequests[Name]["request"]) {
    const checked = parseRequest(name, JSON.parse(JSON.stringify(request)));
    const { records, reply } = decideRequest(name, this.image, checked, {} as never);
    const delta = new MetadataDelta(this.image);
    delta.replayAll(decodeRecords(encodeRecords(records)));
    this.image = delta.apply(1, 1);
    const snapshot = decodeRecords(encodeRecords([...imageToRecords(this.image)]));
    expect(recordsToImage(snapshot, 1, 1)).toEqual(this.image);
    const codes = "errors" in reply ? reply.errors.map((error) => error?.code ?? "ok") : [];
    return { records, reply, codes };
  }
}

test("marks a Deny that was last added by hand", () => {
  const deny = { ...ACL, permission: "deny" } as const;
  const byHand = { acls: [deny, ACL].map((acl) => ({ ...acl, isManual: true })) };
  const marks = ({ image }: Cluster) => [...image.acls.values()].map(({ isManual }) => isManual);
  const cluster = new Cluster(13);
  cluster.ask("create-acls", byHand);
  expect(marks(cluster)).toEqual([true, undefined]);
  expect(cluster.ask("create-acls", byHand).records).toEqual([]);
  cluster.ask("create-acls", { acls: [deny] });
  expect(marks(cluster)).toEqual([undefined, undefined]);
  cluster.ask("create-acls", byHand);
  cluster.ask("delete-acls", { filters: [{}] });
  expect(marks(cluster)).toEqual([]);
});

test("creates each valid ACL once, denies first, and deletes by filter", () => {
  const cluster = new Cluster();
  const deny = { ...ACL, permission: "deny" } as const;
  const subject = { ...ACL, resourceType: "subject" } as const;
  const bad: AclBinding[] = [
    { ...ACL, principal: "alice" },
    { ...ACL, resourceName: "" },
    { ...ACL, resourceType: "cluster" },
  ];
  const { codes, records } = cluster.ask("create-acls", {
    acls: [ACL, ACL, deny, subject, ...bad],
  });
  expect(codes).toEqual(["ok", "ok", "ok", "ok", ...bad.map(() => "INVALID_REQUEST")]);
  expect(records).toMatchObject([deny, ACL, subject]);
  const { acls } = cluster.image;
  cluster.ask("create-acls", { acls: [ACL] });
  expect(cluster.image.acls).toBe(acls);
  const deletion = cluster.ask("delete-acls", { filters: [deny, { excludeSubjects: true }] });
  expect(deletion.reply).toMatchObject({
    filters: [{ deleted: [deny] }, { deleted: [ACL, deny] }],
  });
  expect(deletion.records).toMatchObject([ACL, deny]);
  expect([...cluster.image.acls.values()]).toEqual([subject]);
});

test("a user's credentials change together, in one log entry", () => {
  const cluster = new Cluster();
  const ask = (user: ControllerRequests["alter-user-scram-credentials"]["request"]["users"][0]) =>
    cluster.ask("alter-user-scram-credentials", { users: [user] });
  const alice = { name: "alice", credentials: BOTH };
  const weak = { ...BOTH[1], credential: { ...CREDENTIAL, iterations: 4_095 } };
  expect(ask({ ...alice, credentials: [BOTH[0], weak] })).toMatchObject({
    codes: ["UNACCEPTABLE_CREDENTIAL"],
    records: [],
  });
  expect(ask({ ...alice, mode: "alter" }).codes).toEqual(["RESOURCE_NOT_FOUND"]);
  expect(encodeInEntries(ask({ ...alice, mode: "create" }).records, 10)).toHaveLength(1);
  expect(ask({ ...alice, mode: "create" }).codes).toEqual(["DUPLICATE_RESOURCE"]);
  expect(ask({ name: "alice", credentials: [], mode: "delete" }).codes).toEqual(["ok"]);
  expect(cluster.image.scramCredentials.size).toBe(0);
});

test("a quota needs a valid entity, key and value", () => {
  const cluster = new Cluster();
  const ask = (entity: object, key: string, value: number | null, validateOnly = false) =>
    cluster.ask("alter-client-quotas", {
      entries: [{ entity, operations: [{ key, value }] }],
      validateOnly,
    }).codes[0];
  const rate = "producer_byte_rate";
  const refused = [
    ask({}, rate, 1),
    ask({ ip: null }, rate, 1),
    ask({ user: "" }, rate, 1),
    ask({ user: "a" }, "rate", 1),
    ask({ user: "a" }, rate, 0),
    ask({ user: "a" }, rate, 1.5),
  ];
  expect(new Set(refused)).toEqual(new Set(["INVALID_REQUEST"]));
  expect([ask({ user: "a" }, rate, 1, true), ask({ user: null }, rate, 5)]).toEqual(["ok", "ok"]);
  expect([...cluster.image.clientQuotas.values()]).toEqual([
    { entity: { user: null }, values: { [rate]: 5 } },
  ]);
  ask({ user: null }, rate, null);
  expect(cluster.image.clientQuotas.size).toBe(0);
});
