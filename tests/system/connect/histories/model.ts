/**
 * Runs a history against a real server. Each record must have a row that its table really had, as the JSON converter
 * writes it at its defaults, and the topic replayed by key must end as the table does. In every second history, the
 * tables also have hidden values, which no record, offset, status, error or log may have.
 */
import { deepStrictEqual } from "node:assert";
import { Dice } from "../../../../base/testing/dice.ts";
import type { Model, RunContext } from "../../../../base/testing/model.ts";
import type { SourceMap, SourceRecord } from "../../../../src/connect/api/records.ts";
import { parseReadings } from "../../../../src/connect/connectors/change-capture/reading-state.ts";
import { written } from "../debezium/written.ts";
import { RunningSource } from "../postgres/source-task.ts";
import type { Dialect, Sandbox } from "./dialect.ts";
import { generate, type Setup, type Step, TABLES } from "./history.ts";
import { isSecret, MARK, Secrets } from "./secrets.ts";
import { type Image, imageText, Tables } from "./tables.ts";

/** The only failure that a history can cause: an offset without definitions, and a later change that hides them. */
const NAMED_FAILURE = /^The columns of \S+ at \S+ cannot be known: the connector has no definition.*snapshot/;

function refuseSecrets(text: string): void {
  const at = text.indexOf(MARK);
  if (at >= 0) throw new Error(`A hidden value has leaked: ${text.slice(Math.max(0, at - 300), at + 300)}`);
}

class Run {
  readonly #box: Sandbox;
  readonly #setup: Setup;
  readonly #context: RunContext;
  readonly #tables: Tables;
  readonly #secrets: Secrets | null;
  readonly #topic: SourceRecord[] = [];
  #source: RunningSource | null = null;
  #stored: SourceMap | null = null;
  /** The length of the topic when that was stored. */
  #storedLength = 0;
  #markers = 0;
  /** A snapshot holds locks that schema changes would wait for. */
  #mayBeInSnapshot = true;
  #prepared: { readonly table: string; end(commits: boolean): Promise<unknown> } | null = null;
  mayLackDefinitions = false;

  constructor(box: Sandbox, dialect: Dialect, setup: Setup, context: RunContext) {
    this.#box = box;
    this.#setup = setup;
    this.#context = context;
    this.#secrets = setup.seed % 2 === 0 ? new Secrets(box, setup.seed, dialect.name === "postgres") : null;
    this.#tables = new Tables(box, dialect, this.#secrets);
  }

  async begin(): Promise<void> {
    const dice = new Dice(this.#setup.seed, "tables");
    await this.#box.sql("CREATE TABLE markers (id int PRIMARY KEY)");
    await this.#box.sql("CREATE TABLE signals (id varchar(64) PRIMARY KEY, type varchar(32), data text)");
    await this.#secrets?.begin();
    for (const table of TABLES) {
      await this.#tables.create(table, dice);
      for (let id = 1; id <= 5; id++) await this.#tables.attempt(this.#tables.insert(table, id, dice));
      await this.#tables.remember(table);
    }
    if (this.#setup.snapshot === "initial") return this.#setup.seed % 4 === 0 ? this.#restartAndStore() : undefined;
    await this.#started().streaming();
    await this.#catchUp();
    this.#store();
    await this.#signal("[ab]");
  }

  async step({ kind, table, seed }: Step): Promise<void> {
    const [dice, tables, box] = [new Dice(seed, "step"), this.#tables, this.#box];
    if (kind === "write" || kind === "rolled back write") await this.#transaction(table, dice, kind === "write");
    else if (kind === "compressed write" || kind === "partial JSON update")
      await this.#loggedOtherwise(kind, table, dice);
    else if (kind === "prepare") await this.#prepare(table, dice);
    else if (kind === "end prepared") await this.#endPrepared(dice.chance(0.7));
    else if (kind === "signal") await this.#signal(table);
    else if (kind === "poll") await this.#poll();
    else if (kind === "catch up") await this.#catchUp();
    else if (kind === "stop" || kind === "kill" || kind === "forget definitions") await this.#stop(kind, dice);
    else if (kind === "disconnect") await box.disconnectCapture();
    else if (kind === "read-only") {
      await this.#signal(table);
      await box.whileReadOnly(() => this.#pollOnce());
    } else {
      await this.#unlock();
      if (kind === "checksum" || kind === "rotate log" || kind === "switch metadata") {
        for (const statement of box.statementsOf(kind, table)) await box.sql(statement);
        this.mayLackDefinitions ||= kind === "switch metadata";
      } else if (kind === "alter") await this.#alter(table, dice);
      else if (kind === "truncate") await box.sql(`TRUNCATE TABLE ${table}`);
      else if (kind === "rename away and back") await this.#renameAway(table);
      else if (kind === "online schema change") await this.#changeOnline(table, dice);
      else {
        for (const verb of ["DELETE FROM", "DROP TABLE"]) await box.sql(`${verb} ${table}`);
        await tables.create(table, dice);
      }
      // PostgreSQL does not log a column's name until a row is written, so the source must see a new table first.
      const isNewTable = kind === "online schema change" || kind === "create again";
      if (isNewTable && this.#secrets !== null && box.settings["slot.name"]) await this.#restartAndStore();
      await tables.remember(table);
    }
  }

  async #alter(table: string, dice: Dice): Promise<void> {
    this.#context.count((await this.#tables.alter(table, dice)) ? "altered" : "alter rejected");
    // Until an offset is stored, a rule has matched nothing.
    if (this.#secrets === null || this.#stored === null || dice.chance(0.3)) return;
    await this.#tables.remember(table);
    const isNewColumn = await this.#secrets.migrate(table);
    // In PostgreSQL's log, a column that is added again and then renamed looks like one that was only dropped.
    if (isNewColumn && this.#box.settings["slot.name"]) await this.#restartAndStore();
    await this.#secrets.writeTenants();
    this.#context.count("a hidden column was migrated");
  }

  async #renameAway(table: string): Promise<void> {
    if (this.#secrets === null || this.#stored === null) return this.#tables.rename([table, "away"], ["away", table]);
    await this.#tables.rename([table, "away"]);
    await this.#catchUp();
    await this.#tables.rename(["away", table]);
  }

  async finish(): Promise<void> {
    await this.#endPrepared(true);
    await this.#catchUp();
    const { metrics } = this.#started();
    // A column that was withheld comes with the snapshot that follows.
    const mayWithhold = this.#secrets !== null && this.#box.settings["slot.name"];
    while (metrics.get("IncrementalSnapshotTables") || (mayWithhold && metrics.get("RereadTables")))
      await this.#catchUp();
    await this.#catchUp();
    for (const table of TABLES) {
      const expected = (await this.#tables.rows(table)).map(({ id, rev }) => [id, rev]);
      const actual = [...this.replay(table)].sort(([a], [b]) => Number(a) - Number(b));
      deepStrictEqual(
        actual,
        expected,
        `A topic differs from its table: ${table} has ${JSON.stringify(expected)}, and its topic ${JSON.stringify(actual)}. ${this.#source?.logs.join("\n")}`,
      );
    }
  }

  /** Checks each record. Returns the `rev` of each key. */
  replay(table: string): Map<string, string | null | undefined> {
    const rows = new Map<string, string | null | undefined>();
    for (const record of this.#topic.filter(({ topic }) => topic.endsWith(`.${table}`))) {
      const { key, value } = written(record);
      const [id, change] = [String(JSON.parse(key ?? "{}").payload?.id), JSON.parse(value ?? "{}").payload];
      if (change?.op === "t") rows.clear();
      else if (!change?.after) rows.delete(id);
      else {
        const text = (each: unknown) =>
          each === null ? null : String(typeof each === "boolean" ? Number(each) : each);
        const shown = Object.entries(change.after).filter(([name]) => !isSecret(name));
        const image: Image = Object.fromEntries(shown.map(([name, each]) => [name, text(each)]));
        const images = this.#tables.images.get(table) as Set<string>;
        // Without its definition, a UUID column of MariaDB that has since been renamed is documented to be bytes.
        const asUuids = imageText(image).replace(/"(\w{8})(\w{4})(\w{4})(\w{4})(\w{12})"/g, '"$1-$2-$3-$4-$5"');
        const isKnown = images.has(imageText(image)) || (this.mayLackDefinitions && images.has(asUuids));
        if (image.id !== id || !(isKnown || this.#isWithheldFrom(images, image))) {
          const near = [...images].filter((each) => each.includes(`["rev","${image.rev}"]`));
          throw new Error(
            `A record has a row that its table never had: ${table} ${id} ${imageText(image)}, but\n${near.join("\n")}`,
          );
        }
        rows.set(id, image.rev);
      }
    }
    return rows;
  }

  /** PostgreSQL's source leaves out a column that may be a hidden one under another name. A snapshot follows. */
  #isWithheldFrom(images: Set<string>, image: Image): boolean {
    if (this.#secrets === null || !this.#box.settings["slot.name"]) return false;
    const fields = Object.entries(image).map((field) => JSON.stringify(field).replaceAll(" ", ""));
    return images.values().some((each) => fields.every((field) => each.includes(field)));
  }

  async close(): Promise<void> {
    await this.#source?.stop();
    await this.#prepared?.end(false);
  }

  #started(): RunningSource {
    const { connector, settings, schema } = this.#box;
    const { snapshot, batchSize, hasTransactionRecords, listsTables } = this.#setup;
    this.#source ??= new RunningSource(
      { connector, sourceSettings: settings, options: {} },
      {
        ...settings,
        "snapshot.mode": snapshot === "initial" ? "initial" : "no_data",
        "signal.data.collection": `${schema}.signals`,
        "incremental.snapshot.chunk.size": "3",
        "max.batch.size": String(batchSize),
        "provide.transaction.metadata": String(hasTransactionRecords),
        "skipped.operations": "none",
        "decimal.handling.mode": "string",
        "binary.handling.mode": "hex",
        ...(listsTables && { "table.include.list": `${schema}.(a|b|markers),.*notes` }),
        ...this.#secrets?.settings,
      },
      this.#stored,
    );
    return this.#source;
  }

  async #pollOnce(): Promise<readonly SourceRecord[]> {
    // PostgreSQL creates a slot only when no transaction is open.
    if (this.#mayBeInSnapshot && this.#box.settings["slot.name"]) await this.#endPrepared(true);
    const source = this.#started();
    const offsetBefore = source.offset;
    const records = await source.poll();
    const { logs, warning, tables, dropped, offset } = source;
    const stored = offset && parseReadings(offset);
    refuseSecrets(JSON.stringify([records.map(written), logs, warning, tables, dropped, stored]));
    // What the rules have matched is only in the offset of a whole poll, which is the one that a worker stores.
    const storable = (record: SourceRecord): SourceRecord =>
      this.#secrets === null ? record : { ...record, sourceOffset: record === records.at(-1) ? offset : offsetBefore };
    this.#topic.push(...records.map(storable));
    return records;
  }

  /** The marker keeps the poll from waiting for its time limit. */
  async #poll(): Promise<void> {
    await this.#box.sql(`INSERT INTO markers VALUES (${++this.#markers})`);
    await this.#pollOnce();
  }

  async #catchUp(): Promise<void> {
    // A marker that a snapshot has read does not show that the stream has begun.
    for (let isStreamed = false; !isStreamed;) {
      await this.#box.sql(`INSERT INTO markers VALUES (${++this.#markers})`);
      for (let marker: SourceRecord | undefined; marker === undefined;) {
        this.#context.signal.throwIfAborted();
        const records = await this.#pollOnce();
        marker = records.findLast(({ topic, key }) => topic.endsWith(".markers") && key.id === this.#markers);
        isStreamed = marker?.value.op === "c" && this.#source?.offset?.snapshot_completed !== false;
      }
    }
    this.#mayBeInSnapshot = false;
  }

  /** A task reads the catalog when it starts. */
  async #restartAndStore(): Promise<void> {
    await this.#stop("stop", new Dice(0, "unused"));
    await this.#catchUp();
    this.#store();
  }

  #store(): void {
    [this.#stored, this.#storedLength] = [this.#source?.offset ?? this.#stored, this.#topic.length];
    if (this.#stored !== null) this.#source?.commit();
  }

  /** A killed worker has written some of the records, and stored the offset of one of those. */
  async #stop(kind: Step["kind"], dice: Dice): Promise<void> {
    if (this.#source === null) return;
    if (kind !== "kill") this.#store();
    else {
      this.#topic.length = dice.between(this.#storedLength, this.#topic.length);
      const length = dice.between(this.#storedLength, this.#topic.length);
      // A worker that dies before its first offset leaves rows that no later run knows about.
      if (length === 0) this.#topic.length = 0;
      if (length > this.#storedLength) this.#stored = (this.#topic[length - 1] as SourceRecord).sourceOffset;
      if (this.#stored === null) this.#topic.length = 0;
      this.#storedLength = this.#topic.length;
      if (this.#stored?.odradek_row !== undefined) this.#context.count("resumed inside a transaction");
    }
    if (kind === "forget definitions" && this.#stored !== null) {
      const { odradek_tables: _, ...rest } = this.#stored;
      [this.#stored, this.mayLackDefinitions] = [rest, true];
    }
    await this.#source.stop();
    this.#source = null;
    this.#mayBeInSnapshot = this.#stored === null || this.#stored.snapshot_completed === false;
  }

  async #unlock(): Promise<void> {
    await this.#endPrepared(this.#markers % 3 > 0);
    if (this.#source !== null && this.#mayBeInSnapshot) await this.#catchUp();
  }

  async #signal(table: string): Promise<void> {
    const data = JSON.stringify({ "data-collections": [`${this.#box.schema}.${table}`] });
    await this.#box.sql(`INSERT INTO signals VALUES ('${++this.#markers}', 'execute-snapshot', '${data}')`);
  }

  async #transaction(table: string, dice: Dice, commits: boolean, last?: string): Promise<void> {
    const [tables, { sql }] = [this.#tables, this.#box];
    const seen: [string, Image[]][] = [];
    const writes = Array.from({ length: dice.between(1, 4) }, () => (dice.chance(0.8) ? table : dice.pick(TABLES))).map(
      (each) => [
        each,
        this.#prepared === null && dice.chance(0.15) ? tables.updateAll(each) : tables.write(each, dice),
      ],
    );
    await sql("BEGIN");
    for (const [each, statement] of last === undefined ? writes : [...writes, [table, last]]) {
      await sql("SAVEPOINT s");
      if (await tables.attempt(statement)) seen.push([each, await tables.rows(each)]);
      else await sql("ROLLBACK TO SAVEPOINT s");
    }
    await sql(commits ? "COMMIT" : "ROLLBACK");
    for (const [each, rows] of commits ? seen : []) await tables.remember(each, rows);
  }

  async #loggedOtherwise(kind: Step["kind"], table: string, dice: Dice): Promise<void> {
    const isPartial = kind === "partial JSON update";
    if (isPartial) await this.#endPrepared(true);
    const [before, after] = this.#box.logged(isPartial ? "partial" : "compressed");
    for (const statement of before) await this.#box.sql(statement);
    await this.#transaction(table, dice, true, isPartial ? this.#tables.partialUpdate(table, dice) : undefined);
    for (const statement of after) await this.#box.sql(statement);
  }

  async #prepare(table: string, dice: Dice): Promise<void> {
    if (this.#prepared !== null) return;
    if (this.#box.settings["slot.name"]) await this.#unlock();
    const statement = this.#tables.preparedInsert(table, dice);
    await this.#box.sql("BEGIN");
    const isValid = await this.#tables.attempt(statement);
    await this.#box.sql("ROLLBACK");
    if (isValid) this.#prepared = { table, end: await this.#box.prepare(statement) };
  }

  async #endPrepared(commits: boolean): Promise<void> {
    const prepared = this.#prepared;
    if (prepared === null) return;
    this.#prepared = null;
    await prepared.end(commits);
    await this.#tables.remember(prepared.table);
    this.#context.count(commits ? "prepared and committed" : "prepared and rolled back");
  }

  #changeOnline(table: string, dice: Dice): Promise<void> {
    return this.#tables.changeOnline(table, dice, async () => {
      await this.#transaction(table, dice, true);
      if (!dice.chance(0.5)) return;
      // The copy is older than the first snapshot, and is not captured: the connector never sees its definition.
      this.mayLackDefinitions ||= this.#mayBeInSnapshot && this.#setup.listsTables;
      await this.#catchUp();
    });
  }
}

export function captureModel(dialect: () => Dialect): Model<Setup, Step> {
  return {
    generate,
    async run({ setup, steps }, context) {
      const box = await dialect().open(setup);
      context.defer(box.close);
      const run = new Run(box, dialect(), setup, context);
      context.defer(() => run.close());
      try {
        await run.begin();
        for (const step of steps) await run.step(step);
        await run.finish();
      } catch (error) {
        refuseSecrets((error as Error).message);
        if (!run.mayLackDefinitions || !NAMED_FAILURE.test((error as Error).message)) throw error;
        context.count("the task failed");
        for (const table of TABLES) run.replay(table);
      }
    },
  };
}
