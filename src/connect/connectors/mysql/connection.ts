/** A connection to MySQL or MariaDB, for the source and the sink. The driver is loaded by the first one. */
import { isIP, type Socket } from "node:net";
import type { Connection, ConnectionOptions, QueryError, SslOptions } from "mysql2";
import { decodeAnyText } from "../../../common/files/encoding.ts";
import { isHangUp } from "../../../common/security/tls/hang-up.ts";
import { RetriableError } from "../../api/errors.ts";
import { readRegularFile } from "../../api/regular-file.ts";

export const SSL_MODES = ["disabled", "preferred", "required", "verify_ca", "verify_identity"] as const;
const VALIDATION_MS = 10_000;

export interface MysqlOptions {
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string | null;
  readonly database?: string;
  readonly sslMode: string;
  /** Paths of PEM files. */
  readonly sslCa?: string | null;
  readonly sslCert?: string | null;
  readonly sslKey?: string | null;
  readonly connectTimeoutMs?: number;
}

/** Dates, decimals, JSON and 64-bit integers are text, and binary values are buffers. */
export type Cell = string | number | Buffer | null;

export const quoteName = (name: string): string => `\`${name.replaceAll("`", "``")}\``;
export const quoteTable = (database: string, name: string): string => `${quoteName(database)}.${quoteName(name)}`;
/** Every session sets an sql_mode in which a backslash escapes. */
export const quoteText = (text: string): string => `'${text.replace(/['\\]/g, "$&$&").replaceAll("\0", "\\0")}'`;

/** The number of an error that the server sent. */
export function errorNumber(error: unknown): number | null {
  const { errno, sqlState } = error as QueryError;
  return sqlState === undefined || errno === undefined ? null : errno;
}

const LOCK_WAIT_TIMEOUT = 1205;
export const isLockTimeout = (error: unknown): boolean => errorNumber(error) === LOCK_WAIT_TIMEOUT;

export const SYNTAX_ERROR = 1064;
/** A missing table or database, or a missing privilege. */
export const UNREADABLE_TABLE: readonly number[] = [1044, 1049, 1142, 1143, 1146];

/** Whether a write failed because of `read_only` or `super_read_only`, as during a switchover. */
export function isReadOnly(error: unknown): boolean {
  const number = errorNumber(error);
  return number === 1836 || (number === 1290 && /read.only/.test((error as Error).message));
}

/** Too many connections, a shutdown, a lock timeout, a deadlock, a killed query, a changed table. */
const TRANSIENT = new Set([1040, 1053, 1152, 1158, 1159, 1160, 1161, 1203, 1205, 1213, 1317, 1412, 1927, 4031]);
const NETWORK_CODE =
  /^(PROTOCOL_CONNECTION_LOST|E(CONN[A-Z]+|PIPE|TIMEDOUT|(HOST|NET)(UNREACH|DOWN)|NOTFOUND|AI_AGAIN))$/;

/** mysql2 gives every error of the TLS handshake one code, whether the certificate or the network caused it. */
const isInterruptedHandshake = ({ code, syscall, message }: QueryError): boolean =>
  code === "HANDSHAKE_SSL_ERROR" && (syscall !== undefined || isHangUp(message));

/** Whether the same work may succeed later on a new connection. A wrong password or certificate is not transient. */
export function isTransient(error: unknown): boolean {
  const { errno = 0, code = "" } = error as QueryError;
  return (
    error instanceof RetriableError ||
    isReadOnly(error) ||
    TRANSIENT.has(errno) ||
    TRANSIENT.has(Number(code)) ||
    NETWORK_CODE.test(code) ||
    isInterruptedHandshake(error as QueryError)
  );
}

function tlsOptions({ sslMode, sslCa, sslCert, sslKey, host }: MysqlOptions): SslOptions {
  // Any public CA would do, and it issues certificates to everybody.
  if (sslMode === "verify_ca" && !sslCa) throw new Error("The TLS mode verify_ca needs a CA's certificate");
  if (sslMode === "verify_identity" && isIP(host)) throw new Error("The TLS mode verify_identity needs a host name");
  return {
    rejectUnauthorized: sslMode.startsWith("verify"),
    verifyIdentity: sslMode === "verify_identity",
    ...(sslCa && { ca: decodeAnyText(readRegularFile(sslCa)) }),
    ...(sslCert && { cert: decodeAnyText(readRegularFile(sslCert)) }),
    ...(sslKey && { key: decodeAnyText(readRegularFile(sslKey)) }),
  };
}

/** What mysql2 has beside its declared interface. */
interface Internals {
  readonly stream: Socket;
  sequenceId: number;
  addCommand(command: { execute(packet: Packet | undefined): boolean }): void;
}

interface Packet {
  readonly buffer: Buffer;
  readonly offset: number;
  readonly end: number;
  isError(): boolean;
  isEOF(): boolean;
  asError(encoding: string): Error;
}

/** Takes what a statement or a command delivers. */
export interface Receiver<T> {
  add(item: T): void;
  complete(): void;
  fail(error: unknown): void;
}

export class MysqlConnection {
  readonly #driver: Connection & Internals;
  readonly #waiting = new Set<(error: unknown) => void>();
  #failure: unknown = null;
  #release = (): void => {};

  /** `signal` closes it. The session's time zone is UTC. */
  static async open(
    options: MysqlOptions,
    signal: AbortSignal,
    more: ConnectionOptions = {},
  ): Promise<MysqlConnection> {
    const { default: mysql } = await import("mysql2");
    signal.throwIfAborted();
    const connection = new MysqlConnection(
      mysql.createConnection({
        host: options.host,
        port: options.port,
        user: options.user,
        password: options.password ?? "",
        ...(options.database && { database: options.database }),
        ...(options.sslMode !== "disabled" && { ssl: tlsOptions(options) }),
        connectTimeout: options.connectTimeoutMs ?? 30_000,
        charset: "UTF8MB4_GENERAL_CI",
        // With it, a server could ask for the worker's files.
        flags: ["-LOCAL_FILES"],
        rowsAsArray: true,
        dateStrings: true,
        jsonStrings: true,
        supportBigNumbers: true,
        bigNumberStrings: true,
        keepAliveInitialDelay: 30_000,
        ...more,
      }),
    );
    const close = (): void => connection.close();
    signal.addEventListener("abort", close, { once: true });
    connection.#release = () => signal.removeEventListener("abort", close);
    try {
      // A paused connector does not read, for any time.
      await connection.query(
        "SET time_zone = '+00:00', sql_mode = 'STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO', autocommit = 1, net_write_timeout = 2000000, wait_timeout = 2000000",
      );
      return connection;
    } catch (error) {
      connection.close();
      if (options.sslMode !== "preferred" || (error as QueryError).code !== "HANDSHAKE_NO_SSL_SUPPORT") throw error;
      return MysqlConnection.open({ ...options, sslMode: "disabled" }, signal, more);
    }
  }

  /** For `validate`. Every failure is retriable, so that a task starts regardless and handles the cause itself. */
  static async check(options: MysqlOptions, check: (connection: MysqlConnection) => Promise<unknown>): Promise<void> {
    const signal = AbortSignal.timeout(VALIDATION_MS);
    try {
      const connection = await MysqlConnection.open(options, signal);
      await check(connection).finally(() => connection.close());
    } catch (error) {
      const { message, code } = error as NodeJS.ErrnoException;
      const reason = signal.aborted ? `no response in ${VALIDATION_MS} ms` : message || code;
      throw new RetriableError(`Cannot use MySQL at ${options.host}:${options.port}: ${reason}`);
    }
  }

  constructor(driver: Connection) {
    this.#driver = driver as Connection & Internals;
    driver.on("error", (error) => this.#fail(error));
  }

  /** A statement without a result set gives one row, with the number of rows that it matched. */
  query<Row = Cell[]>(sql: string): Promise<Row[]> {
    return this.#query(sql, true);
  }

  /** The rows by the names of their columns. */
  records(sql: string): Promise<Record<string, Cell>[]> {
    return this.#query(sql, false);
  }

  /** For statements that read a whole table, whatever limit the server or the user has. */
  async liftTimeLimit(): Promise<void> {
    const isMariaDb = /mariadb/i.test(String((await this.query("SELECT VERSION()"))[0]?.[0]));
    await this.query(`SET ${isMariaDb ? "max_statement_time" : "max_execution_time"} = 0`);
  }

  #query<Row>(sql: string, rowsAsArray: boolean): Promise<Row[]> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== null) return reject(this.#failure);
      this.#waiting.add(reject);
      this.#driver.query({ sql, rowsAsArray }, (error, result) => {
        this.#waiting.delete(reject);
        if (error?.fatal) this.#fail(error);
        if (error) reject(error);
        else resolve((Array.isArray(result) ? result : [[result.affectedRows]]) as Row[]);
      });
    });
  }

  stream(sql: string, receiver: Receiver<Cell[]>): void {
    const fail = (error: unknown): void => receiver.fail(error);
    if (!this.#watch(fail)) return;
    const query = this.#driver.query(sql);
    query.on("result", (row) => receiver.add(row as unknown as Cell[]));
    query.on("error", fail);
    query.on("end", () => {
      this.#waiting.delete(fail);
      receiver.complete();
    });
  }

  /** Sends a command that the driver lacks, and delivers the packets of its response. */
  command(payload: Buffer, receiver: Receiver<Buffer>): void {
    const fail = (error: unknown): void => receiver.fail(error);
    if (!this.#watch(fail)) return;
    const [driver, waiting] = [this.#driver, this.#waiting];
    driver.addCommand({
      execute(packet) {
        if (packet === undefined) {
          const header = Buffer.alloc(4);
          header.writeUIntLE(payload.length, 0, 3);
          driver.sequenceId = 1;
          driver.stream.write(Buffer.concat([header, payload]));
        } else if (packet.isError()) receiver.fail(packet.asError("utf8"));
        else if (packet.isEOF()) {
          // The server closes the connection after a binlog's last event, which must not discard what is queued.
          waiting.delete(fail);
          receiver.complete();
        } else receiver.add(packet.buffer.subarray(packet.offset, packet.end));
        return false;
      },
    });
  }

  pause(): void {
    this.#driver.stream.pause();
  }

  resume(): void {
    this.#driver.stream.resume();
  }

  /** The server rolls back an open transaction, and releases its locks. */
  close(): void {
    this.#fail(new RetriableError("The connection was closed"));
    this.#release();
    this.#driver.destroy();
    this.#driver.stream.destroy();
  }

  #watch(fail: (error: unknown) => void): boolean {
    if (this.#failure === null) this.#waiting.add(fail);
    else fail(this.#failure);
    return this.#failure === null;
  }

  #fail(error: unknown): void {
    this.#failure ??= error;
    for (const fail of this.#waiting) fail(this.#failure);
    this.#waiting.clear();
  }
}
