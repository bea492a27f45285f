import { expect, test } from "vitest";
import { compareText } from "../../../../src/core/base/text.ts";
import { CallerApi } from "../../../../src/server/access/caller-api.ts";
import { CALLER, fakeBroker } from "../listener-fixture.ts";

test("brokers are described in the order of their ids, not of their registrations", () => {
  const image = fakeBroker().image();
  const brokers = new Map([...image.brokers].reverse());
  const broker = new CallerApi(fakeBroker({ image: () => ({ ...image, brokers }) }), CALLER);
  expect(brokers.size).toBeGreaterThan(1);
  expect(broker.describeBrokers().map(({ id }) => id)).toEqual(
    [...brokers.keys()].sort(compareText),
  );
});
