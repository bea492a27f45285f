/** Limits the open calls of a listener. HTTP/2 limits them only for each connection. */
import { ServerInterceptingCall, type ServerInterceptor } from "@grpc/grpc-js";
import { streamOf } from "../../../adapters/grpc/cut-off.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Logger } from "../../../ports/logger.ts";
import { statusOf } from "./status.ts";

export function limitCalls(limitCount: number, logger: Logger): ServerInterceptor {
  const message = `the listener has ${limitCount} open calls, which is its limit; close one or use another broker`;
  const refusal = statusOf(new OttlaError("THROTTLING_QUOTA_EXCEEDED", message), logger);
  let openCount = 0;
  const onClose = (): void => {
    openCount--;
  };
  return (_method, call) => {
    if (openCount >= limitCount) {
      return new ServerInterceptingCall(call, {
        start: (next) => next({ onReceiveMetadata: () => call.sendStatus(refusal) }),
      });
    }
    openCount++;
    streamOf(call).once("close", onClose);
    return call as ServerInterceptingCall;
  };
}
