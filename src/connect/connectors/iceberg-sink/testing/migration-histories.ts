/**
 * Seeded histories of a source table under migrations, and of the sink that copies it. At the end, the copy must have
 * the source's rows, columns and key. At every step, readers must see a whole table.
 */
import { expect } from "bun:test";
import type { Dice } from "../../../../../base/testing/dice.ts";
import { type History, type Model, stepsOf } from "../../../../../base/testing/model.ts";
import { HIDDEN_LIST, hiddenListIn } from "../table/rebuild-state.ts";
import { bySerial, type Inspector, plainRowsOf } from "./histories.ts";
import { UPSERT } from "./lake.ts";
import { isSinkStep, Run, type RunSetup, type SinkStep } from "./run.ts";
import { MIGRATIONS, type Migration, SourceTable } from "./source-table.ts";

interface Setup extends RunSetup {
  readonly hasSchemas: boolean;
  /** With transforms, a task finds its tables only from its records, and starts from the group's offsets. */
  readonly hasTransforms: boolean;
  readonly partitions: number;
  readonly partitionBy: string;
}

type SourceStep =
  | { readonly kind: "write" | "touch" | "delete" | "tombstone"; readonly row: number }
  /** A source that is not set to read tables again does so only when the user asks, at the end of the history. */
  | { readonly kind: "migrate"; readonly migration: Migration; readonly readsAgain: boolean }
  | { readonly kind: "chunk" | "repeat"; readonly count: number };

type Step = SourceStep | SinkStep;

/** Only a TRUNCATE deletes these rows, so a reader that has seen one must go on seeing it. */
const LASTING_ROWS = [1, 2, 3];

function generate(dice: Dice): History<Setup, Step> {
  const theme = dice.pick(["growth", "large values", "other engines"] as const);
  const setup: Setup = {
    routing: "none",
    catalog: dice.pick(["plain", "short history", "no history"] as const),
    hasSchemas: dice.chance(0.7),
    hasTransforms: dice.chance(0.3),
    partitions: dice.between(1, 3),
    // After a rollback to before a partition's column got another type, other engines cannot read the table.
    partitionBy: dice.pick(["", "", "bucket($, 2)", "$"]).replace("$", theme === "other engines" ? "n" : "id"),
  };
  const hasOthers = theme === "other engines" ? 1 : 0;
  const [row, partition] = [() => dice.between(4, 8), () => dice.below(12)];
  const during = () => dice.pick(["nothing", "a commit", hasOthers ? "a rewrite" : "a commit"] as const);
  const steps = stepsOf<Step>(dice, dice.between(40, 100), [
    [14, () => ({ kind: "write", row: dice.between(1, 8) })],
    [theme === "large values" ? 8 : 0, () => ({ kind: "touch", row: dice.between(1, 8) })],
    [5, () => ({ kind: dice.pick(["delete", "tombstone"] as const), row: row() })],
    [5, () => ({ kind: "migrate", migration: dice.pick(MIGRATIONS), readsAgain: dice.chance(0.8) })],
    [10, () => ({ kind: "chunk", count: dice.between(1, 5) })],
    [1, () => ({ kind: "repeat", count: dice.between(1, 6) })],
    [theme === "growth" ? 2 : 0, () => ({ kind: "grow" })],
    [24, () => ({ kind: "read", partition: partition(), count: dice.between(1, 10) })],
    [18, () => ({ kind: "commit", partition: partition(), during: during() })],
    [3, () => ({ kind: "rebalance", tasks: dice.between(1, 3) })],
    [1, () => ({ kind: "zombie" })],
    [5, () => ({ kind: "fault", after: dice.below(25), takesEffect: dice.chance(0.5), kills: dice.chance(0.5) })],
    [3 * hasOthers, () => ({ kind: "rewrite", table: 0 })],
    [4 * hasOthers, () => ({ kind: "rollback", table: 0, snapshots: dice.between(1, 4) })],
    [2, () => ({ kind: "wait" })],
  ]);
  return { setup, steps: [...LASTING_ROWS.map((each) => ({ kind: "write", row: each }) as const), ...steps] };
}

function settingsOf({ partitionBy, hasTransforms }: Setup): Record<string, string> {
  return {
    ...UPSERT,
    "iceberg.tables": "",
    "odradek.iceberg.namespace": "db",
    "iceberg.tables.default-partition-by": partitionBy,
    // A declaration turns off the warning about events without a schema.
    "odradek.iceberg.column-types": "n long",
    ...(hasTransforms && { transforms: "rename" }),
  };
}

/** Returns whether the source has changed in a way that no reading follows yet. */
function apply(source: SourceTable, step: SourceStep, needsReading: boolean): boolean {
  switch (step.kind) {
    case "write":
    case "touch":
      source[step.kind](step.row);
      return needsReading;
    case "delete":
    case "tombstone":
      source.delete(step.row, step.kind === "delete");
      return needsReading;
    case "chunk":
      source.readRows(step.count);
      return needsReading;
    case "repeat":
      source.repeat(step.count);
      break;
    case "migrate":
      // Whatever its settings, a source does not change a table's definition in the middle of a reading.
      if (!step.readsAgain) source.readRows();
      source.migrate(step.migration);
      if (!step.readsAgain) return true;
  }
  source.startReading();
  return false;
}

export function migrationModel(inspect?: Inspector): Model<Setup, Step> {
  return {
    generate,
    async run(history, context) {
      const { setup, steps } = history;
      const run = new Run(history, settingsOf(setup), context);
      const source = new SourceTable(run.lake, setup.hasSchemas, setup.partitions);
      const seenRows = new Set<number>();
      let [needsReading, mayLoseRows] = [false, false];
      await run.apply({ kind: "rebalance", tasks: setup.partitions });
      for (const step of steps) {
        mayLoseRows ||= step.kind === "rollback" || (step.kind === "migrate" && step.migration === "truncate");
        if (!isSinkStep(step)) {
          needsReading = apply(source, step, needsReading);
          continue;
        }
        await run.apply(step);
        if (run.warnings.some((warning) => warning.includes("is paused"))) context.count("paused");
        const table = await run.lake.table();
        if (table === null || mayLoseRows || run.hasStartedOver) continue;
        if (hiddenListIn(table.metadata.properties) !== null) context.count("read during a rebuild");
        const visible = (await plainRowsOf(table)).map(({ n }) => Number(n));
        expect(visible, "Readers have lost a row").toEqual(expect.arrayContaining([...seenRows]));
        for (const n of LASTING_ROWS) if (visible.includes(n)) seenRows.add(n);
      }
      if (needsReading) source.startReading();
      source.readRows();
      await run.finish();

      const [table, expected] = [await run.lake.table(), bySerial(source.rows)];
      expect(table === null ? [] : bySerial(await plainRowsOf(table)), "The copy differs").toEqual(expected);
      if (table === null) return;
      const { fields, "identifier-field-ids": keyIds = [] } = table.schema;
      expect(
        fields
          .filter(({ id }) => keyIds.includes(id))
          .map(({ name }) => name)
          .sort(),
      ).toEqual(source.key);
      if (expected.length > 0) expect(fields.map(({ name }) => name).sort()).toEqual(source.columns.sort());
      if (table.metadata.properties?.[HIDDEN_LIST] !== undefined) context.count("rebuilt");
      await inspect?.(table, expected, context);
    },
  };
}
