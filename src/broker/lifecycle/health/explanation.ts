/** A fault in words. This file imports nothing, so that the console's types can reach it. */

export interface Explanation {
  /** A stable name for scripts. */
  readonly code: string;
  /** Without a full stop. */
  readonly message: string;
  readonly fix: string;
  /** At which the cause lies. */
  readonly node?: number;
  /** Set if only the clients of this listener are affected. */
  readonly listener?: string;
}
