/** Maps an exception to the error code of a partition response. */

import { AssertionError } from "../../../base/assert.ts";
import { DiskError } from "../../../base/ports.ts";
import { code, type ErrorName, KafkaError } from "../../../protocol/errors.ts";
import { CorruptLog } from "../../../storage/segment/corrupt-log.ts";

/** A failed assertion is a bug. It is rethrown, and ends the request or the process. */
export function errorNameOf(cause: unknown): ErrorName {
  // CORRUPT_MESSAGE ends a Java consumer. After this error it finds the next leader.
  if (cause instanceof CorruptLog && (cause.isReplicated || cause.mayPass)) return "KAFKA_STORAGE_ERROR";
  if (cause instanceof KafkaError) return cause.error;
  if (cause instanceof DiskError) return "KAFKA_STORAGE_ERROR";
  if (cause instanceof AssertionError) throw cause;
  return "UNKNOWN_SERVER_ERROR";
}

/** A follower is told of corruption as such, because it may have its own copy of the batch. */
export const fetchErrorCodeOf = (cause: unknown, replicaId: number): number =>
  replicaId >= 0 && cause instanceof KafkaError ? cause.code : errorCodeOf(cause);

export const errorCodeOf = (cause: unknown): number => code(errorNameOf(cause));
