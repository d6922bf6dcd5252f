/** Parses the clauses of CREATE TABLE and ALTER TABLE. A new table is an alteration of an empty one. */
import type { TableName } from "../../change-capture/table-filter.ts";
import { PRIMARY } from "../table.ts";
import { acceptCharset, type ColumnClause, parseColumn, parseDefault } from "./columns.ts";
import type { Tokens } from "./tokens.ts";

export interface IndexClause {
  /** Null if the server chooses it. */
  readonly name: string | null;
  readonly isUnique: boolean;
  /** The name is empty for an expression. */
  readonly parts: readonly { readonly name: string; readonly isPrefix: boolean }[];
}

/** `isOptional`: with MariaDB's IF EXISTS or IF NOT EXISTS. */
export type Clause =
  | { readonly kind: "add"; readonly added: ColumnClause; readonly isOptional: boolean }
  | { readonly kind: "change"; readonly name: string; readonly to: ColumnClause; readonly isOptional: boolean }
  | { readonly kind: "renameColumn"; readonly name: string; readonly to: string; readonly isOptional: boolean }
  | { readonly kind: "drop"; readonly name: string; readonly isOptional: boolean }
  | { readonly kind: "default"; readonly name: string; readonly text: string | undefined }
  | { readonly kind: "addIndex"; readonly index: IndexClause; readonly isOptional: boolean }
  | { readonly kind: "dropIndex"; readonly name: string }
  | { readonly kind: "renameIndex"; readonly name: string; readonly to: string }
  | { readonly kind: "charset"; readonly charset: string; readonly converts: boolean }
  | { readonly kind: "versioning"; readonly isVersioned: boolean };

export interface Alteration {
  readonly clauses: Clause[];
  renamedTo?: TableName;
  /** The operation, if it changes rows without logging them, and another table whose rows it changes. */
  unlogged?: { readonly operation: string; readonly other?: TableName };
}

const INDEX = "INDEX|KEY|PRIMARY|UNIQUE|FULLTEXT|SPATIAL|FOREIGN|CHECK";
const STORING_ENGINE = /^(InnoDB|MyISAM|Aria|RocksDB)$/i;
/** The first words of the table options that are known to leave the rows alone. */
const HARMLESS_OPTION = new RegExp(
  "^(ALGORITHM|AUTO.+|AVG_ROW_LENGTH|CHAR.*|CHECKSUM|COLLATE|COMMENT|COMPRESSION|DEFAULT|DELAY_KEY_WRITE|DISABLE|" +
    "ENABLE|ENCRYPT.+|ENGINE.*|FORCE|KEY_BLOCK_SIZE|LOCK|MAX_ROWS|MIN_ROWS|PACK_KEYS|PAGE_.+|REMOVE|ROW_FORMAT|" +
    "SECONDARY_.+|STATS_.+|TABLESPACE|TRANSACTIONAL|WITH|WITHOUT)$",
  "i",
);

export function parseTableName(tokens: Tokens): TableName {
  const fold = (name: string): string => (tokens.context.foldsNames ? name.toLowerCase() : name);
  const first = tokens.name();
  if (!tokens.accept(".")) return { schema: fold(tokens.context.database), name: fold(first) };
  return { schema: fold(first), name: fold(tokens.name()) };
}

export function parseIndexParts(tokens: Tokens): IndexClause["parts"] {
  while (!tokens.is("(")) tokens.skip();
  return tokens.list(() => {
    const name = tokens.is("(") ? "" : tokens.name();
    const isPrefix = tokens.is("(");
    tokens.skipItem();
    return { name, isPrefix };
  });
}

function parseIndex(tokens: Tokens): Clause[] {
  let name: string | null = null;
  if (tokens.accept("CONSTRAINT")) {
    tokens.accept("IF NOT EXISTS");
    if (!tokens.is(INDEX)) name = tokens.name();
  }
  if (tokens.is("FOREIGN|CHECK")) return [];
  const isPrimary = tokens.accept("PRIMARY");
  const isUnique = isPrimary || tokens.accept("UNIQUE");
  tokens.accept("FULLTEXT|SPATIAL|VECTOR");
  tokens.accept("INDEX|KEY");
  const isOptional = tokens.accept("IF NOT EXISTS");
  if (!tokens.is("(|USING")) name = tokens.name();
  const index = { name: isPrimary ? PRIMARY : name, isUnique, parts: parseIndexParts(tokens) };
  return [{ kind: "addIndex", index, isOptional }];
}

/** A column, an index or a constraint. */
export function parseElement(tokens: Tokens, isOptional = false): Clause[] {
  if (tokens.is("PERIOD FOR SYSTEM_TIME")) tokens.reject();
  const isIndex = tokens.is(`CONSTRAINT|${INDEX}`) || tokens.is("VECTOR INDEX|KEY");
  if (!isIndex && !tokens.is("PERIOD FOR")) return [{ kind: "add", added: parseColumn(tokens), isOptional }];
  const clauses = isIndex ? parseIndex(tokens) : [];
  tokens.skipItem();
  return clauses;
}

/** Reads options up to a comma, or a SELECT. Only the charset and system versioning matter. */
export function parseOptions(tokens: Tokens, alteration?: Alteration): Clause[] {
  const clauses: Clause[] = [];
  while (!tokens.isAtItemEnd && !tokens.is("SELECT")) {
    if (tokens.accept("WITH SYSTEM VERSIONING")) clauses.push({ kind: "versioning", isVersioned: true });
    else if (tokens.is("CHARACTER|CHAR SET") || tokens.is("CHARSET|COLLATE")) {
      const isCollation = tokens.is("COLLATE");
      const charset = acceptCharset(tokens);
      if (charset !== undefined && !(isCollation && charset === "default"))
        clauses.push({ kind: "charset", charset, converts: false });
    } else if (alteration && tokens.accept("ENGINE")) {
      tokens.accept("=");
      if (!STORING_ENGINE.test(tokens.next().text)) alteration.unlogged = { operation: "another ENGINE" };
    } else tokens.skip();
  }
  return clauses;
}

function parseAdd(tokens: Tokens): Clause[] {
  if (tokens.accept("SYSTEM VERSIONING")) return [{ kind: "versioning", isVersioned: true }];
  tokens.accept("COLUMN");
  const isOptional = tokens.accept("IF NOT EXISTS");
  return tokens.is("(") ? tokens.list(() => parseElement(tokens, isOptional)).flat() : parseElement(tokens, isOptional);
}

function parseDrop(tokens: Tokens): Clause[] {
  if (tokens.accept("SYSTEM VERSIONING")) return [{ kind: "versioning", isVersioned: false }];
  if (tokens.accept("PRIMARY KEY")) return [{ kind: "dropIndex", name: PRIMARY }];
  if (tokens.is("FOREIGN|CHECK") || tokens.is("PERIOD FOR|IF")) return [];
  const isIndex = tokens.accept("INDEX|KEY|CONSTRAINT");
  tokens.accept("COLUMN");
  const isOptional = tokens.accept("IF EXISTS");
  const name = tokens.name();
  return [isIndex ? { kind: "dropIndex", name } : { kind: "drop", name, isOptional }];
}

function parseChange(tokens: Tokens, hasOldName: boolean): Clause[] {
  tokens.accept("COLUMN");
  const isOptional = tokens.accept("IF EXISTS");
  const oldName = hasOldName ? tokens.name() : null;
  const to = parseColumn(tokens);
  return [{ kind: "change", name: oldName ?? to.column.name, to, isOptional }];
}

function parseRename(tokens: Tokens, alteration: Alteration): Clause[] {
  if (!tokens.is("COLUMN|INDEX|KEY")) {
    tokens.accept("TO|AS|=");
    alteration.renamedTo = parseTableName(tokens);
    return [];
  }
  const isColumn = tokens.next().keyword === "COLUMN";
  const isOptional = tokens.accept("IF EXISTS");
  const name = tokens.name();
  tokens.expect("TO");
  const to = tokens.name();
  return [isColumn ? { kind: "renameColumn", name, to, isOptional } : { kind: "renameIndex", name, to }];
}

function parseColumnDefault(tokens: Tokens): Clause[] {
  if (tokens.is("INDEX|KEY|CHECK|CONSTRAINT")) return [];
  tokens.accept("COLUMN");
  tokens.accept("IF EXISTS");
  const name = tokens.name();
  if (tokens.accept("SET DEFAULT")) return [{ kind: "default", name, text: parseDefault(tokens) }];
  return tokens.accept("DROP DEFAULT") ? [{ kind: "default", name, text: undefined }] : [];
}

/** True for a clause that takes the rest of the statement, and changes no column. */
function parseFinalClause(tokens: Tokens, alteration: Alteration): boolean {
  const isAboutStorage = tokens.peek(1).keyword === "PARTITION" || tokens.is("DISCARD|IMPORT TABLESPACE");
  if (!isAboutStorage && !tokens.is("CONVERT TABLE") && !tokens.is("ORDER|PARTITION BY")) return false;
  if (!tokens.is("ORDER|PARTITION|ADD|COALESCE|REORGANIZE|REBUILD|OPTIMIZE|ANALYZE|CHECK")) {
    const operation = `${tokens.next().keyword} ${tokens.peek().keyword}`;
    while (tokens.peek().kind !== "end" && !tokens.is("TABLE")) tokens.skip();
    alteration.unlogged = { operation, ...(tokens.accept("TABLE") && { other: parseTableName(tokens) }) };
  }
  return true;
}

function parseClause(tokens: Tokens, alteration: Alteration): Clause[] {
  if (tokens.accept("ADD")) return parseAdd(tokens);
  if (tokens.accept("DROP")) return parseDrop(tokens);
  if (tokens.is("MODIFY|CHANGE")) return parseChange(tokens, tokens.next().keyword === "CHANGE");
  if (tokens.accept("RENAME")) return parseRename(tokens, alteration);
  if (tokens.accept("ALTER")) return parseColumnDefault(tokens);
  if (!tokens.accept("CONVERT TO")) {
    if (!tokens.isAtItemEnd && !HARMLESS_OPTION.test(tokens.peek().text))
      alteration.unlogged = { operation: "a table option" };
    return parseOptions(tokens, alteration);
  }
  return [{ kind: "charset", charset: acceptCharset(tokens) ?? tokens.reject(), converts: true }];
}

/** Reads the rest of an ALTER TABLE. @throws UnreadableSqlError */
export function parseAlteration(tokens: Tokens): Alteration {
  const alteration: Alteration = { clauses: [] };
  do {
    if (parseFinalClause(tokens, alteration)) return alteration;
    alteration.clauses.push(...parseClause(tokens, alteration));
    tokens.skipItem();
  } while (tokens.accept(","));
  return tokens.peek().kind === "end" ? alteration : tokens.reject();
}
