/**
 * All that a node can do to the world, on one page. `src/common/runtime/` implements these ports with Bun, `src/sim/` with a
 * seeded simulator; nothing else names a clock, a socket, a file or a random number.
 */

import type { BatchScanner } from "./batch-scanner.ts";
import type { EventLoopWatch } from "./event-loop.ts";
import type { Gssapi } from "./gssapi.ts";
import type { ObjectStore, StoreLocation } from "./object-store.ts";

export type Cancel = () => void;

export interface Clock {
  /** Wall clock, ms since the epoch: only for record timestamps and retention; may jump. */
  nowMs(): number;
  /** @internal Of a clock that compares several, whose `nowMs` is then the latest of them. See `expiryTimeMs`. */
  earliestMs?(): number;
  /** @internal Of such a clock: whether the operating system gives files a modification time that is much too old. */
  isAheadOfSystem?(): boolean;
  /** @internal Of such a clock: how far it has jumped ahead, as far as `earliestMs` does not follow it yet. */
  heldJumpMs?(): number;
  /** Monotonic ms, with fractions: for every timeout. */
  ticksMs(): number;
  /** @internal Grows by the time for which the machine is suspended, which `ticksMs` leaves out. Exact to a second. */
  sleptMs?(): number;
  /** Fires once, no earlier than delayMs; returns its cancel. */
  after(delayMs: number, fire: () => void): Cancel;
  /** Runs after the input of this turn has been handled, before the loop sleeps; callbacks run in the order given. */
  turnEnd(run: () => void): void;
  /** @internal All nodes of the cluster read this wall clock, so a jump of it needs no confirmation. */
  readonly isShared?: boolean;
  /** Set where a node has the process to itself. Long work goes through `base/slices.ts`, which names it here. */
  readonly loop?: EventLoopWatch | undefined;
}

export interface Random {
  /** A whole number in [0, limit). */
  below(limit: number): number;
  bytes(length: number): Uint8Array;
}

/** Bytes arrive in order or the link closes. */
export interface Net {
  /**
   * With port 0 the system chooses; the result has the port that was bound. Host "" binds every address, IPv4 and IPv6.
   * `tls` is called for each connection, so that a new certificate holds for all later ones.
   */
  listen(address: SocketAddress, accept: (link: Link) => LinkEvents, tls?: () => TlsServer): Promise<Listener>;
  /** `closed` is called if the connection cannot be made. With `tls`, `opened` comes once the server is trusted. */
  connect(address: SocketAddress, events: (link: Link) => ConnectEvents, tls?: TlsClient): Link;
  /** Looks the host up now, so that a later connection can do without the name server. */
  expect?(host: string): void;
  /** @throws if the library cannot use these keys, certificates and ciphers: every connection would fail */
  checkTls?(tls: TlsServer | TlsClient): void;
  /** Sends one HTTP request. Rejects with HttpStatusError for every status but 200. The simulated net has no HTTP. */
  ask?(question: HttpQuestion): Promise<string>;
  /** The system's Kerberos library, loaded by the first call. The simulated net has none. */
  readonly gssapi?: Gssapi | undefined;
  /** The name by which other machines reach this one. Rejects if this machine does not know its own name. */
  hostName(): Promise<string>;
}

export interface HttpQuestion {
  /** http or https. */
  readonly url: string;
  /** With a body it is a POST. */
  readonly body?: string | Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
  /** From the first packet to the last byte of the answer. */
  readonly timeoutMs: number;
  readonly answerBytesMax: number;
  /** Of the response; "utf8" by default. "latin1" gives one character for each byte of a binary one. */
  readonly encoding?: "utf8" | "latin1";
  /** @internal Any status from 200 to 299 is a success. The body is not read, and no redirect is followed. */
  readonly isStatusOnly?: boolean;
}

export class HttpStatusError extends Error {
  override readonly name = "HttpStatusError";
  readonly status: number;
  /** From the Retry-After header. */
  readonly retryAfterMs: number | null;
  constructor(status: number, retryAfterMs: number | null = null) {
    super(`the server responded with status ${status}`);
    this.status = status;
    this.retryAfterMs = retryAfterMs;
  }
}

export interface Address {
  readonly host: string;
  readonly port: number;
}

/** What is missing is left to the system. Connections inherit the buffer sizes of their listener. */
export interface SocketOptions {
  readonly sendBufferBytes?: number;
  readonly receiveBufferBytes?: number;
  /** Of a listener. */
  readonly backlog?: number;
}

export interface SocketAddress extends Address {
  readonly socket?: SocketOptions | undefined;
  /** Of a listener with TLS: its links are plaintext until `Link.startTls`. */
  readonly defersTls?: boolean;
}

export type TlsVersion = "TLSv1.2" | "TLSv1.3";

/** What one end of an encrypted connection presents, and whom it trusts. Keys and certificates are PEM. */
export interface TlsSettings {
  /** The chain begins with the key's own certificate. Null: this end presents none. */
  readonly identity: { readonly key: string; readonly certificates: string } | null;
  /** The authorities that may sign the other end's certificate; null: those that the system trusts. */
  readonly trusted: string | null;
  /** Has the last word on a peer's chain (DER, leaf first), because the TLS library misjudges some. */
  readonly isTrustedChain?: (chain: readonly Uint8Array[], isAcceptedByLibrary: boolean, nowMs: number) => boolean;
  readonly versions: readonly TlsVersion[];
  /** Of TLS 1.2, by OpenSSL's names; null: the library's choice. */
  readonly ciphers: readonly string[] | null;
}

export interface TlsServer extends TlsSettings {
  /** `requested`: a client without a certificate is accepted, one whose certificate is not trusted is refused. */
  readonly clientAuth: "none" | "requested" | "required";
}

export interface TlsClient extends TlsSettings {
  /** The certificate must be for the host that was asked for. */
  readonly checksHost: boolean;
}

/** `listen` failed: the system's own code (EADDRINUSE, EACCES, EADDRNOTAVAIL…), or ENOTFOUND for an unknown host. */
export class ListenError extends Error {
  override readonly name = "ListenError";
  readonly address: Address;
  readonly code: string;
  constructor(address: Address, code: string, cause?: unknown) {
    super(`listen on ${address.host}:${address.port}: ${code}`, { cause });
    this.address = address;
    this.code = code;
  }
}

export interface Listener {
  readonly port: number;
  /** Stops accepting; open links stay. */
  close(): void;
}

export interface Link {
  /** Set before `closed` if the connection has ended with an error, such as a reset by the peer. */
  readonly wasReset?: boolean;
  readonly remote: Address;
  readonly local: Address;
  /** Only on an encrypted link. This process reads what it writes there, so that must never be a mapped view. */
  readonly tls?: TlsPeer;
  /** The socket, for `Disk.sendFile`; null unless it is plaintext and takes writes. Valid only in this turn. */
  readonly descriptor?: number | null;
  /**
   * Hands bytes to the system and returns how many it took. If it took fewer, keep the rest and wait for `drain`.
   * When this returns, the bytes that were taken may be changed or released.
   */
  write(bytes: Uint8Array): number;
  /**
   * The receiver has no view of these received bytes any more, so their memory can be freed now. A link with this
   * method passes a buffer of its own to each call of `data`.
   */
  discard?(received: Uint8Array): void;
  /**
   * Only on a listener that defers TLS. Begins the handshake with the bytes of it that were already received. `accept`
   * gets the encrypted link, unless the peer is gone, and this link has no further events.
   */
  startTls?(received: Uint8Array, accept: (link: Link) => LinkEvents): void;
  pause(): void;
  resume(): void;
  /** Closes after what was taken has been sent; further writes take 0. `closed` follows. */
  end(): void;
  /** Closes now. `closed` follows. */
  destroy(): void;
}

export interface TlsPeer {
  /** The subject of the certificate that the peer has proved, as Java prints it (RFC 2253); null without one. */
  readonly subject: string | null;
  /** Whether other settings than those of the handshake trust the peer's certificate too. */
  isTrustedBy?(settings: TlsSettings): boolean;
}

export interface LinkEvents {
  /** The receiver may keep the view: its bytes are never overwritten. */
  data(bytes: Uint8Array): void;
  drain(): void;
  /** The TLS handshake failed, and why. `closed` follows. */
  handshakeFailed?(reason: string): void;
  /** The last event of a link, once. */
  closed(): void;
}

export interface ConnectEvents extends LinkEvents {
  /**
   * With TLS: the TCP connection is open. If the peer closes it during the handshake, as a proxy does whose broker has
   * died, only `closed` follows. `handshakeFailed` is for a handshake that one side rejected.
   */
  handshakeStarted?(): void;
  opened(): void;
  /** The system refused at once: nobody listens there, or (Bun reports it alike) no route exists. `closed` follows. */
  refused?(): void;
}

/** A failing disk: the log directory that the path lies in goes offline (KIP-112). */
export class DiskError extends Error {
  override readonly name = "DiskError";
  readonly operation: string;
  readonly path: string;
  /** The system's own code: ENOSPC, EIO, EROFS, EACCES… */
  readonly code: string;
  constructor(operation: string, path: string, code: string, cause?: unknown) {
    super(`${operation} ${path}: ${code}`, { cause });
    this.operation = operation;
    this.path = path;
    this.code = code;
  }
}

export type FileId = number;

/** A range of a file, readable without a copy while it is held. JavaScript never reads `bytes`: only a socket does. */
export interface FileView {
  readonly bytes: Uint8Array;
  /** Exactly once. The simulator poisons released views. */
  release(): void;
}

export interface PathInfo {
  readonly directory: boolean;
  readonly sizeBytes: number;
  readonly modifiedMs: number;
}

export interface DirectoryEntry {
  readonly name: string;
  readonly directory: boolean;
}

export interface OpenOptions {
  /** Creates the file where it is missing (default true). */
  readonly create?: boolean;
  /** Refuses every write; a directory that may not be touched can still be read (default false). */
  readonly readOnly?: boolean;
  /** The file is written with `writeDurably`, which then bypasses the page cache if it can (default false). */
  readonly direct?: boolean;
}

export interface FileWrite {
  readonly file: FileId;
  readonly position: number;
  /** Written one after the other, and none is empty. No chunks if there is only a writeback to start. */
  readonly chunks: readonly Uint8Array[];
  readonly sizeBytes: number;
  /** An fsync follows, so the disk should start on the file's dirty pages. */
  readonly writesBack: boolean;
}

/** Every call fails with DiskError. Paths are absolute. Writes, truncations and renames are durable once synced. */
export interface Disk {
  open(path: string, options?: OpenOptions): FileId;
  close(file: FileId): void;
  sizeBytes(file: FileId): number;
  /** Writes all chunks one after the other at `position`, into the page cache, now. Never short. */
  write(file: FileId, position: number, chunks: readonly Uint8Array[]): void;
  /** Zeroed memory for `writeDurably`. */
  allocate?(length: number): Uint8Array;
  /**
   * Writes into the page cache off the event loop, and resolves to each write's failure. The bytes must not change or
   * be freed until then. Null, now or as the result, leaves the writes to the caller.
   */
  writeMany?(writes: readonly FileWrite[]): Promise<readonly (DiskError | null)[] | null> | null;
  /** As `write` and `sync`, for the start of a buffer of `allocate`. Position and length are multiples of 4096. */
  writeDurably?(file: FileId, position: number, bytes: Uint8Array): Promise<void>;
  /** A copy of the range, shorter only where the file ends. */
  read(file: FileId, position: number, length: number): Uint8Array;
  /** Reads into the buffer; returns the bytes read, fewer only where the file ends. */
  readInto(file: FileId, position: number, into: Uint8Array): number;
  /** Sets the length; growing adds zeros (sparse). No view may reach beyond the new end. */
  truncate(file: FileId, length: number): void;
  /** Once it resolves, every earlier write and truncation survives power loss. A retry does not cover what failed. */
  sync(file: FileId): Promise<void>;
  /** No copy; the range must lie within the file. */
  view(file: FileId, position: number, length: number): FileView;
  /**
   * Sends the range to a `Link.descriptor` without a copy, and returns how many bytes that took: 0 if it is full, and
   * after any failure. No `drain` follows. The socket refers to the file's pages until the peer has them.
   */
  readonly sendFile?: ((file: FileId, position: number, length: number, socket: number) => number) | undefined;
  /** The smallest range for which `sendFile` is worth its system call; 32 KiB by default. */
  readonly sendFileBytesMin?: number | undefined;
  /** True: reading the range will not wait for the device. */
  cached(file: FileId, position: number, length: number): boolean;
  /** Brings the range into memory, off the loop. */
  load(file: FileId, position: number, length: number): Promise<void>;
  /**
   * Drops the file's pages from memory, so that the next read comes from the device. After a failed sync the two may
   * differ, for every later process as well, until the machine loses power. Nobody may hold a view of the file.
   */
  forget(file: FileId): void;
  /** Advises the kernel to drop the pages of the range, except those that are dirty or mapped. */
  evict?(file: FileId, position: number, length: number): void;
  /** True only if the file system confirms that no snapshot has the file's first block. */
  isUnshared?(file: FileId): boolean;

  info(path: string): PathInfo | null;
  /** Sets when a file was last changed; a later write changes it again. */
  setModified(path: string, modifiedMs: number): void;
  list(directory: string): DirectoryEntry[];
  /** While true, no fsync or durable write runs on the event loop, however fast the disk has been. */
  keepSyncsOffLoop?(isKept: boolean): void;
  /** With its parents; no error where it exists. */
  makeDirectory(path: string): void;
  /** Takes all permissions from the group and from others, if the path exists and this process owns it. */
  makePrivate?(path: string): void;
  /** Replaces an existing file. */
  rename(from: string, to: string): void;
  unlink(path: string): void;
  /** An empty directory. */
  removeDirectory(path: string): void;
  /** The entries (creations, renames, unlinks) of the directory survive power loss once it resolves. */
  syncDirectory(path: string): Promise<void>;
  /** An exclusive lock like that of Java's FileChannel.tryLock (lockf); null if another process holds it. */
  lock(path: string): { release(): void } | null;
  space(path: string): { totalBytes: number; usableBytes: number };
}

/** The garbage collector and the worker threads. */
export interface Work {
  /** Collects garbage now, which takes tens of milliseconds. */
  reclaim(): void;
  /** State of about this size has expired. Once that adds up, a collection returns its memory. */
  released?(bytes: number): void;
  /** These bytes must not be read any more. Only the simulator has this method: it overwrites them. */
  poison?(bytes: Uint8Array): void;
  /** Without it, every batch is validated on the event loop. */
  readonly scanner?: BatchScanner | undefined;
  /** Without it, searches and the parsing of large schemas run on the event loop. */
  readonly startThread?: StartThread | undefined;
}

export type ThreadName = "search" | "schemas";

/** Starts a thread with a heap of its own. Messages are cloned; one sent before the thread listens is lost. */
export type StartThread = (
  name: ThreadName,
  events: { received(message: unknown): void; failed(reason: string): void },
) => Thread;

export interface Thread {
  post(message: unknown, transfer: ArrayBuffer[]): void;
  /** Ends it at once. No event follows. */
  stop(): void;
}

/** One line per thing an operator cares about. */
export type LogFormat = "text" | "json";

export interface Logger {
  debug(message: string): void;
  info(message: string): void;
  warn(message: string): void;
  error(message: string): void;
  /**
   * From now on logs only lines of at least this severity, or of the one that `ofComponents` has for their component.
   * A logger without this method logs everything.
   */
  setLevel?(level: LogThreshold, ofComponents?: ReadonlyMap<string, LogThreshold>): void;
  setFormat?(format: LogFormat): void;
  /** A logger whose lines name this component. */
  child?(component: string): Logger;
}

export type LogThreshold = "debug" | "info" | "warn" | "error" | "silent";

export interface Ports {
  readonly clock: Clock;
  readonly random: Random;
  readonly net: Net;
  readonly disk: Disk;
  readonly work: Work;
  readonly logger: Logger;
  /** How many files and connections the process may have open; Infinity where that is not known. */
  readonly descriptorsMax: number;
  /** The container's memory limit. Missing or Infinity where there is none. */
  readonly memoryBytes?: number;
  /** Called only if tiered storage is on. */
  readonly openStore?: (location: StoreLocation) => Promise<ObjectStore>;
}
