/**
 * ListTransactions (key 66), v0-2: the transactional ids that this node coordinates (KIP-664). v1 filters by duration
 * (KIP-994), v2 filters by id pattern (KIP-1152).
 * Errors: COORDINATOR_LOAD_IN_PROGRESS while any partition is loading, INVALID_REGULAR_EXPRESSION.
 */

import type { Steps } from "../../../base/slices.ts";
import {
  ListTransactions,
  type ListTransactionsRequest,
  type ListTransactionsResponse,
  writeTransactionState,
} from "../../../protocol/generated/list-transactions.ts";
import { TRANSACTION_STATE } from "../metadata/topic-names.ts";
import { api, type RequestContext } from "./handler/api.ts";
import { andThen, type MaybePromise, type Next } from "./handler/forwarding.ts";
import type { Services } from "./handler/services.ts";
import { filterAndEncode, withEncodedArray } from "./responses/large-arrays.ts";
import { respondInSlices } from "./responses/sliced-response.ts";
import { allows, inHandler } from "./security/access.ts";

export const listTransactions = api({
  message: withEncodedArray(ListTransactions, "transactionStates"),
  versions: [0, 2],
  listeners: ["broker"],
  coordinator: () => TRANSACTION_STATE,
  access: [inHandler("TRANSACTIONAL_ID", "DESCRIBE")],
  errorResponse: (_, errorCode) => ({ throttleTimeMs: 0, errorCode, unknownStateFilters: [], transactionStates: [] }),
  handle: (services, request, context) =>
    authorized(services, request, context, (allowed) => services.transactions.listTransactions(allowed)),
  forward: authorized,
});

function authorized(
  services: Services,
  request: ListTransactionsRequest,
  context: RequestContext,
  next: Next<ListTransactionsRequest, ListTransactionsResponse>,
): MaybePromise<ListTransactionsResponse> {
  function* steps(listed: ListTransactionsResponse): Steps<ListTransactionsResponse> {
    const transactionStates = yield* filterAndEncode(
      listed.transactionStates,
      ({ transactionalId }) => allows(services, context, "DESCRIBE", "TRANSACTIONAL_ID", transactionalId),
      (to, state) => writeTransactionState(to, state, context.apiVersion),
    );
    return { ...listed, transactionStates };
  }
  return andThen(next(request), (listed) => respondInSlices(services.clock, context, steps(listed)));
}
