/** What a ZooKeeper server is started with, and what its owner gets back. */
import type { Address } from "../../../../base/ports.ts";
import { FRAME_BYTES_MAX, type Requester, type Stat } from "../protocol/messages.ts";
import type { Member } from "../quorum/peers.ts";
import type { LogOptions } from "../quorum/replicated-log.ts";
import type { Mount } from "./mount.ts";

export interface ZooKeeperSettings {
  /** `tickTime` */
  readonly tickTimeMs: number;
  /** `minSessionTimeout` and `maxSessionTimeout`; -1 stands for 2 and 20 ticks. */
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
  /** `maxClientCnxns`: connections from one address; 0 for no limit. */
  readonly maxClientConnections: number;
  /** `maxCnxns`: connections to this server. At most, and with 0, half of the process's file descriptors. */
  readonly maxConnections: number;
  /** `jute.maxbuffer`: the size of a request. At most 4 MiB. */
  readonly maxFrameBytes: number;
  /** Sessions of the ensemble, with or without a connection. */
  readonly maxSessions: number;
  /** Watches of one connection, and of this server. A watch counts once more for every 256 characters of its path. */
  readonly maxConnectionWatches: number;
  readonly maxWatches: number;
  /** `4lw.commands.whitelist`; "*" enables all. `srvr` is always enabled. */
  readonly fourLetterWords: readonly string[];
  /** `znode.container.checkIntervalMs` */
  readonly containerCheckIntervalMs: number;
  /** Whether clients may create TTL znodes. Existing ones expire either way. */
  readonly extendedTypesEnabled: boolean;
  /** `snapCount`: log entries between two snapshots. */
  readonly snapCount: number;
}

export const defaultZooKeeperSettings: ZooKeeperSettings = {
  tickTimeMs: 3000,
  minSessionTimeoutMs: -1,
  maxSessionTimeoutMs: -1,
  maxClientConnections: 60,
  maxConnections: 0,
  maxFrameBytes: FRAME_BYTES_MAX,
  maxSessions: 50_000,
  maxConnectionWatches: 100_000,
  maxWatches: 1_000_000,
  fourLetterWords: ["ruok", "srvr", "stat", "mntr", "conf", "envi", "isro"],
  containerCheckIntervalMs: 60_000,
  extendedTypesEnabled: false,
  snapCount: 100_000,
};

export type { Member };

export interface ZooKeeperOptions extends LogOptions {
  /** Host "" binds every address; port 0 a free port. */
  readonly clientAddress: Address;
  readonly settings?: Partial<ZooKeeperSettings>;
}

export type ServerMode = "standalone" | "leader" | "follower";

export interface StoredNode {
  readonly data: Uint8Array | null;
  readonly stat: Stat;
  readonly children: readonly string[];
}

export interface ZooKeeperServer {
  /** The client port that was bound. */
  readonly port: number;
  /** Null while the server has no quorum, and therefore refuses sessions. */
  readonly mode: ServerMode | null;
  /** Starts to accept sessions. Until then the server replicates, and responds to four-letter words. */
  serve(mount?: Mount): void;
  /** The stored tree as this server has applied it, without the mount. `write("sync", …)` brings it up to date. */
  read(path: string): StoredNode | null;
  /**
   * `create`, `setData`, `delete`, `setACL`, `multi` and `sync` on the stored tree, without a session and regardless of
   * ACLs. Waits for a leader, and resolves once applied here. After CONNECTIONLOSS the outcome is unknown.
   */
  readonly write: Requester;
  /** Sessions stay open: their clients move to another server, or return after a restart. */
  close(): Promise<void>;
}
