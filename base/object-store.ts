/** The port of tiered storage: objects that are written once. `src/common/runtime/object-store/` and the simulator have one. */

/** A request failed. The message is safe to log: it never contains credentials. */
export class StoreError extends Error {
  override readonly name = "StoreError";
}

/** The server has rejected a conditional PUT as not implemented. */
export class ConditionUnsupported extends StoreError {}

/** Keys have the form DIRECTORY/NAME. Every call ends within a time limit, and fails with StoreError. */
export interface ObjectStore {
  /**
   * The object is durable once this resolves; after a failure it may be absent or partial. `content` is called once,
   * and its errors are passed on unchanged. It may free a chunk once the next one is requested.
   */
  put(key: string, sizeBytes: number, content: () => AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<void>;
  /** Shorter only where the object ends; null if it does not exist. The bytes have a buffer of their own. */
  get(key: string, position: number, length: number): Promise<Uint8Array | null>;
  /** Succeeds if the object does not exist. */
  delete(key: string): Promise<void>;
  /** All keys in the directory. */
  list(directory: string): Promise<string[]>;
  /** Fails if the store needs credentials and there are none. */
  checkCredentials?(): Promise<void>;
  /** Aborts the requests in flight. */
  close(): void;
}

/** A store in which processes that do not know of each other can compete for a key. */
export interface ExclusiveStore extends ObjectStore {
  /**
   * The object appears whole or not at all, and is durable once this resolves. False if the key exists, which may be
   * the work of this call's own first attempt.
   */
  create(key: string, bytes: Uint8Array): Promise<boolean>;
}

/** A store in which one listing shows whether objects are lost or truncated. */
export interface BackupStore extends ExclusiveStore {
  /** The size of each object in the directory and below it, by key. */
  sizes(directory: string): Promise<Map<string, number>>;
}

export type StoreLocation = { readonly kind: "file"; readonly path: string } | S3Location;

export interface S3Location {
  readonly kind: "s3";
  readonly bucket: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
  /** Null for the one in AWS's own settings, which is AWS by default. */
  readonly endpoint: string | null;
  /** Where the bucket's name goes. By default that is the host name for AWS, and the path for any other endpoint. */
  readonly addressing?: "path" | "virtual";
  /** Server-side encryption. By default the bucket decides. */
  readonly encryption?: { readonly algorithm: "AES256" | "aws:kms"; readonly kmsKeyId?: string };
}
