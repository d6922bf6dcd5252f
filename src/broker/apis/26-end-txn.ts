/**
 * EndTxn (key 26), v0-5: commits or aborts a transaction. The response follows the decision, and the markers are
 * written afterwards. v2 PRODUCER_FENCED, v3 flexible, v4 TRANSACTION_ABORTABLE, v5 the epoch of the next transaction
 * (KIP-890). Errors in the order checked: INVALID_REQUEST (no transactional id), COORDINATOR_LOAD_IN_PROGRESS,
 * NOT_COORDINATOR, INVALID_PRODUCER_ID_MAPPING, PRODUCER_FENCED (before v2 INVALID_PRODUCER_EPOCH),
 * CONCURRENT_TRANSACTIONS (from v5 on before those two), INVALID_TXN_STATE.
 */
import { code } from "../../../protocol/errors.ts";
import { EndTxn, type EndTxnResponse } from "../../../protocol/generated/end-txn.ts";
import { TRANSACTION_STATE } from "../metadata/topic-names.ts";
import type { ProducerResult } from "../txn/transaction-coordinator.ts";
import { supportedError } from "./22-init-producer-id.ts";
import { api } from "./handler/api.ts";
import { onTransaction } from "./security/access.ts";

export const endTxn = api({
  message: EndTxn,
  versions: [0, 5],
  listeners: ["broker"],
  coordinator: () => TRANSACTION_STATE,
  access: [onTransaction("WRITE")],
  errorResponse: (_, errorCode) => ({ throttleTimeMs: 0, errorCode, producerId: -1, producerEpoch: -1 }),
  handle({ transactions }, request, { apiVersion }) {
    const ended = transactions.endTransaction({ ...request, version: apiVersion >= 5 ? 2 : 0 });
    const toResponse = ({ error, producerId, producerEpoch }: ProducerResult): EndTxnResponse => ({
      throttleTimeMs: 0,
      errorCode: code(supportedError(error, apiVersion >= 2)),
      producerId,
      producerEpoch,
    });
    return ended instanceof Promise ? ended.then(toResponse) : toResponse(ended);
  },
});
