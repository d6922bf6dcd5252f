/** The result of one check of `odradek doctor`. */
import { KafkaError } from "../../../protocol/errors.ts";
import { ClientError } from "../../client/errors.ts";
import { ChannelError } from "../../client/network/channel-error.ts";

export interface Finding {
  /** "note": worth knowing, but no fault. "skipped": the check could not be made. */
  readonly status: "ok" | "problem" | "note" | "skipped";
  /** A stable name for scripts, such as "advertised-unreachable". */
  readonly code: string;
  readonly message: string;
  readonly fix?: string;
  /** What clients notice. */
  readonly effect?: string | undefined;
  readonly sinceMs?: number | undefined;
  /** On a note: everything works, but the next failure, the next restart or time would change that. */
  readonly isRisk?: boolean;
}

export function problem(code: string, message: string, fix: string): Finding {
  return { status: "problem", code, message, fix };
}

/** A request was refused or got no response. Any other failure is a bug. */
export function isRequestFailure(failure: unknown): failure is Error {
  return failure instanceof KafkaError || failure instanceof ChannelError || failure instanceof ClientError;
}

/** The node is too old for the request, or the user's ACLs do not allow it. Neither is a fault of the cluster. */
export function isUnavailableToUser(failure: unknown): boolean {
  if (failure instanceof ClientError) return isUnavailableToUser(failure.cause);
  if (failure instanceof ChannelError) return failure.failure === "unsupportedVersion";
  return failure instanceof KafkaError && /^UNSUPPORTED_VERSION$|_AUTHORIZATION_FAILED$/.test(failure.error);
}
