/**
 * What follows when the binlog shows that rows have changed, but not how: the task fails, or the tables are outdated.
 */
import { qualifiedName, type TableName } from "../change-capture/table-filter.ts";
import type { TableStates } from "../change-capture/table-states.ts";
import { type Place, placeText } from "./binlog/events.ts";
import { loadDefinition } from "./catalog.ts";
import type { SchemaHistory } from "./schema/history.ts";
import type { Session } from "./session.ts";

export class Gaps {
  readonly #session: Session;
  readonly #history: SchemaHistory;
  readonly #states: TableStates;
  readonly #checksumTables = new Map<string, boolean>();

  constructor(session: Session, history: SchemaHistory, states: TableStates) {
    this.#states = states;
    this.#session = session;
    this.#history = history;
  }

  /** Changes of a captured table are missing. Throws unless the user has chosen to go on without them. */
  lose(problem: string, tables?: readonly TableName[]): void {
    const setting = "event.processing.failure.handling.mode";
    if (this.#session.config[setting] === "fail")
      throw new Error(`${problem}. To go on without it, set ${setting}=warn, and run odradek reread`);
    this.drop(problem, tables);
  }

  drop(problem: string, tables?: readonly TableName[]): void {
    this.#session.context.reportDropped(problem);
    this.outdate(problem, tables);
  }

  outdate(problem: string, tables: readonly TableName[] = this.#history.capturedTables): void {
    this.#session.context.log("warn", problem);
    for (const table of tables) this.#states.changed(table, problem);
  }

  /** A change of rows was logged as a statement. */
  async statement(targets: readonly TableName[], place: Place): Promise<void> {
    const [first] = targets;
    // Managed servers log their own heartbeats so. The server allows no triggers in that database.
    if (targets.length === 1 && first?.schema === "mysql" && !this.#isCaptured(first)) return;
    if (targets.length === 1 && (await this.#isChecksumTable(first as TableName))) return;
    const captured = targets.find((table) => this.#isCaptured(table));
    if (captured !== undefined) {
      this.lose(
        `A change of ${qualifiedName(captured)} was logged as a statement at ${placeText(place)}, and cannot be captured: every session needs binlog_format=ROW`,
        targets.filter((table) => this.#isCaptured(table)),
      );
    } else {
      // The connector's user cannot see triggers, so no such statement is known to be harmless.
      const change = `a change${first === undefined ? "" : ` of ${qualifiedName(first)}`} was logged as a statement at ${placeText(place)}: if a view, a trigger or a function passed it on to this table, it is missing`;
      for (const table of this.#history.capturedTables) this.#states.suspected(table, change);
    }
  }

  #isCaptured(table: TableName): boolean {
    return this.#session.filter.captures(table) && this.#history.get(table) !== undefined;
  }

  /** pt-table-checksum logs its results as statements, so that each replica computes its own. */
  async #isChecksumTable(table: TableName): Promise<boolean> {
    const { connection, server } = this.#session;
    const id = this.#history.idOf(table);
    let isChecksums = this.#checksumTables.get(id);
    if (isChecksums === undefined) {
      const definition = this.#history.get(table) ?? (await loadDefinition(connection, table, server.isMariaDb));
      const names = definition?.columns.map(({ name }) => name);
      isChecksums = names ? names.includes("this_crc") && names.includes("this_cnt") : table.name === "checksums";
      if (this.#checksumTables.size < 1000) this.#checksumTables.set(id, isChecksums);
    }
    return isChecksums;
  }
}
