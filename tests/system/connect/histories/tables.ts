/** The tables of a history: statements that change them, and every form that each row has had. */
import type { Dice } from "../../../../base/testing/dice.ts";
import type { ColumnKind, Dialect, Sandbox } from "./dialect.ts";
import { MARK, type Secrets } from "./secrets.ts";

interface Column {
  readonly name: string;
  readonly kind: ColumnKind;
}

/** An ALTER TABLE, and the columns after it. */
interface Alteration {
  readonly clauses: readonly string[];
  readonly columns: readonly Column[];
}

export type Image = Readonly<Record<string, string | null>>;

const IDS = 8;
/** Rows of prepared transactions stay locked, so no other statement may touch them. */
const PREPARED_IDS_START = 100;

/** Without the order of the columns, and the spaces that a SELECT has in JSON and the binlog does not. */
export const imageText = (image: Image): string => JSON.stringify(Object.entries(image).sort()).replaceAll(" ", "");

/** Every write gives the row a new `rev`. */
export class Tables {
  /** For each table, what `imageText` has been for any committed row. */
  readonly images = new Map<string, Set<string>>();
  readonly #box: Sandbox;
  readonly #dialect: Dialect;
  readonly #isPostgres: boolean;
  readonly #columns = new Map<string, readonly Column[]>();
  readonly #secrets: Secrets | null;
  #counter = 0;

  constructor(box: Sandbox, dialect: Dialect, secrets: Secrets | null) {
    this.#secrets = secrets;
    this.#box = box;
    this.#dialect = dialect;
    this.#isPostgres = dialect.name === "postgres";
  }

  async rows(table: string): Promise<Image[]> {
    const columns = this.#columnsOf(table);
    const shown = columns.map(({ name, kind }) => (kind.shown ?? "$").replaceAll("$", name));
    const names = ["id", "rev", ...columns.map(({ name }) => name)];
    const rows = await this.#box.sql(`SELECT ${["id", "rev", ...shown]} FROM ${table} ORDER BY id`);
    return rows.map((row) => Object.fromEntries(names.map((name, at) => [name, row[at]?.toString() ?? null])));
  }

  async remember(table: string, rows?: readonly Image[]): Promise<void> {
    const images = this.images.getOrInsertComputed(table, () => new Set());
    for (const row of rows ?? (await this.rows(table))) images.add(imageText(row));
  }

  /** Whether the server accepted the statement. It rejects many that are random, such as one with a duplicate key. */
  async attempt(statement: string): Promise<boolean> {
    try {
      await this.#box.sql(statement);
      return true;
    } catch (error) {
      if (/syntax/i.test((error as Error).message) && !/input syntax/.test((error as Error).message))
        throw new Error(`The history has wrong SQL: ${statement}`, { cause: error });
      return false;
    }
  }

  async create(table: string, dice: Dice): Promise<void> {
    const columns = Array.from({ length: dice.between(2, 5) }, () => this.#newColumn(dice));
    const key = this.#isPostgres || dice.chance(0.7) ? "PRIMARY KEY (id)" : "KEY (id), UNIQUE (id)";
    const elements = dice.shuffled(["id int NOT NULL", "rev int", ...columns.map((each) => this.#declare(each, dice))]);
    this.#secrets?.declare(table, elements);
    const options = this.#isPostgres
      ? ""
      : dice.pick(["", "DEFAULT CHARSET=latin1", "/*!50100 COLLATE utf8mb4_bin */"]);
    await this.#box.sql(`CREATE TABLE ${dice.pick(["", "IF NOT EXISTS"])} ${table} (${elements}, ${key}) ${options}`);
    this.#columns.set(table, columns);
  }

  insert(table: string, id: number, dice: Dice): string {
    const columns = this.#columnsOf(table).filter(() => dice.chance(0.9));
    const values = columns.map((column) => this.#value(column, dice));
    const secrets = this.#secrets?.columnsOf(table) ?? [];
    const names = ["id", "rev", ...columns.map(({ name }) => name), ...secrets];
    return `INSERT INTO ${table} (${names}) VALUES (${[id, ++this.#counter, ...values, ...secrets.map(() => `'${MARK}'`)]})`;
  }

  preparedInsert(table: string, dice: Dice): string {
    const columns = this.#columnsOf(table);
    const values = columns.map(({ kind }) => dice.pick(kind.literals).replace(/.*🐎.*/, "'a'"));
    const id = PREPARED_IDS_START + ++this.#counter;
    return `INSERT INTO ${table} (${["id", "rev", ...columns.map(({ name }) => name)]}) VALUES (${[id, id, ...values]})`;
  }

  write(table: string, dice: Dice): string {
    const id = (): number => dice.between(1, IDS);
    const column = dice.pick(this.#columnsOf(table));
    const update = `UPDATE ${table} SET rev = ${++this.#counter}`;
    return dice.weighted<() => string>([
      [4, () => this.insert(table, id(), dice)],
      [3, () => `${update}, ${column.name} = ${this.#value(column, dice)} WHERE id = ${id()}`],
      [2, () => `${update} WHERE id = ${id()}`],
      [1, () => `${update}, id = ${id()} WHERE id = ${id()}`],
      [1, () => `DELETE FROM ${table} WHERE id = ${id()}`],
    ])();
  }

  /** Changes several rows in one event. No prepared transaction may be open. */
  updateAll(table: string): string {
    return `UPDATE ${table} SET rev = ${++this.#counter}`;
  }

  partialUpdate(table: string, dice: Dice): string {
    const edits = this.#columnsOf(table)
      .filter(({ kind }) => kind.family === "json")
      .map(({ name }) => {
        const edit = dice.pick([
          `JSON_SET($, '$.n', ${dice.below(9)}, '$.k', 'y')`,
          "JSON_REPLACE($, '$.list[2].z', true)",
          "JSON_REMOVE($, '$.list[0]')",
          "JSON_SET(JSON_REMOVE($, '$.n'), '$.aa', 1, '$.list[7]', 3)",
        ]);
        return `, ${name} = ${edit.replace("$,", `${name},`)}`;
      });
    return `${this.updateAll(table)}${edits.join("")}`;
  }

  /** `copy` is altered in the table's place. Returns the columns afterwards, or null if the server has rejected it. */
  async alter(table: string, dice: Dice, copy = table): Promise<readonly Column[] | null> {
    const { clauses, columns } = this.#alteration(this.#columnsOf(table), dice, copy !== table);
    const statements = (this.#isPostgres ? clauses : [clauses.join(", ")]).map(
      (text) => `ALTER /* migration */ TABLE ${dice.pick([copy, `${this.#box.schema}.${copy}`])} ${text}`,
    );
    if (!(await this.attempt(statements.join("; ")))) return null;
    if (copy === table) this.#columns.set(table, columns);
    return columns;
  }

  /** The steps of pt-online-schema-change and gh-ost. `between` runs while the copy exists. */
  async changeOnline(table: string, dice: Dice, between: () => Promise<void>): Promise<void> {
    const [copy, old] = dice.pick([
      [`_${table}_new`, `_${table}_old`],
      [`_${table}_gho`, `_${table}_del`],
    ]);
    const { sql } = this.#box;
    await sql(`CREATE TABLE ${copy} ${this.#isPostgres ? `(LIKE ${table} INCLUDING ALL)` : `LIKE ${table}`}`);
    const columns = await this.alter(table, dice, copy);
    await between();
    const kept = this.#columnsOf(table).filter(({ name }) => columns?.some((column) => column.name === name));
    const names = ["id", "rev", ...kept.map(({ name }) => name), ...(this.#secrets?.columnsOf(table) ?? [])];
    if (columns === null || !(await this.attempt(`INSERT INTO ${copy} (${names}) SELECT ${names} FROM ${table}`))) {
      await sql(`DROP TABLE ${copy}`);
      return;
    }
    await this.rename([table, old], [copy, table]);
    await sql(`DROP TABLE IF EXISTS ${old}`);
    this.#columns.set(table, columns);
  }

  async rename(...pairs: (readonly [from: string, to: string])[]): Promise<void> {
    await this.#box.sql(
      this.#isPostgres
        ? pairs.map(([from, to]) => `ALTER TABLE ${from} RENAME TO ${to}`).join("; ")
        : `RENAME TABLE ${pairs.map(([from, to]) => `${from} TO ${to}`)}`,
    );
  }

  #columnsOf(table: string): readonly Column[] {
    return this.#columns.get(table) as Column[];
  }

  #newColumn(dice: Dice): Column {
    const json = this.#dialect.kinds.find(({ family }) => family === "json");
    return { name: `c${++this.#counter}`, kind: json && dice.chance(0.1) ? json : dice.pick(this.#dialect.kinds) };
  }

  #value({ kind }: Column, dice: Dice): string {
    return dice.chance(0.2) ? "NULL" : dice.pick(kind.literals);
  }

  #declare({ name, kind }: Column, dice: Dice): string {
    if (kind.hasNoDefault || dice.chance(0.5)) return `${name} ${kind.sql} NULL`;
    const literal = dice.pick(kind.literals).replace("🐎", "a");
    return `${name} ${kind.sql} ${dice.pick(["NULL", "NULL", "NOT NULL"])} DEFAULT ${literal}`;
  }

  #alteration(columns: readonly Column[], dice: Dice, keepsNames: boolean): Alteration {
    const [first, second] = dice.shuffled(columns) as [Column, Column];
    const replaced = (...changes: (readonly [Column, Column])[]): Column[] =>
      columns.map((column) => changes.find(([old]) => old === column)?.[1] ?? column);
    const place = this.#isPostgres ? "" : dice.pick(["", "FIRST", `AFTER ${second.name}`, "AFTER id"]);
    const added = this.#newColumn(dice);
    const add = `ADD ${dice.pick(["", "COLUMN"])} ${this.#declare(added, dice)} ${place}`;
    const retyped = {
      ...first,
      kind: dice.pick(this.#dialect.kinds.filter(({ family }) => family === first.kind.family)),
    };
    const renamed = { ...retyped, name: added.name };
    const rename = (from: string, to: string): string => `RENAME COLUMN ${from} TO ${to}`;
    const exchange = this.#isPostgres
      ? [rename(first.name, "x"), rename(second.name, first.name), rename("x", second.name)]
      : [rename(first.name, second.name), rename(second.name, first.name)];
    const exchanged = replaced([first, { ...first, name: second.name }], [second, { ...second, name: first.name }]);
    const others = columns.filter((column) => column !== first);
    const modify = this.#isPostgres
      ? `ALTER ${first.name} TYPE ${retyped.kind.sql}`
      : `MODIFY ${this.#declare(retyped, dice)} ${place}`;
    const [renames, onMysql] = [keepsNames ? 0 : 1, this.#isPostgres ? 0 : 1];
    const convert = `CONVERT TO CHARACTER SET ${dice.pick(["utf8mb4", "latin1"])}`;
    return dice.weighted<Alteration>([
      [3, { clauses: [add], columns: [...columns, added] }],
      [columns.length > 2 ? 2 : 0, { clauses: [`DROP COLUMN ${first.name}`], columns: others }],
      [2, { clauses: [`DROP ${first.name}`, add], columns: [...others, added] }],
      [3, { clauses: [modify], columns: replaced([first, retyped]) }],
      [
        renames,
        { clauses: [rename(first.name, added.name)], columns: replaced([first, { ...first, name: added.name }]) },
      ],
      [2 * renames, { clauses: exchange, columns: exchanged }],
      [
        2 * renames * onMysql,
        {
          clauses: [`CHANGE ${first.name} ${this.#declare(renamed, dice)} ${place}`],
          columns: replaced([first, renamed]),
        },
      ],
      [1, { clauses: [`ALTER ${first.name} SET DEFAULT ${first.kind.literals[0]}`], columns }],
      [onMysql * Number(!columns.some(({ kind }) => /json|enum|set/.test(kind.sql))), { clauses: [convert], columns }],
      [onMysql, { clauses: ["DEFAULT CHARSET = latin1", `ADD INDEX (rev)`, "ENGINE = InnoDB"], columns }],
    ]);
  }
}
