/** FindCoordinator. */
import type { GroupError } from "../../../core/group/calls.ts";
import type { Requests, ResponseInputs } from "../../../core/kafka-wire/messages.ts";
import { NONE } from "../../../core/model/ids.ts";
import { inTurns } from "../../../server/concurrency/in-turns.ts";
import type { RequestContext } from "../handler.ts";
import { errorNumber } from "../wire-errors.ts";

/** The values of `FindCoordinator.keyType`. */
const GROUP_KEY = 0;
const TRANSACTION_KEY = 1;
/** The first version that takes several keys. */
const MANY_KEYS = 4;
type Coordinator = ResponseInputs["FindCoordinator"]["coordinators"][number];

export async function findCoordinator(
  request: Requests["FindCoordinator"],
  context: RequestContext,
): Promise<ResponseInputs["FindCoordinator"]> {
  const keys = context.version < MANY_KEYS ? [request.key] : request.coordinatorKeys;
  const found = await inTurns(context.ports, keys, (piece) =>
    Promise.all(piece.map((key) => coordinatorOf(key, request.keyType, context))),
  );
  const [first = noCoordinator(request.key, unknownType(request.keyType))] = found;
  const errorMessage = first.errorCode === 0 ? "NONE" : first.errorMessage;
  return { ...first, errorMessage, coordinators: found };
}

async function coordinatorOf(
  key: string,
  keyType: number,
  { broker }: RequestContext,
): Promise<Coordinator> {
  const isGroup = keyType === GROUP_KEY;
  if (!isGroup && keyType !== TRANSACTION_KEY) return noCoordinator(key, unknownType(keyType));
  const what = `${isGroup ? "group" : "transactional id"} ${key}`;
  const { coordinator, error } = await (isGroup
    ? broker.findCoordinator(key)
    : broker.findTransactionCoordinator(key));
  // Transactional clients fail at once on this error, instead of retrying until they time out.
  if (error?.code === "UNSUPPORTED_VERSION") {
    return noCoordinator(key, { ...error, code: "INVALID_REQUEST" });
  }
  if (error !== undefined || coordinator === undefined) {
    const code = "COORDINATOR_NOT_AVAILABLE";
    return noCoordinator(key, error ?? { code, message: `${what} has no coordinator` });
  }
  const { brokerId } = coordinator;
  const { listenerName } = broker.caller;
  const registration = broker.image().brokers.get(brokerId);
  const endpoint = registration?.endpoints.find(({ name }) => name === listenerName);
  if (endpoint === undefined) {
    const message = `broker ${brokerId}, which coordinates ${what}, has no listener ${listenerName}`;
    return noCoordinator(key, { code: "COORDINATOR_NOT_AVAILABLE", message });
  }
  const { host, port } = endpoint;
  return { key, nodeId: brokerId, host, port, errorCode: 0, errorMessage: "" };
}

function noCoordinator(key: string, error: GroupError): Coordinator {
  const errorCode = errorNumber(error);
  return { key, nodeId: NONE, host: "", port: NONE, errorCode, errorMessage: error.message };
}

function unknownType(keyType: number): GroupError {
  const message = `key_type is ${keyType}; expected 0 (group) or 1 (transaction)`;
  return { code: "INVALID_REQUEST", message, field: "key_type" };
}
