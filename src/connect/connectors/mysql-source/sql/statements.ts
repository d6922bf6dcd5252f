/**
 * Says what a statement of the binlog means for the tables. The server has executed it, so the parser need not find
 * errors. What it cannot read makes a table's definition unknown, and is never guessed.
 */
import type { TableName } from "../../change-capture/table-filter.ts";
import {
  type Clause,
  parseAlteration,
  parseElement,
  parseIndexParts,
  parseOptions,
  parseTableName,
} from "./clauses.ts";
import { type SqlContext, SqlMode, Tokens, UnreadableSqlError } from "./tokens.ts";

/** `clauses` is null if they could not be read. */
export type SchemaChange =
  | {
      readonly kind: "create";
      readonly table: TableName;
      readonly clauses: readonly Clause[] | null;
      readonly like?: TableName;
      readonly ifNotExists: boolean;
    }
  | {
      readonly kind: "alter";
      readonly table: TableName;
      readonly clauses: readonly Clause[] | null;
      /** A table whose rows become a partition, or which gets those of one. */
      readonly partitionTable?: TableName;
    }
  | { readonly kind: "rename"; readonly table: TableName; readonly to: TableName }
  | { readonly kind: "drop"; readonly table: TableName }
  | {
      readonly kind: "createDatabase" | "alterDatabase" | "dropDatabase";
      readonly database: string;
      readonly charset?: string | undefined;
      readonly ifNotExists?: boolean;
    }
  /** Not even the table's name could be read. */
  | { readonly kind: "unknown" };

export interface SchemaStatement {
  readonly kind: "schema";
  readonly changes: readonly SchemaChange[];
  /** An operation that changes the rows of these tables without logging them. */
  readonly unlogged?: { readonly operation: string; readonly tables: readonly TableName[] };
  /** Whether it may add a foreign key that cascades, and whether it may drop one. Absent if it does neither. */
  readonly foreignKeys?: { readonly adds: boolean; readonly drops: boolean };
}

export type Statement =
  | SchemaStatement
  | { readonly kind: "truncate"; readonly table: TableName }
  /** Rows were changed by a statement. `targets` has each table that it may write, but none that it only reads. */
  | { readonly kind: "write"; readonly targets: readonly TableName[] }
  /** `other` is known to change no row. `unrecognized` may have changed any. */
  | { readonly kind: "partialRollback" | "other" | "unrecognized" };

const HARMLESS =
  "ANALYZE|BEGIN|COMMIT|FLUSH|GRANT|INSTALL|OPTIMIZE|RELEASE|RENAME|REPAIR|REVOKE|ROLLBACK|SAVEPOINT|SET|START|UNINSTALL|XA";
const OTHER: Statement = { kind: "other" };
const schema = (...changes: SchemaChange[]): SchemaStatement => ({ kind: "schema", changes });

function orNull<T>(parse: () => T): T | null {
  try {
    return parse();
  } catch (error) {
    if (error instanceof UnreadableSqlError) return null;
    throw error;
  }
}

/** In MariaDB's Oracle mode, types have other meanings. */
const isOracle = ({ context }: Tokens): boolean => context.isMariaDb && (context.sqlMode & SqlMode.ORACLE) !== 0;

function skipWait(tokens: Tokens): void {
  if (tokens.is("WAIT") && tokens.peek(1).kind === "number") for (const _ of [0, 1]) tokens.next();
  else tokens.accept("NOWAIT");
}

function parseCreateTable(tokens: Tokens): SchemaStatement {
  const ifNotExists = tokens.accept("IF NOT EXISTS");
  const table = parseTableName(tokens);
  if (tokens.accept("LIKE") || tokens.accept("( LIKE"))
    return schema({ kind: "create", table, clauses: [], like: parseTableName(tokens), ifNotExists });
  let clauses = orNull(() => {
    const all = tokens.list(() => parseElement(tokens)).flat();
    do all.push(...parseOptions(tokens));
    while (tokens.accept(","));
    return all;
  });
  // With binlog_format=ROW, the server logs CREATE TABLE ... SELECT as a plain CREATE TABLE, and rows.
  while (tokens.peek().kind !== "end" && !tokens.is("SELECT")) tokens.next();
  const isFilled = tokens.is("SELECT");
  if (isFilled || isOracle(tokens)) clauses = null;
  const statement = schema({ kind: "create", table, clauses, ifNotExists });
  return isFilled ? { ...statement, unlogged: { operation: "CREATE TABLE ... SELECT", tables: [table] } } : statement;
}

function parseAlterTable(tokens: Tokens, ignoresRows: boolean): Statement {
  tokens.accept("IF EXISTS");
  const table = parseTableName(tokens);
  skipWait(tokens);
  const alteration = orNull(() => parseAlteration(tokens));
  if (alteration === null) return schema({ kind: "alter", table, clauses: null });
  const { clauses, renamedTo, unlogged = ignoresRows ? { operation: "ALTER IGNORE" } : undefined } = alteration;
  const partition = alteration.unlogged?.other && { partitionTable: alteration.unlogged.other };
  const changes: SchemaChange[] = [{ kind: "alter", table, clauses: isOracle(tokens) ? null : clauses, ...partition }];
  if (renamedTo !== undefined) changes.push({ kind: "rename", table, to: renamedTo });
  if (unlogged === undefined) return schema(...changes);
  const { operation, other } = unlogged;
  if (other !== undefined && operation === "CONVERT TABLE") changes.push({ kind: "drop", table: other });
  if (other !== undefined && operation === "CONVERT PARTITION")
    changes.push({ kind: "create", table: other, clauses: [], like: table, ifNotExists: false });
  return { ...schema(...changes), unlogged: { operation, tables: other === undefined ? [table] : [table, other] } };
}

function parseIndexStatement(tokens: Tokens, isCreate: boolean, replaces: boolean): Statement {
  const isUnique = tokens.accept("UNIQUE");
  tokens.accept("FULLTEXT|SPATIAL|VECTOR");
  tokens.expect("INDEX");
  const isOptional = tokens.accept("IF NOT EXISTS") || tokens.accept("IF EXISTS");
  const name = tokens.name();
  while (!tokens.accept("ON")) tokens.next();
  const table = parseTableName(tokens);
  const clauses: Clause[] = isCreate && !replaces ? [] : [{ kind: "dropIndex", name }];
  if (isCreate)
    clauses.push({ kind: "addIndex", index: { name, isUnique, parts: parseIndexParts(tokens) }, isOptional });
  return schema({ kind: "alter", table, clauses });
}

function parseDatabase(tokens: Tokens, verb: "create" | "alter" | "drop", replaces: boolean): Statement {
  const ifNotExists = tokens.accept("IF NOT EXISTS");
  tokens.accept("IF EXISTS");
  const hasName = verb !== "alter" || !tokens.is("DEFAULT|CHARACTER|CHAR|CHARSET|COLLATE|ENCRYPTION|READ|COMMENT");
  const name = hasName ? tokens.name() : tokens.context.database;
  const database = tokens.context.foldsNames ? name.toLowerCase() : name;
  const charset = parseOptions(tokens).findLast((clause) => clause.kind === "charset")?.charset;
  const change = { kind: `${verb}Database`, database, charset, ifNotExists } as const;
  return replaces ? schema({ kind: "dropDatabase", database }, change) : schema(change);
}

function separated<T>(tokens: Tokens, item: () => T): T[] {
  tokens.accept("IF EXISTS");
  const items = [item()];
  while (tokens.accept(",")) items.push(item());
  return items;
}

function parseRenameTables(tokens: Tokens): Statement {
  const pairs = separated(tokens, (): SchemaChange => {
    const table = parseTableName(tokens);
    skipWait(tokens);
    tokens.expect("TO");
    return { kind: "rename", table, to: parseTableName(tokens) };
  });
  return schema(...pairs);
}

/** The tables of an UPDATE before its SET, or of a DELETE before its WHERE. A subquery only reads. */
function parseTargets(tokens: Tokens): TableName[] {
  const targets: TableName[] = [];
  while (tokens.accept("LOW_PRIORITY|QUICK|IGNORE|HISTORY|FROM"));
  for (let isNext = true; tokens.peek().kind !== "end" && !tokens.is("SET|WHERE|ORDER|LIMIT");) {
    if (tokens.is("( SELECT|WITH")) tokens.skip();
    else if (tokens.accept("(|,|JOIN|STRAIGHT_JOIN|FROM|USING")) {
      isNext = true;
      continue;
    } else if (isNext && !tokens.is("{") && tokens.peek(2).keyword !== "*") {
      const target = orNull(() => parseTableName(tokens));
      if (target === null) tokens.next();
      else targets.push(target);
    } else tokens.next();
    isNext = false;
  }
  return targets;
}

function parseWrite(tokens: Tokens): TableName[] {
  if (tokens.is("WITH")) while (!tokens.is("UPDATE|DELETE")) tokens.skip();
  const { keyword } = tokens.next();
  if (keyword === "UPDATE" || keyword === "DELETE") return parseTargets(tokens);
  // The call of a stored function that writes.
  if (keyword === "SELECT" || keyword === "DO") return [];
  if (keyword === "LOAD") while (!tokens.accept("INTO TABLE")) tokens.next();
  while (tokens.accept("LOW_PRIORITY|DELAYED|HIGH_PRIORITY|IGNORE|INTO"));
  return [parseTableName(tokens)];
}

function parseDefinition(tokens: Tokens): Statement {
  const verb = tokens.next().keyword.toLowerCase() as "create" | "alter" | "drop";
  const replaces = tokens.accept("OR REPLACE");
  tokens.accept("ONLINE");
  const ignoresRows = tokens.accept("IGNORE");
  if (tokens.accept("DATABASE|SCHEMA")) return parseDatabase(tokens, verb, replaces);
  if (tokens.is("INDEX") || tokens.is("UNIQUE|FULLTEXT|SPATIAL|VECTOR INDEX"))
    return parseIndexStatement(tokens, verb === "create", replaces);
  if (!tokens.accept("TABLE|TABLES")) return OTHER;
  if (verb === "create") {
    const statement = parseCreateTable(tokens);
    const [{ table }] = statement.changes as [SchemaChange & { kind: "create" }];
    return replaces ? { ...statement, changes: [{ kind: "drop", table }, ...statement.changes] } : statement;
  }
  if (verb === "alter") return parseAlterTable(tokens, ignoresRows);
  return schema(...separated(tokens, (): SchemaChange => ({ kind: "drop", table: parseTableName(tokens) })));
}

export function parseStatement(sql: string, context: SqlContext): Statement {
  const tokens = new Tokens(sql, context);
  const statement = orNull((): Statement => {
    if (tokens.accept("SET STATEMENT")) while (!tokens.accept("FOR")) tokens.skip();
    if (tokens.is("CREATE|ALTER|DROP")) return parseDefinition(tokens);
    if (tokens.accept("RENAME TABLE|TABLES")) return parseRenameTables(tokens);
    if (tokens.accept("TRUNCATE TABLE") || tokens.accept("TRUNCATE"))
      return { kind: "truncate", table: parseTableName(tokens) };
    if (tokens.is("INSERT|REPLACE|UPDATE|DELETE|LOAD|WITH|SELECT|DO"))
      return { kind: "write", targets: orNull(() => parseWrite(tokens)) ?? [] };
    if (tokens.accept("REPAIR TABLE|TABLES"))
      return {
        ...schema(),
        unlogged: { operation: "REPAIR TABLE", tables: separated(tokens, () => parseTableName(tokens)) },
      };
    if (tokens.is("ROLLBACK TO")) return { kind: "partialRollback" };
    return tokens.is(HARMLESS) || tokens.peek().kind === "end" ? OTHER : { kind: "unrecognized" };
  });
  if (statement?.kind !== "schema") return statement ?? schema({ kind: "unknown" });
  return { ...statement, ...orNull(() => foreignKeysIn(new Tokens(sql, context))) };
}

/** These words mean the same wherever they are in a statement, so its clauses need not be readable. */
function foreignKeysIn(tokens: Tokens): Pick<SchemaStatement, "foreignKeys"> {
  const foreignKeys = { adds: false, drops: false };
  for (; tokens.peek().kind !== "end"; tokens.next()) {
    foreignKeys.adds ||= tokens.is("ON DELETE|UPDATE CASCADE|SET");
    foreignKeys.drops ||= tokens.is("DROP FOREIGN|CONSTRAINT");
  }
  return foreignKeys.adds || foreignKeys.drops ? { foreignKeys } : {};
}
