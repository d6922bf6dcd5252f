/**
 * The outcome of a controller operation: the records to append to the metadata log, and the response to send once they
 * are committed and applied. quorum-controller.ts applies the records to the uncommitted image immediately, so the next
 * operation sees them. Losing the leadership drops that image and fails the request with NOT_CONTROLLER.
 */
import type { MetadataRecord } from "../records/record.ts";

export interface ControllerResult<Reply> {
  readonly records: readonly MetadataRecord[];
  readonly reply: Reply;
  /** The records must be written as one batch. Otherwise a long list may be split into several. */
  readonly atomic: boolean;
  /** The kraft.version to finalize. Raft's control records carry it, and are appended before `records`. */
  readonly kraftVersion?: number;
  /** The broker whose heartbeat this responds to. */
  readonly heartbeatOf?: number;
  /** For the controller's log. */
  readonly warnings?: readonly string[];
}

export function result<Reply>(records: readonly MetadataRecord[], reply: Reply): ControllerResult<Reply> {
  return { records, reply, atomic: false };
}

export function atomicResult<Reply>(records: readonly MetadataRecord[], reply: Reply): ControllerResult<Reply> {
  return { records, reply, atomic: true };
}
