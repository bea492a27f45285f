import { BlockList, isIP } from "node:net";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { EMPTY_IMAGE } from "../../../../src/core/metadata/image.ts";
import { aclKey } from "../../../../src/core/security/acl/binding.ts";
import { coversHost, isHostPattern } from "../../../../src/core/security/acl/host.ts";
import { Authorizer } from "../../../../src/server/access/guard/authorizer.ts";

test.each([
  ["0:0:0:0:0:0:0:1", "::1", true],
  ["2001:DB8:0:0:0:0:0:1", "2001:db8::1", true],
  ["fe80:0:0:0:0:0:0:1%2", "fe80::1%eth0", true],
  ["::ffff:10.0.0.7", "10.0.0.7", true],
  ["10.0.0.0/8", "10.255.0.7", true],
  ["192.168.1.128/25", "192.168.1.127", false],
  ["0.0.0.0/0", "::1", false],
  ["::/0", "10.0.0.7", false],
  ["10.0.0.7", "*", false],
])("%s covers %s: %s", (pattern, host, covers) => {
  expect(coversHost(pattern, host)).toBe(covers);
});

test.each(["localhost", "10.0.0.*", "10.0.0", "10.0.0.0/33", "::1/129", "[::1]", "1::2::3", "1"])(
  "%s can never match",
  (pattern) => expect(isHostPattern(pattern)).toBe(false),
);

test("addresses and ranges agree with Node's", async () => {
  const text = fc.oneof(fc.ipV4(), fc.ipV6(), fc.stringMatching(/^[01f:.]{1,12}$/));
  await fc.assert(fc.property(text, (one) => isHostPattern(one) === (isIP(one) !== 0)));
  const property = fc.property(fc.ipV4(), fc.ipV4(), fc.nat(32), (network, host, prefix) => {
    const list = new BlockList();
    list.addSubnet(network, prefix);
    return coversHost(`${network}/${prefix}`, host) === list.check(host);
  });
  await fc.assert(property);
});

test("clients inside and outside a range do not share their decisions", () => {
  const acl = {
    resourceType: "topic",
    resourceName: "t",
    patternType: "literal",
    principal: "User:a",
    host: "10.0.0.0/24",
    operation: "read",
    permission: "allow",
  };
  const image = { ...EMPTY_IMAGE, acls: new Map([[aclKey(acl), acl]]) };
  const authorizer = new Authorizer(
    { superUsers: new Set(), allowIfNoAcl: false },
    { image: () => image, isCurrent: () => true },
  );
  const [first, outside, second] = ["10.0.0.1", "10.0.1.1", "10.0.0.2"].map((host) =>
    authorizer.decisionsOf({ principal: "User:a", host }),
  );
  expect(second).toBe(first);
  expect([first, outside].map((one) => one.of("read", "topic", "t").allowed)).toEqual([
    true,
    false,
  ]);
});
