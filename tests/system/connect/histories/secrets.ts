/** The values of a history that the source is told to hide. All have a mark, which nothing that it emits may have. */
import { Dice } from "../../../../base/testing/dice.ts";
import type { Sandbox } from "./dialect.ts";

export const MARK = "top-secret";

/** The rules name only these two columns of the tables a and b. Migrations give them other names with this prefix. */
const FIRST_NAMES = ["hidden_masked", "hidden_excluded"] as const;
export const isSecret = (column: string): boolean => column.startsWith("hidden_");

export class Secrets {
  readonly #box: Sandbox;
  readonly #dice: Dice;
  readonly #isPostgres: boolean;
  readonly #columns = new Map<string, string[]>();
  #counter = 0;

  constructor(box: Sandbox, seed: number, isPostgres: boolean) {
    this.#box = box;
    this.#dice = new Dice(seed, "secrets");
    this.#isPostgres = isPostgres;
  }

  get settings(): Record<string, string> {
    const { schema } = this.#box;
    return {
      "column.mask.with.3.chars": `${schema}.[ab].hidden_masked`,
      "column.exclude.list": `${schema}.[ab].hidden_excluded`,
      ...(this.#isPostgres && { "publication.name": schema, "schema.include.list": `${schema}(_tenants)?` }),
    };
  }

  /** In PostgreSQL, a row filter hides the rows of another tenant. It would not apply in a schema that is published. */
  async begin(): Promise<void> {
    const { schema, sql } = this.#box;
    if (!this.#isPostgres) return;
    await sql(`CREATE SCHEMA ${schema}_tenants; CREATE TABLE ${schema}_tenants.notes (id int PRIMARY KEY, note text);
      CREATE PUBLICATION ${schema} FOR TABLES IN SCHEMA ${schema}, TABLE ${schema}_tenants.notes WHERE (id > 0)`);
    await this.writeTenants();
  }

  /** Now and then with a migration, after which the source takes a snapshot. */
  async writeTenants(): Promise<void> {
    if (!this.#isPostgres) return;
    const [table, id] = [`${this.#box.schema}_tenants.notes`, ++this.#counter];
    await this.#box.sql(`INSERT INTO ${table} (id, note) VALUES (${id}, 'open'), (-${id}, '${MARK}')`);
    if (this.#dice.chance(0.3)) await this.#box.sql(`ALTER TABLE ${table} ADD c${id} int DEFAULT 1`);
  }

  columnsOf(table: string): readonly string[] {
    return this.#columns.get(table) ?? [];
  }

  /** Puts the declarations among the `elements` of a new table. */
  declare(table: string, elements: string[]): void {
    this.#columns.set(table, [...FIRST_NAMES]);
    for (const name of FIRST_NAMES) elements.splice(this.#dice.below(elements.length + 1), 0, `${name} varchar(20)`);
  }

  /** Renames a column, or drops it and adds it again. Returns whether it was the latter. */
  async migrate(table: string): Promise<boolean> {
    const [dice, columns] = [this.#dice, this.#columns.get(table) as string[]];
    const alter = (clause: string) => this.#box.sql(`ALTER TABLE ${table} ${clause}`);
    const at = dice.below(columns.length);
    const isDropped = dice.chance(0.2);
    const name = isDropped ? FIRST_NAMES[at] : `hidden_${++this.#counter}`;
    await alter(isDropped ? `DROP COLUMN ${columns[at]}` : `RENAME COLUMN ${columns[at]} TO ${name}`);
    if (isDropped) await alter(`ADD COLUMN ${name} varchar(20)`);
    columns[at] = name;
    await this.#box.sql(`UPDATE ${table} SET ${name} = '${MARK}'`);
    return isDropped;
  }
}
