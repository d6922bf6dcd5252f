/** A request that identifies the peer of a new connection. */
import type { AnyMessage } from "./api-versions.ts";

/**
 * For a request that must not reach just any peer at its address. The channel first sends this one, unless its
 * connection has passed a check already.
 */
export interface ConnectionCheck {
  readonly message: AnyMessage;
  readonly request: unknown;
  /** Why the request must fail without being sent; null if the peer is the right one. */
  objection(response: unknown): string | null;
}
