/** The include and exclude lists of schemas and tables. */
import { anyPattern, type NameTest, nameFilter } from "./patterns.ts";

type ListName = `table.${"include" | "exclude"}.list` | "snapshot.include.collection.list" | "signal.data.collection";

/** In MySQL, the schema is the database. */
export interface TableName {
  readonly schema: string;
  readonly name: string;
}

export const qualifiedName = (table: TableName): string => `${table.schema}.${table.name}`;

export const idOf = ({ schema, name }: TableName): string => `${schema}\0${name}`;

export class TableFilter {
  private readonly schemas: NameTest;
  private readonly tables: NameTest;
  private readonly isInSnapshot: NameTest;
  private readonly includeList: readonly NameTest[];

  readonly #isSystem: (table: TableName) => boolean;
  readonly #signalTable: string;

  /** @throws ConfigError */
  constructor(lists: Readonly<Record<ListName, string>>, schemas: NameTest, isSystem: (table: TableName) => boolean) {
    this.schemas = schemas;
    this.#isSystem = isSystem;
    this.#signalTable = lists["signal.data.collection"];
    this.tables = nameFilter(lists, "table");
    const snapshotList = "snapshot.include.collection.list";
    this.isInSnapshot = lists[snapshotList] ? anyPattern(snapshotList, lists[snapshotList]) : () => true;
    this.includeList = lists["table.include.list"]
      .split(/(?<!\\),/)
      .map((pattern) => anyPattern("table.include.list", pattern));
  }

  captures(table: TableName): boolean {
    if (qualifiedName(table) === this.#signalTable) return true;
    return !this.#isSystem(table) && this.schemas(table.schema) && this.tables(qualifiedName(table));
  }

  /** The tables that a snapshot reads, in the order of the include list. */
  forSnapshot<T extends TableName>(captured: readonly T[]): T[] {
    return captured
      .filter((table) => this.isInSnapshot(qualifiedName(table)))
      .map((table) => ({ table, rank: this.includeList.findIndex((matches) => matches(qualifiedName(table))) }))
      .sort((a, b) => a.rank - b.rank)
      .map(({ table }) => table);
  }
}
