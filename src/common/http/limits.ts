/** The limits of the HTTP listener, which docs/limits.md states. */
import { TooManyRequests } from "./errors.ts";

const MIB = 1 << 20;

export const limits = {
  connections: 1_000,
  /** Requests in progress on one connection. */
  pipelined: 32,
  /** A connection is closed after this long without progress. Load balancers usually keep an idle one for 60 s. */
  idleMs: 120_000,
  /** This much of a request body is progress, as are the first byte of a request and any byte of a response. */
  progressBytes: 64 << 10,
  headerBytes: 64 << 10,
  /** For all requests and responses in progress. */
  memoryBytes: 80 * MIB,
  /** The part of it that only requests of up to `smallRequestBytes` can use. */
  memoryForSmallRequestsBytes: 10 * MIB,
  smallRequestBytes: 256 << 10,
  /** Beside the budget: the batches that pages have ended in. */
  openBatchBytes: 8 * MIB,
  /** How long HTTP work may go on in one turn of the event loop. */
  sliceMs: 5,
  /** Of a body with records. */
  bodyBytes: 8 * MIB,
  /** Of any other body. */
  adminBodyBytes: MIB,
  adminBodyValues: 50_000,
  jsonDepth: 100,
  producedRecords: 10_000,
  /** Of a REST Proxy request. A log shipper sends a whole chunk of about 2 MB, and cannot split it. */
  proxiedRecords: 100_000,
  /** REST Proxy's consumer instances on this node, those of one principal, and how long an unused one lasts. */
  consumers: 500,
  consumersOfPrincipal: 200,
  consumerIdleMs: 300_000,
  /** Of one response to a consumer instance. Its first record is returned whatever its size. */
  consumedRecords: 10_000,
  consumedBytes: 4 * MIB,
  /** Of one record that is produced. */
  recordHeaders: 1_000,
  pageItems: 1_000,
  reads: 8,
  /** How long a read, a search or a password check waits for its turn. */
  waitMs: 10_000,
  /** The requests of each of those kinds that may wait, and those of one principal among them. */
  waiting: 1_000,
  waitingOfPrincipal: 250,
  tails: 64,
  scannedRecords: 100_000,
  scannedBytes: 64 * MIB,
  /** Of the keys, values and headers in one response. */
  returnedBytes: 16 * MIB,
  /** Of one batch that is read, and of one of its records: each is decoded in one step. */
  decompressedBytes: 16 * MIB,
  readHeaders: 10_000,
  passwordChecks: 32,
  /** Of one Kafka request. */
  timeoutMs: 30_000,
} as const;

/** An amount that the requests in progress share. */
export class Capacity {
  #free: number;
  readonly #message: string;

  constructor(size: number, what: string) {
    this.#free = size;
    this.#message = `The limit of ${size} ${what} is reached. Try again later.`;
  }

  /** Returns the release, to be called once. @throws TooManyRequests */
  take(amount = 1): () => void {
    if (amount > this.#free) throw new TooManyRequests(this.#message);
    this.#free -= amount;
    return () => {
      this.#free += amount;
    };
  }

  async during<Value>(work: () => Promise<Value>): Promise<Value> {
    const release = this.take();
    try {
      return await work();
    } finally {
      release();
    }
  }
}
