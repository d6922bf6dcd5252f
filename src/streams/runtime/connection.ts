/** The clients of an instance, and which of their failures pass. */

import { type ErrorName, KafkaError } from "../../../protocol/errors.ts";
import { Client } from "../../client/client.ts";
import { isError, lateCommitErrors } from "../../client/consumer/membership.ts";
import { isOutage } from "../../client/errors.ts";
import type { ClientProperties } from "../../client/properties.ts";
import { UnavailableError } from "../errors.ts";
import { platformPorts } from "../platform.ts";
import type { StreamsPorts } from "../ports.ts";

export function connect(
  properties: ClientProperties,
  warn: (message: string) => void,
  ports: StreamsPorts = platformPorts(),
): Promise<Client> {
  return Client.create({ ports, properties, readFile: ports.readFile, onRetry: warn });
}

/** The cluster or the registry cannot be reached. A running application waits for it without a limit. */
export function isUnavailable(failure: unknown): boolean {
  // The producer reports a coordinator that it has given up on as an unknown error of the batch.
  const cause = isError(failure, "UNKNOWN_SERVER_ERROR") ? (failure as Error).cause : failure;
  return cause instanceof UnavailableError || isOutage(cause);
}

/** Another instance may own the tasks now, or the coordinator has aborted the transaction. */
const fencingErrors: ReadonlySet<ErrorName> = new Set([
  "PRODUCER_FENCED",
  "INVALID_PRODUCER_EPOCH",
  "INVALID_PRODUCER_ID_MAPPING",
  "INVALID_TXN_STATE",
  "TRANSACTION_ABORTABLE",
  "OUT_OF_ORDER_SEQUENCE_NUMBER",
  "UNKNOWN_PRODUCER_ID",
  ...lateCommitErrors,
]);

/** The instance discards what it has not committed, and goes on from the committed offsets. */
export function isRecoverable(failure: unknown): boolean {
  return isUnavailable(failure) || (failure instanceof KafkaError && fencingErrors.has(failure.error));
}

/** How a producer learns that the coordinator has aborted its transaction. */
export const isTransactionLost = (failure: unknown): boolean =>
  isError(failure, "PRODUCER_FENCED", "INVALID_PRODUCER_EPOCH", "INVALID_TXN_STATE");
