/**
 * InitProducerId (key 22), v0-5: an id for an idempotent producer, or the next epoch of a transactional id (KIP-98). v2
 * flexible, v3 the producer's previous id and epoch (KIP-360), v4 PRODUCER_FENCED, v5 TRANSACTION_ABORTABLE (KIP-890);
 * v6 (KIP-939) is unstable and not served. Errors in the order checked: INVALID_REQUEST (only one of id and epoch
 * given, an empty transactional id), INVALID_TRANSACTION_TIMEOUT, COORDINATOR_LOAD_IN_PROGRESS, NOT_COORDINATOR,
 * CONCURRENT_TRANSACTIONS, PRODUCER_FENCED (before v4 INVALID_PRODUCER_EPOCH); then CONCURRENT_TRANSACTIONS again,
 * while the previous producer's transaction is being aborted.
 */
import { CLUSTER_NAME } from "../../../protocol/acls.ts";
import { code, type ErrorName, KafkaError } from "../../../protocol/errors.ts";
import { InitProducerId, type InitProducerIdResponse } from "../../../protocol/generated/init-producer-id.ts";
import { TRANSACTION_STATE } from "../metadata/topic-names.ts";
import type { ProducerResult } from "../txn/transaction-coordinator.ts";
import { api, type RequestContext } from "./handler/api.ts";
import type { Services } from "./handler/services.ts";
import { allows, inHandler } from "./security/access.ts";

export const initProducerId = api({
  message: InitProducerId,
  versions: [0, 5],
  listeners: ["broker"],
  coordinator: ({ transactionalId }) => (transactionalId === null ? null : TRANSACTION_STATE),
  access: [
    inHandler("TRANSACTIONAL_ID", "WRITE"),
    inHandler("CLUSTER", "IDEMPOTENT_WRITE"),
    inHandler("TOPIC", "WRITE"),
  ],
  errorResponse: (_, errorCode) => responseOf(errorCode, -1, -1),
  handle: (services, request, context) => {
    const { producerIds, transactions } = services;
    const { apiVersion } = context;
    const { transactionalId, transactionTimeoutMs: timeoutMs, producerId, producerEpoch } = request;
    checkAuthorized(services, context, transactionalId);
    if ((producerId === -1) !== (producerEpoch === -1)) throw new KafkaError("INVALID_REQUEST");
    if (transactionalId !== null) {
      const expected = producerId === -1 ? null : { producerId, producerEpoch };
      const result = transactions.initProducer({ transactionalId, timeoutMs, expected });
      const toResponse = (each: ProducerResult) =>
        responseOf(code(supportedError(each.error, apiVersion >= 4)), each.producerId, each.producerEpoch);
      return result instanceof Promise ? result.then(toResponse) : toResponse(result);
    }
    const taken = producerIds.take();
    return typeof taken === "number" ? responseOf(0, taken, 0) : taken.then((id) => responseOf(0, id, 0));
  },
});

/** WRITE on any topic implies IDEMPOTENT_WRITE (KIP-679). */
function checkAuthorized(services: Services, context: RequestContext, transactionalId: string | null): void {
  if (transactionalId !== null) {
    if (allows(services, context, "WRITE", "TRANSACTIONAL_ID", transactionalId)) return;
    throw new KafkaError("TRANSACTIONAL_ID_AUTHORIZATION_FAILED");
  }
  const { authorizer } = services;
  if (!authorizer || authorizer.allows(context, "IDEMPOTENT_WRITE", "CLUSTER", CLUSTER_NAME, true)) return;
  if (!authorizer.allowsSomewhere(context, "WRITE", "TOPIC")) throw new KafkaError("CLUSTER_AUTHORIZATION_FAILED");
}

/** Older clients do not support PRODUCER_FENCED. */
export function supportedError(error: ErrorName, supportsFenced: boolean): ErrorName {
  return error === "PRODUCER_FENCED" && !supportsFenced ? "INVALID_PRODUCER_EPOCH" : error;
}

const responseOf = (errorCode: number, producerId: number, producerEpoch: number): InitProducerIdResponse => ({
  throttleTimeMs: 0,
  errorCode,
  producerId,
  producerEpoch,
  ongoingTxnProducerId: -1,
  ongoingTxnProducerEpoch: -1,
});
