/**
 * A large store's RocksDB directory. The writes since the last commit are in a transaction in memory, and a commit
 * appends them to the write-ahead log as one batch. After a crash the store is therefore at one of its commits.
 */
import { performance } from "../../common/runtime/real-timers.ts";
import { compareBytes } from "../bytes.ts";
import type { Pair, Rows } from "./database.ts";
import { EmptyRanges } from "./empty-ranges.ts";
import { storeFailure } from "./file-failure.ts";
import type { AddonBuffer, AddonDatabase, AddonTransaction, RocksDbAddon } from "./rocksdb-addon.ts";

const addonBuffer = (bytes: number): AddonBuffer => Object.assign(Buffer.alloc(bytes), { start: 0, end: 0 });

/** The addon's calls are synchronous, so all stores share these. The key buffer holds both bounds of a scan. */
const keyBuffer = addonBuffer(4 << 10);
const valueBuffer = addonBuffer(64 << 10);
const pairLengths = new Uint32Array(new ArrayBuffer(8));

const LOG_WARNINGS = 2;
const OPTIONS = {
  name: "default",
  // An optimistic transaction can fail if a memtable is flushed while it is open.
  mode: "pessimistic",
  compression: "lz4",
  maxWriteBufferNumber: 4,
  infoLogLevel: LOG_WARNINGS,
  maxLogFileSize: 1 << 20,
};

/**
 * By path. If the flush of a `close` fails, as on a full disk, the addon does not open the directory again in this
 * process until it is destroyed. That is left to the next open, because a new process can still use the files.
 */
const unclosed = new Map<string, AddonDatabase>();

function filled(buffer: AddonBuffer, bytes: Uint8Array): AddonBuffer {
  buffer.set(bytes);
  buffer.end = bytes.length;
  return buffer;
}

const copyOf = ({ buffer }: Buffer, length: number): Uint8Array => new Uint8Array(buffer, 0, length).slice();

export class RocksDatabase implements Rows {
  readonly #addon: RocksDbAddon;
  readonly #path: string;
  readonly #database: AddonDatabase;
  #open: AddonTransaction | null = null;
  readonly #emptyRanges = new EmptyRanges(
    (from, to) => this.#read(from, to, 0),
    () => performance.now(),
  );

  constructor(addon: RocksDbAddon, path: string) {
    this.#addon = addon;
    this.#path = path;
    try {
      unclosed.get(path)?.destroy();
      unclosed.delete(path);
      this.#database = new addon.Database();
      this.#database.open(path, OPTIONS);
      this.#database.setDefaultKeyBuffer(keyBuffer);
      this.#database.setDefaultValueBuffer(valueBuffer);
      this.#database.setIteratorState(Buffer.from(pairLengths.buffer));
    } catch (cause) {
      throw storeFailure(path, "open", cause);
    }
  }

  get(key: Uint8Array): Uint8Array | undefined {
    try {
      keyBuffer.set(key);
      const found = this.#transaction().getSync(key.length, 0);
      return typeof found === "number" ? copyOf(valueBuffer, found) : found;
    } catch (cause) {
      throw storeFailure(this.#path, "read", cause);
    }
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#emptyRanges.written(key);
    try {
      const fits = value.length > 0 && value.length <= valueBuffer.length;
      this.#transaction().putSync(filled(keyBuffer, key), fits ? filled(valueBuffer, value) : Buffer.from(value));
    } catch (cause) {
      throw storeFailure(this.#path, "write", cause);
    }
  }

  delete(key: Uint8Array): void {
    try {
      this.#transaction().removeSync(filled(keyBuffer, key));
    } catch (cause) {
      throw storeFailure(this.#path, "write", cause);
    }
  }

  scan(from: Uint8Array, to: Uint8Array, limit: number): Pair[] {
    return this.#emptyRanges.scan(from, to, limit);
  }

  last(from: Uint8Array, to: Uint8Array): Pair | undefined {
    const [pair] = this.#read(from, to, this.#addon.constants.ITERATOR_REVERSE_FLAG);
    return pair;
  }

  /** Without an fsync, a power loss can take the store back to an earlier commit. Its changelog has the rest. */
  commit(fsyncs = false): void {
    try {
      this.#open?.commitSync();
      this.#open = null;
      if (fsyncs) this.#database.syncWalSync();
    } catch (cause) {
      throw storeFailure(this.#path, "write", cause);
    }
  }

  /** Discards the writes since the last commit. */
  close(): void {
    try {
      try {
        this.#open?.abort();
      } finally {
        this.#open = null;
        this.#database.close();
      }
    } catch (cause) {
      unclosed.set(this.#path, this.#database);
      throw storeFailure(this.#path, "write", cause);
    }
  }

  /** Closes it, and deletes its directory. */
  destroy(): void {
    this.#database.destroy();
  }

  #transaction(): AddonTransaction {
    // There is no other writer, and a snapshot would keep compaction from dropping old values.
    this.#open ??= new this.#addon.Transaction(this.#database, { disableSnapshot: true });
    return this.#open;
  }

  *#read(from: Uint8Array, to: Uint8Array, direction: number): Generator<Pair> {
    if (compareBytes(from, to) >= 0) return;
    const { constants } = this.#addon;
    const flags = direction | constants.ITERATOR_INCLUDE_VALUES_FLAG | constants.ITERATOR_CONTEXT_IS_TRANSACTION_FLAG;
    try {
      keyBuffer.set(from);
      keyBuffer.set(to, from.length);
      const iterator = new this.#addon.Iterator(
        this.#transaction(),
        flags,
        from.length,
        from.length,
        from.length + to.length,
      );
      try {
        for (;;) {
          const next = iterator.next();
          if (typeof next === "object") yield [next.key, next.value];
          else if (next !== constants.ITERATOR_RESULT_FAST) return;
          else yield [copyOf(keyBuffer, pairLengths[0] as number), copyOf(valueBuffer, pairLengths[1] as number)];
        }
      } finally {
        iterator.return();
      }
    } catch (cause) {
      throw storeFailure(this.#path, "read", cause);
    }
  }
}
