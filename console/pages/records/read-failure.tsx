import type { VNode } from "preact";
import { RequestError } from "../../lib/api.ts";
import { printable } from "../../lib/format.ts";
import { Facts } from "../../ui/layout.tsx";
import { Failure } from "../../ui/states.tsx";
import { Notice } from "../../ui/status.tsx";

const EXAMPLES = {
  "By word": <code>alice</code>,
  "By phrase": <code>"retry (2 of 3)"</code>,
  "By a part of the key": <code>key.startsWith("eu-")</code>,
  "By JSON field": <code>{'value.total > 100 && value.status == "paid"'}</code>,
  "By an optional field": <code>{"has(value.coupon) && value.coupon == 10"}</code>,
  "By header": <code>headers.source == "web"</code>,
  "By position": <code>{"partition == 2 && offset >= 1000"}</code>,
};

/** Why records could not be read. A bad filter comes with examples of good ones. */
export function ReadFailure({ error, retry }: { error: Error; retry: () => void }): VNode {
  if (!(error instanceof RequestError && error.field === "filter"))
    return <Failure error={error} retry={retry} />;
  return (
    <>
      <Notice tone="bad" alert>
        <pre>{printable(error.message)}</pre>
      </Notice>
      <div class="card-body stack">
        <p>
          A filter is text to find in keys and values, or a condition in CEL, the Common Expression
          Language.
        </p>
        <Facts facts={EXAMPLES} />
      </div>
    </>
  );
}
