/** Runs an operation that the command shares, with the caller's rights and within the gateway's limits. */
import { pagesOf } from "../../../../client/queue/admin/letters.ts";
import type { Operator } from "../../../../streams/runtime/admin/operator.ts";
import { readPage } from "../records/read-page.ts";
import type { Call } from "../route.ts";

export function withOperator<Result>(
  call: Call<never>,
  work: (operator: Operator) => Promise<Result>,
): Promise<Result> {
  const {
    exchange: { broker, caller, signal },
    gateway,
  } = call;
  const { clock, timers } = gateway.ports;
  return gateway.withAdmin(caller, (admin) =>
    work({
      admin,
      options: gateway.optionsFor(caller),
      clock,
      timers,
      signal,
      allows: (...right) => broker.allows(...right),
      read: ({ topic, ...range }) =>
        pagesOf(
          { read: (part) => readPage(call, part, "read_committed") },
          { ...range, topic: topic.name },
        ),
    }),
  );
}
