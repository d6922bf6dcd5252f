/**
 * AddOffsetsToTxn (key 25), v0-4: adds a group's `__consumer_offsets` partition to a transaction, before it commits
 * offsets. v2 PRODUCER_FENCED, v3 flexible, v4 TRANSACTION_ABORTABLE. Errors in the order checked: INVALID_REQUEST (no
 * transactional id), COORDINATOR_LOAD_IN_PROGRESS, NOT_COORDINATOR, CONCURRENT_TRANSACTIONS,
 * INVALID_PRODUCER_ID_MAPPING, PRODUCER_FENCED (before v2 INVALID_PRODUCER_EPOCH).
 */

import { sleep } from "../../../base/sleep.ts";
import { code, type ErrorName, KafkaError } from "../../../protocol/errors.ts";
import {
  AddOffsetsToTxn,
  type AddOffsetsToTxnRequest,
  type AddOffsetsToTxnResponse,
} from "../../../protocol/generated/add-offsets-to-txn.ts";
import { CONSUMER_OFFSETS, TRANSACTION_STATE } from "../metadata/topic-names.ts";
import type { MaybePromise } from "../txn/transaction-coordinator.ts";
import { supportedError } from "./22-init-producer-id.ts";
import { api } from "./handler/api.ts";
import type { Services } from "./handler/services.ts";
import { onGroup, onTransaction } from "./security/access.ts";

/** Long enough for a healthy controller to create the topic, and for this node to apply it. */
const TOPIC_WAIT_MS = 500;
const POLL_INTERVAL_MS = 20;

export const addOffsetsToTxn = api({
  message: AddOffsetsToTxn,
  versions: [0, 4],
  listeners: ["broker"],
  coordinator: () => TRANSACTION_STATE,
  access: [onTransaction("WRITE"), onGroup("READ")],
  errorResponse: (_, errorCode) => ({ throttleTimeMs: 0, errorCode }),
  handle(services, request, { apiVersion }) {
    if (isKnown(services)) return add(services, request, apiVersion);
    return offsetsTopic(services).then(() => add(services, request, apiVersion));
  },
});

function add(
  { transactions, groups }: Services,
  { transactionalId, producerId, producerEpoch, groupId }: AddOffsetsToTxnRequest,
  apiVersion: number,
): MaybePromise<AddOffsetsToTxnResponse> {
  const partitions = new Map([[CONSUMER_OFFSETS, new Set([groups.partitionFor(groupId)])]]);
  const added = transactions.addPartitions({ transactionalId, producerId, producerEpoch, partitions, version: 0 });
  const toResponse = (error: ErrorName) => ({
    throttleTimeMs: 0,
    errorCode: code(supportedError(error, apiVersion >= 2)),
  });
  return added instanceof Promise ? added.then(toResponse) : toResponse(added);
}

const isKnown = ({ image }: Services): boolean => image().topicsByName.has(CONSUMER_OFFSETS);

/**
 * Creates `__consumer_offsets` and waits for it. The transaction coordinator skips markers for an unknown topic, as for
 * a deleted one, so the offsets would never be committed. The topic may not exist yet, because Apache's clients look up
 * the group coordinator only after this request.
 * @throws COORDINATOR_LOAD_IN_PROGRESS if the topic does not appear in time
 */
async function offsetsTopic(services: Services): Promise<void> {
  const { clock, autoTopics } = services;
  const untilMs = clock.ticksMs() + TOPIC_WAIT_MS;
  autoTopics.create([CONSUMER_OFFSETS]);
  while (!isKnown(services)) {
    if (clock.ticksMs() >= untilMs) throw new KafkaError("COORDINATOR_LOAD_IN_PROGRESS");
    await sleep(clock, POLL_INTERVAL_MS);
  }
}
