/** The rules for transactions. */
import type { ItemError } from "../../../../core/metadata/commands.ts";
import { NONE } from "../../../../core/model/ids.ts";
import type { Rights } from "../rights.ts";
import { audited, errorsOf, partitionName, perItem, type Rules } from "./rule.ts";
import { withVisiblePartitions } from "./visible-partitions.ts";

const NO_PRODUCER = { producerId: NONE, producerEpoch: NONE } as const;
const NOT_ATTEMPTED: ItemError = {
  code: "OPERATION_NOT_ATTEMPTED",
  message: "another partition of the request was refused",
};

function writeRefusal(rights: Rights, request: string, transactionalId: string) {
  return rights.refusal(request, "write", "transactional-id", transactionalId);
}

export const TRANSACTION_RULES = {
  async findTransactionCoordinator({ broker, rights }, id) {
    const error = rights.refusal("FindCoordinator", "describe", "transactional-id", id);
    return error ? { error, coordinator: undefined } : await broker.findTransactionCoordinator(id);
  },

  async initTransactions({ broker, rights }, request) {
    const error = writeRefusal(rights, "InitProducerId", request.transactionalId);
    return error ? { error, ...NO_PRODUCER } : await broker.initTransactions(request);
  },

  async addPartitions({ broker, rights }, request) {
    const name = "AddPartitionsToTxn";
    const refusal = writeRefusal(rights, name, request.transactionalId);
    const errors = request.partitions.map(
      ({ topic }) => refusal ?? rights.refusal(name, "write", "topic", topic),
    );
    if (!refusal && errors.every((error) => !error)) return await broker.addPartitions(request);
    const partitions = request.partitions.map(({ topic, partition }, index) => ({
      topic,
      partition,
      error: errors[index] ?? NOT_ATTEMPTED,
    }));
    return { partitions };
  },

  async addOffsets({ broker, rights }, request) {
    const error =
      writeRefusal(rights, "AddOffsetsToTxn", request.transactionalId) ??
      rights.refusal("AddOffsetsToTxn", "read", "group", request.groupId);
    return error ? { error } : await broker.addOffsets(request);
  },

  async endTransaction({ broker, rights }, request) {
    const error = writeRefusal(rights, "EndTxn", request.transactionalId);
    return error ? { error, ...NO_PRODUCER } : await broker.endTransaction(request);
  },

  async renewTransactionalId({ broker, rights }, request) {
    const error = writeRefusal(rights, "RenewTransactionalId", request.transactionalId);
    return error ? { error } : await broker.renewTransactionalId(request);
  },

  describeTransactions: ({ broker, rights }, ids) =>
    perItem(
      ids,
      (id) => rights.refusal("DescribeTransactions", "describe", "transactional-id", id),
      async (allowed) =>
        (await broker.describeTransactions(allowed)).map((described) =>
          withVisiblePartitions(rights, described),
        ),
      (transactionalId, error) => {
        const nothing = { ...NO_PRODUCER, timeoutMs: NONE, startTimeMs: NONE, partitions: [] };
        return { transactionalId, error, state: "Dead" as const, ...nothing };
      },
    ),

  listTransactions({ broker, rights }, request) {
    const listed = broker.listTransactions(request);
    const transactions = listed.transactions.filter(({ transactionalId }) =>
      rights.allows("describe", "transactional-id", transactionalId),
    );
    return { ...listed, transactions };
  },

  /** Write is enough, as in Kafka, where InitProducerId aborts the open transaction. */
  async abortTransaction(call, id, startTimeMs) {
    const request = "AbortTransaction";
    const error = writeRefusal(call.rights, request, id);
    if (error) return { error, aborted: false };
    const resources = [`transactional-id ${id}`];
    const aborted = call.broker.abortTransaction(id, startTimeMs);
    return await audited(call, { request, resources, errors: (one) => errorsOf([one]) }, aborted);
  },

  async abortPartitionTransaction(call, abort) {
    const { broker, rights } = call;
    const request = "WriteTxnMarkers";
    const error = rights.holds("cluster-action", "cluster")
      ? undefined
      : rights.refusal(request, "alter", "cluster");
    if (error) return { error };
    const resources = [`${partitionName(abort)} producer ${abort.producerId}`];
    const aborted = broker.abortPartitionTransaction(abort);
    return await audited(call, { request, resources, errors: (one) => errorsOf([one]) }, aborted);
  },
} satisfies Partial<Rules>;
