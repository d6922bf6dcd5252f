/** How the owner of a server adds computed znodes to the stored tree. */
import type { Address, Cancel } from "../../../../base/ports.ts";
import type { Identity, Request, Stat } from "../protocol/messages.ts";

export interface ComputedNode {
  readonly data: Uint8Array | null;
  /** Missing fields are 0. `dataLength`, `numChildren` and `cversion` are always computed. */
  readonly stat?: Partial<Stat>;
}

export interface Caller {
  readonly address: Address;
  /** From `addauth digest`, which accepts any name with any password. */
  readonly identities: readonly Identity[];
}

/** `create2` and `createContainer` arrive as `create`. */
export type MountWrite = Request<"create" | "setData" | "delete">;

/**
 * Paths are valid and absolute. `read`, `children` and `write` may fail with a ZooKeeperError, whose code the client
 * gets; CONNECTIONLOSS closes its connection, so that it retries. Any other error is logged and is a SYSTEMERROR.
 */
export interface Mount {
  /**
   * Whether the path is computed, whether or not it exists now. An owned path hides a stored znode of that path, which
   * can still be the parent of stored children.
   */
  owns(path: string): boolean;
  /** False if no descendant of the path can be computed. A recursive watch then need not look for any. */
  ownsBelow(path: string): boolean;
  /** An immutable object from which the znode and all its descendants are computed, if there is one. */
  sourceOf?(path: string): object | undefined;
  /** For owned paths; null if the znode does not exist. */
  read(path: string): ComputedNode | null;
  /** For any znode that exists, owned or not: the names of its computed children. The stored ones are added. */
  children(path: string): readonly string[];
  /**
   * For owned paths. The mount makes all checks (NONODE, NODEEXISTS, BADVERSION), and resolves once `read` shows the
   * result. The session's later requests wait for it.
   */
  write(request: MountWrite, caller: Caller): Promise<void>;
  /**
   * Calls `changed` in the same turn as any change. The server then compares each watched path with what its watchers
   * saw, and fires their watches.
   */
  subscribe(changed: () => void): Cancel;
}
