/**
 * The catalog (information_schema) describes a table as it is now, but the stream is at an earlier place of the binlog.
 * This finds the schema statements between the two, by reading ahead of the stream on a second connection. It remembers
 * them, so it reads each part of the binlog at most once. history.ts has an example.
 */
import { assert } from "../../../../../base/assert.ts";
import { RetriableError } from "../../../api/errors.ts";
import type { TableName } from "../../change-capture/table-filter.ts";
import { errorNumber, quoteTable, UNREADABLE_TABLE } from "../../mysql/connection.ts";
import {
  comparePlaces,
  endOf,
  isQuery,
  type Place,
  readQuery,
  readTransactionStart,
  startsTransaction,
} from "../binlog/events.ts";
import { TransactionOutcome } from "../binlog/outcome.ts";
import { binlogStatus, loadDefinition } from "../catalog.ts";
import { scanBinlog, statementOf } from "../scan.ts";
import type { Session } from "../session.ts";
import type { Clause } from "../sql/clauses.ts";
import type { SchemaChange } from "../sql/statements.ts";
import type { Definition } from "../table.ts";

/** A table as the catalog has it now, and the statements that have changed it since the stream's place. */
export interface LaterTableState {
  /** The clauses of each ALTER TABLE since the stream's place, oldest first. Null for one that could not be parsed. */
  readonly alterations: readonly (readonly Clause[] | null)[];
  /** Null if the table is gone, or the user may not read it. */
  readonly catalogDefinition: Definition | null;
  /** A statement since the stream's place has dropped or replaced the table. */
  readonly isDropped: boolean;
  /** The end of the binlog at the time when the catalog was read. */
  readonly catalogPlace: Place;
}

const ATTEMPTS_MAX = 10;

type IdOf = (table: TableName) => string;

/**
 * Follows a table through the changes, and collects its ALTER TABLEs. `name` is its last name, or null if it is
 * dropped.
 */
export function traceTable(
  table: TableName,
  changes: readonly SchemaChange[],
  idOf: IdOf,
): { readonly name: TableName | null; readonly alterations: LaterTableState["alterations"] } {
  const alterations: (readonly Clause[] | null)[] = [];
  let name = table;
  for (const change of changes) {
    if (change.kind === "unknown") alterations.push(null);
    else if ("database" in change) {
      const isDropped = change.kind === "dropDatabase" && idOf({ ...name, schema: change.database }) === idOf(name);
      if (isDropped) return { name: null, alterations };
    } else if (idOf(change.table) !== idOf(name)) continue;
    else if (change.kind === "alter") alterations.push(change.clauses);
    else if (change.kind === "rename") name = change.to;
    else if (change.kind === "drop" || !change.ifNotExists) return { name: null, alterations };
  }
  return { name, alterations };
}

export class Lookahead {
  readonly #session: Session;
  readonly #idOf: IdOf;
  #statements: { readonly end: Place; readonly changes: readonly SchemaChange[] }[] = [];
  #scannedUpTo: Place | null = null;

  constructor(session: Session, idOf: IdOf) {
    this.#session = session;
    this.#idOf = idOf;
  }

  /**
   * The schema changes from `place` to `end`, which by default is the end of the binlog. Earlier statements are
   * forgotten, so `place` must not decrease from one call to the next.
   */
  async changesAfter(place: Place, end?: Place): Promise<SchemaChange[]> {
    const { connection, server } = this.#session;
    const to = end ?? (await binlogStatus(connection, server));
    const from = this.#scannedUpTo !== null && comparePlaces(this.#scannedUpTo, place) > 0 ? this.#scannedUpTo : place;
    this.#statements = this.#statements.filter((statement) => comparePlaces(statement.end, place) > 0);
    let hasEffect = true;
    let transaction: TransactionOutcome | null = null;
    for await (const events of scanBinlog(this.#session, from, to)) {
      for (const event of events) {
        // A crash can roll back a CREATE TABLE ... SELECT whose statement is in the binlog.
        if (transaction?.add(event) === "torn") this.#forgetFrom(transaction.start);
        if (transaction?.state !== "open") transaction = TransactionOutcome.startedBy(event);
        if (startsTransaction(event.type)) hasEffect = !readTransactionStart(event).hasNoEffect;
        if (!hasEffect || !isQuery(event.type)) continue;
        const query = readQuery(event);
        if (query.sql.length === "BEGIN".length) continue;
        const statement = await statementOf(this.#session, query);
        if (statement.kind === "schema") this.#statements.push({ end: endOf(event), changes: statement.changes });
      }
    }
    this.#scannedUpTo = comparePlaces(from, to) > 0 ? from : to;
    return this.#statements.flatMap(({ changes }) => changes);
  }

  /**
   * For tables that exist at `place`, in the same order. The catalog must be asked for a table's present name. If a
   * table is renamed again while the catalog is being read, this starts over.
   */
  async laterStatesOf(tables: readonly TableName[], place: Place): Promise<LaterTableState[]> {
    const traces = (changes: readonly SchemaChange[]) => tables.map((table) => traceTable(table, changes, this.#idOf));
    let names = traces(await this.changesAfter(place)).map(({ name }) => name);
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const { definitions, end } = await this.#readCatalog(names);
      const all = traces(await this.changesAfter(place, end));
      if (all.every(({ name }, at) => Bun.deepEquals(name, names[at]))) {
        return all.map(({ name, alterations }, at) => {
          const catalogDefinition = definitions[at];
          assert(catalogDefinition !== undefined, "the catalog was read for each table");
          assert(name !== null || catalogDefinition === null, "a dropped table never gets its successor's definition");
          return { alterations, catalogDefinition, isDropped: name === null, catalogPlace: end };
        });
      }
      names = all.map(({ name }) => name);
    }
    throw new RetriableError("Tables are being renamed faster than their definitions can be read");
  }

  #forgetFrom(place: Place): void {
    this.#statements = this.#statements.filter(({ end }) => comparePlaces(end, place) <= 0);
  }

  /**
   * A statement that changes a table holds its metadata lock until the change is both in the binlog and in the catalog.
   * The SELECT takes that lock in shared mode until the ROLLBACK, so the definitions are exactly those at `end`. Reads
   * and writes of rows do not wait for it.
   */
  async #readCatalog(
    names: readonly (TableName | null)[],
  ): Promise<{ readonly definitions: readonly (Definition | null)[]; readonly end: Place }> {
    const { connection, server } = this.#session;
    const definitionOf = async (table: TableName): Promise<Definition | null> => {
      try {
        await connection.query(`SELECT 1 FROM ${quoteTable(table.schema, table.name)} LIMIT 0`);
      } catch (error) {
        if (UNREADABLE_TABLE.includes(errorNumber(error) ?? 0)) return null;
        throw error;
      }
      return await loadDefinition(connection, table, server.isMariaDb);
    };
    await connection.query("START TRANSACTION READ ONLY");
    try {
      const definitions: (Definition | null)[] = [];
      for (const name of names) definitions.push(name && (await definitionOf(name)));
      return { definitions, end: await binlogStatus(connection, server) };
    } finally {
      await connection.query("ROLLBACK");
    }
  }
}
