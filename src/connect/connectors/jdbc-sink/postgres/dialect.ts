/** PostgreSQL as a dialect of the JDBC sink. */
import { isTransient, sqlState } from "../../postgres/connection.ts";
import type { Dialect } from "../dialect.ts";
import { PostgresTarget } from "./target.ts";
import { checkServer } from "./transaction.ts";

/**
 * The states that a record can cause: keys that are equal only to PostgreSQL, invalid values, constraints, limits,
 * a trigger's exception, the syntax of an hstore, ltree or tsvector, and the names of new columns and tables.
 */
const BAD_RECORD_STATE = /^(21|22|23|44|54|P0|42601|42701|42P07|42710|3F000)/;

/** The table is no longer as it was described. */
const STALE_TABLE_STATE = /^(42P01|42703|42704|42804|42883)/;

/** A primary that became a standby, and a statement that was cancelled. */
const RETRIABLE_STATE = /^(25006|57014)/;

export const postgresDialect: Dialect = {
  name: "PostgreSQL",
  open: (options, context) => PostgresTarget.open(options, context),
  check: checkServer,
  failureOf(error) {
    // Before version 16, hstore reports invalid text as an internal error.
    const { file, routine, detail = "" } = error as { file?: string; routine?: string; detail?: string };
    const code = file === "hstore_io.c" ? "42601" : (sqlState(error) ?? "");
    const isRetriable = isTransient(error) || RETRIABLE_STATE.test(code);
    // A trigger can raise any state.
    const isRaised = routine === "exec_stmt_raise" && !isRetriable;
    // As in: Key (post, "Author")=(7, 1) is not present in table "post".
    const [, names] = (/^2350[35]$/.test(code) && /\((.+?)\)=\(/.exec(detail)) || [];
    return {
      code,
      // The last is a foreign key that keeps its parent table from being truncated.
      isBadRecord: BAD_RECORD_STATE.test(code) || isRaised || routine === "heap_truncate_check_FKs",
      isBadRow: /^(2[123]|44|54000|P0|42601)/.test(code) || isRaised,
      isBadValue: code.startsWith("22"),
      keyColumns: names?.split(", ").map((name) => name.replace(/^"|"$/g, "")) ?? [],
      isStaleTable: STALE_TABLE_STATE.test(code),
      isRetriable,
      isDenied: code === "42501",
      isDependedOn: /^(0A000|2BP01|42804)/.test(code),
    };
  },
};
