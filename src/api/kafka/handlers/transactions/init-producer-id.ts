/** InitProducerId, for idempotent and transactional producers. */
import type { Requests } from "../../../../core/kafka-wire/messages.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import { NONE } from "../../../../core/model/ids.ts";
import type { Handler } from "../../handler.ts";
import { errorNumber } from "../../wire-errors.ts";
import { numberInVersion } from "../common/transaction-errors.ts";

/** Whether the request has only one of producer id and epoch, which is invalid. */
function isHalf({ producerId, producerEpoch }: Requests["InitProducerId"]): boolean {
  return (producerId === NONE) !== (producerEpoch === NONE);
}

/** Without a transactional id, the producer id in the request is ignored. */
export const initProducerId: Handler<"InitProducerId"> = async (request, { broker, version }) => {
  const { transactionalId } = request;
  if (isHalf(request)) return { errorCode: errorNumber("INVALID_REQUEST"), producerEpoch: NONE };
  if (transactionalId !== null) {
    const { error, ...producer } = await broker.initTransactions({ ...request, transactionalId });
    return { errorCode: numberInVersion("InitProducerId", version, error), ...producer };
  }
  try {
    return { errorCode: 0, ...(await broker.initProducerId()) };
  } catch (thrown) {
    if (!(thrown instanceof OttlaError)) throw thrown;
    if (thrown.code === "CLUSTER_AUTHORIZATION_FAILED")
      return { errorCode: errorNumber(thrown), producerEpoch: NONE };
    // Every failure to allocate ids is temporary, and gets the error that Kafka sends. Other errors
    // are fatal to Java's producer, in older versions even REQUEST_TIMED_OUT.
    return { errorCode: errorNumber("COORDINATOR_LOAD_IN_PROGRESS"), producerEpoch: NONE };
  }
};
