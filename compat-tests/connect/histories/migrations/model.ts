/**
 * Runs migrations, writes and kills against a real server, through a source that reads tables again and a sink. The
 * sink's tables must end as the source's, and a copy that had rows must never be seen empty while its source has some.
 */
import { deepStrictEqual, ok } from "node:assert";
import { Dice } from "../../../../base/testing/dice.ts";
import { type Model, type RunContext, stepsOf } from "../../../../base/testing/model.ts";
import type { SinkConnector } from "../../../../src/connect/api/connector.ts";
import type { SourceMap, SourceRecord } from "../../../../src/connect/api/records.ts";
import type { Struct } from "../../../../src/connect/api/schema.ts";
import { parseSettings } from "../../../../src/connect/settings/parse-settings.ts";
import unwrap from "../../../../src/connect/transforms/extract-new-record-state.ts";
import { RunningSource } from "../../postgres/source-task.ts";
import type { Dialect, Sandbox } from "../dialect.ts";
import { type Setup as CaptureSetup, generate as generateCapture } from "../history.ts";
import { Application, type AppTable, linesOf, type TextRow } from "./application.ts";
import { MIGRATIONS } from "./frameworks.ts";
import { SinkGroup } from "./sink-group.ts";

/** A sink, and the way to read its tables. */
export interface EndState {
  readonly connector: SinkConnector;
  readonly settings: Record<string, string>;
  /** Whether it takes records without their envelopes too. */
  readonly takesUnwrapped: boolean;
  /** What a reader sees now, with times in ISO 8601 or SQL. None if the topic has no table. */
  rows(topic: string): Promise<TextRow[]>;
  close(): Promise<void>;
}

export interface MigrationSetup extends CaptureSetup {
  readonly partitions: number;
  readonly tasks: number;
  readonly chunkSize: number;
  readonly isUnwrapped: boolean;
}

export interface MigrationStep {
  readonly kind: (typeof WEIGHTS)[number][1] | keyof typeof MIGRATIONS;
  readonly table: number;
  readonly seed: number;
}

const WEIGHTS = [
  [24, "write"],
  [12, "poll"],
  [12, "deliver"],
  [3, "store the offset"],
  [3, "kill the source"],
  [3, "kill a sink task"],
  [1, "disconnect"],
  [1, "request"],
  [1, "settle"],
] as const;
const MIGRATION_WEIGHT = 0.9;
/** The polls without a record after which a difference is final. PostgreSQL's catalog is read at least every 10 s. */
const QUIET_POLLS_MAX = 80;

const unwrapping = { "delete.tombstone.handling.mode": "delete-to-tombstone" };

class Run {
  readonly #box: Sandbox;
  readonly #setup: MigrationSetup;
  readonly #end: EndState;
  readonly #context: RunContext;
  readonly #app: Application;
  readonly #sink: SinkGroup;
  readonly #unwrap = unwrap.create(parseSettings(unwrap.settings, unwrapping), unwrapping);
  readonly #requests: Record<string, string> = {};
  /** The topics whose copies have had rows. */
  readonly #filled = new Set<string>();
  #source: RunningSource | null = null;
  #stored: SourceMap | null = null;
  #markers = 0;

  constructor(box: Sandbox, dialect: Dialect, setup: MigrationSetup, end: EndState, context: RunContext) {
    this.#box = box;
    this.#setup = setup;
    this.#end = end;
    this.#context = context;
    this.#app = new Application(box.sql, dialect.name === "postgres");
    this.#sink = new SinkGroup(end.connector, end.settings, setup.partitions, setup.tasks);
  }

  async begin(): Promise<void> {
    const [app, dice] = [this.#app, new Dice(this.#setup.seed, "tables")];
    await app.sql("CREATE TABLE markers (id int PRIMARY KEY)");
    for (const name of ["a", "b"]) {
      const table = app.newTable(name, dice);
      app.tables.push(table);
      await app.sql(app.createSql(table));
      if (app.isPostgres && dice.chance(0.3)) await app.sql(`ALTER TABLE ${name} REPLICA IDENTITY FULL`);
      for (let count = 0; count < 6; count++) await app.insert(table, dice);
    }
    while (this.#source?.offset?.snapshot_completed === false || !this.#source?.offset) await this.#poll();
    this.#store();
  }

  async step({ kind, table: index, seed }: MigrationStep): Promise<void> {
    const [dice, table] = [new Dice(seed, "step"), this.#app.tables[index] as AppTable];
    if (kind === "write") await this.#app.write(table, dice);
    else if (kind === "poll") await this.#poll();
    else if (kind === "deliver") await this.#sink.deliver(dice, false);
    else if (kind === "store the offset") this.#store();
    else if (kind === "kill the source") await this.#killSource();
    else if (kind === "kill a sink task") await this.#sink.kill(index);
    else if (kind === "disconnect") await this.#box.disconnectCapture();
    else if (kind === "settle") await this.settle();
    else if (kind === "request") {
      this.#requests[`odradek.reread.request.${this.#topicOf(table)}`] = String(seed);
      this.#store();
      await this.#killSource();
    } else await this.#migrate(kind, table, dice);
  }

  /** Runs until nothing is under way and the copies are equal. */
  async settle(): Promise<void> {
    const dice = new Dice(this.#markers, "settle");
    for (let quiet = 0; ; quiet++) {
      this.#context.signal.throwIfAborted();
      if ((await this.#poll()) > 0) quiet = 0;
      await this.#sink.deliver(dice, true);
      const [expected, actual] = [[] as string[][], [] as string[][]];
      for (const table of this.#app.tables) {
        expected.push(linesOf(table, await this.#app.rows(table)));
        actual.push(linesOf(table, await this.#copyOf(table)));
      }
      // The reading of a table that was then dropped or renamed never ends.
      const topics = this.#app.tables.map((table) => new RegExp(`${this.#topicOf(table)}\\b`));
      const warnings = [this.#source?.warning ?? "", ...this.#sink.warnings].filter((text) =>
        topics.some((topic) => topic.test(text)),
      );
      const isIdle = this.#sink.isCaughtUp && !this.#source?.metrics.get("RereadTables") && quiet > 0;
      if (isIdle && warnings.length === 0 && Bun.deepEquals(actual, expected)) return;
      if (quiet < QUIET_POLLS_MAX) {
        await Bun.sleep(Math.min(250, 10 * quiet));
        continue;
      }
      const shown = (tables: string[][]): string => tables.map((lines) => lines.join("\n")).join("\n--\n");
      const details = [...warnings, ...(this.#source?.logs ?? [])].join("\n");
      deepStrictEqual(
        actual,
        expected,
        `A copy differs: the source has\n${shown(expected)}\nand the copies\n${shown(actual)}\n${details}`,
      );
      throw new Error(`The copies are equal, but do not settle: ${details}`);
    }
  }

  async close(): Promise<void> {
    await this.#source?.stop();
    await this.#sink.stop();
  }

  #topicOf({ name }: AppTable): string {
    return `db.${this.#box.schema}.${name}`;
  }

  async #copyOf(table: AppTable): Promise<TextRow[]> {
    const topic = this.#topicOf(table);
    const rows = await this.#end.rows(topic);
    ok(
      rows.length > 0 || table.wasEmpty || !this.#filled.has(topic),
      `A reader saw no rows in the copy of ${table.name}`,
    );
    if (rows.length > 0) this.#filled.add(topic);
    return rows;
  }

  /**
   * In PostgreSQL, these frameworks run a migration in one transaction. In MySQL, the source may run between
   * statements.
   */
  async #migrate(kind: keyof typeof MIGRATIONS, table: AppTable, dice: Dice): Promise<void> {
    const app = this.#app;
    const statements = MIGRATIONS[kind](app, table, dice);
    if (statements.length > 0) this.#context.count(kind.replace(/:.*/, ""));
    if (app.isPostgres) await app.sql(statements.join("; ") || "SELECT");
    for (const statement of app.isPostgres ? [] : statements) {
      await app.sql(statement);
      if (dice.chance(0.3)) await this.#poll();
    }
  }

  /** Returns the number of records. The marker keeps the poll from waiting for its time limit. */
  async #poll(): Promise<number> {
    const { connector, settings, schema } = this.#box;
    this.#source ??= new RunningSource(
      { connector, sourceSettings: settings, options: {} },
      {
        ...settings,
        ...this.#requests,
        "odradek.reread.mode": "auto",
        "incremental.snapshot.chunk.size": String(this.#setup.chunkSize),
        "max.batch.size": String(this.#setup.batchSize),
        ...(this.#setup.listsTables && { "table.exclude.list": `${schema}.tmp.*` }),
      },
      this.#stored,
    );
    await this.#box.sql(`INSERT INTO markers VALUES (${++this.#markers})`);
    const [isMarker, records] = [({ topic }: { topic: string }) => topic.endsWith(".markers"), [] as SourceRecord[]];
    // It goes on while it gets the markers of earlier polls, so that a small batch size does not leave it behind
    // for good.
    for (let batch = await this.#source.poll(); ; batch = await this.#source.poll()) {
      records.push(...batch.filter((record) => !isMarker(record)));
      if (records.length > 0 || batch.length === 0 || batch.some(({ key }) => (key as Struct).id === this.#markers))
        break;
    }
    for (const record of records) {
      const written = this.#setup.isUnwrapped && this.#end.takesUnwrapped ? this.#unwrap(record) : record;
      if (written !== null) this.#sink.append(written);
      if (record.awaitsEarlier) this.#context.count("a reading ended");
    }
    return records.length;
  }

  #store(): void {
    this.#stored = this.#source?.offset ?? this.#stored;
    this.#source?.commit();
  }

  /** The next task repeats all that came after the stored offset. */
  async #killSource(): Promise<void> {
    if (this.#source?.metrics.get("RereadTables")) this.#context.count("killed in a reading");
    await this.#source?.stop();
    this.#source = null;
  }
}

export function migrationModel(
  dialect: Dialect,
  openEndState: (box: Sandbox) => Promise<EndState>,
): Model<MigrationSetup, MigrationStep> {
  const migrations = Object.keys(MIGRATIONS).map((kind) => [MIGRATION_WEIGHT, kind as MigrationStep["kind"]] as const);
  return {
    generate(dice) {
      const partitions = dice.pick([1, 3, 3]);
      const own = {
        partitions,
        tasks: dice.between(1, partitions),
        chunkSize: dice.pick([2, 3, 1024]),
        isUnwrapped: dice.chance(0.25),
      };
      const steps = stepsOf<MigrationStep>(
        dice,
        45,
        [...WEIGHTS, ...migrations].map(([weight, kind]) => [
          weight,
          () => ({ kind, table: dice.below(2), seed: dice.below(1e9) }),
        ]),
      );
      return { setup: { ...generateCapture(dice).setup, ...own }, steps };
    },
    async run({ setup, steps }, context) {
      const box = await dialect.open(setup);
      context.defer(box.close);
      const end = await openEndState(box);
      context.defer(end.close);
      const run = new Run(box, dialect, setup, end, context);
      context.defer(() => run.close());
      await run.begin();
      for (const step of steps) await run.step(step);
      await run.settle();
    },
  };
}
