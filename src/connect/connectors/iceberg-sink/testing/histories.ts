/**
 * Seeded histories of the sink: records of random schemas, tasks that read at their own pace, failures, kills, and
 * other engines. At the end, each table must have the rows of the model.
 */
import { expect } from "bun:test";
import type { Dice } from "../../../../../base/testing/dice.ts";
import { type History, type Model, type RunContext, stepsOf } from "../../../../../base/testing/model.ts";
import { uuidText } from "../format/scalars.ts";
import { type Cell, childrenOf, type Type } from "../format/types.ts";
import { RETYPED_AT } from "../table/properties.ts";
import type { Table } from "../table/table.ts";
import { HistoryTopic, kindsOf, type PlainRow, type RecordStep, ROUTED_TABLES, type Setup } from "./history-topic.ts";
import { liveRowsOf } from "./other-engine.ts";
import { isSinkStep, Run, type SinkStep } from "./run.ts";
import { AWKWARD_NAMES, type Plain, POISONS, plainNumber } from "./samples.ts";

type Step = RecordStep | SinkStep;

/** Checks a table with another reader. `rows` are sorted by the column `n`. */
export type Inspector = (table: Table, rows: readonly PlainRow[], context: RunContext) => Promise<void>;

export const bySerial = (rows: readonly PlainRow[]): PlainRow[] => rows.toSorted((a, b) => Number(a.n) - Number(b.n));

function generate(dice: Dice): History<Setup, Step> {
  const hasSchemas = dice.chance(0.65);
  const kinds = kindsOf({ hasSchemas });
  const names = dice.shuffled(AWKWARD_NAMES).slice(0, dice.between(1, 5));
  const columns = names.map((name) => ({ name, kind: dice.pick(Object.keys(kinds)) }));
  const first = columns[0]!;
  const transforms = [...(kinds[first.kind]!.transforms ?? []), "bucket(id, 2)", ""];
  const upserts = dice.chance(0.8);
  const routing = dice.pick(["none", "none", "none", "static", "dynamic"] as const);
  const themes = ["growth", routing === "none" ? "large values" : "growth", "other engines"] as const;
  const theme = upserts ? dice.pick(themes) : "other engines";
  const setup: Setup = {
    upserts,
    routing,
    hasSchemas,
    columns,
    partitionBy: dice.pick(transforms).replace("$", first.name),
    partitions: dice.between(1, 3),
    theme,
    catalog: dice.pick(["plain", theme === "large values" ? "plain" : "short history", "no history"] as const),
  };
  const hasOthers = theme !== "large values" ? 1 : 0;
  const [key, route, partition] = [() => dice.below(8), () => dice.below(2), () => dice.below(12)];
  // In some histories, one of the tables gets its first row late.
  const rareness = dice.pick([2, 2, 12]);
  const lateRoute = () => (dice.below(rareness) === 0 ? 1 : 0);
  const samples = (): (number | null)[] =>
    columns
      .slice(0, dice.between(1, columns.length + 2))
      .map(({ kind }) => (dice.chance(0.15) ? null : dice.below(kinds[kind]!.samples.length)));
  const during = () => dice.pick(["nothing", "nothing", "a commit", hasOthers ? "a rewrite" : "a commit"] as const);
  const steps = stepsOf<Step>(dice, dice.between(30, 90), [
    [30, () => ({ kind: "write", key: key(), route: lateRoute(), samples: samples() })],
    [7, () => ({ kind: "delete", key: key() })],
    [2, () => ({ kind: "poison", key: key(), route: route(), poison: dice.below(POISONS.length) })],
    [theme === "large values" ? 14 : 0, () => ({ kind: "touch", key: key(), changesKey: dice.chance(0.5) })],
    [theme === "growth" ? 4 : 0, () => ({ kind: "grow" })],
    [18, () => ({ kind: "read", partition: partition(), count: dice.between(1, 8) })],
    [14, () => ({ kind: "commit", partition: partition(), during: during() })],
    [3, () => ({ kind: "rebalance", tasks: dice.between(1, 3) })],
    [1, () => ({ kind: "zombie" })],
    [3, () => ({ kind: "fault", after: dice.below(25), takesEffect: dice.chance(0.5), kills: dice.chance(0.4) })],
    [2 * hasOthers, () => ({ kind: "rewrite", table: route() })],
    [2 * hasOthers, () => ({ kind: "rollback", table: route(), snapshots: dice.between(1, 3) })],
    [2, () => ({ kind: "wait" })],
  ]);
  return { setup, steps };
}

function settingsOf(setup: Setup): Record<string, string> {
  const declared = setup.columns.flatMap(({ name, kind }) => {
    const type = kindsOf(setup)[kind]!.declared;
    return type === undefined ? [] : [`${name} ${type}`];
  });
  const routes = {
    none: {},
    static: {
      "iceberg.tables": ROUTED_TABLES.join(),
      ...Object.fromEntries(ROUTED_TABLES.map((name) => [`iceberg.table.${name}.route-regex`, name])),
    },
    dynamic: { "iceberg.tables": "", "iceberg.tables.dynamic-enabled": "true" },
  };
  return {
    "errors.tolerance": "all",
    "iceberg.tables.upsert-mode-enabled": `${setup.upserts}`,
    "iceberg.tables.default-partition-by": setup.partitionBy,
    "odradek.iceberg.column-types": declared.join(", "),
    ...routes[setup.routing],
    ...(setup.routing !== "none" && { "iceberg.tables.route-field": "route", "odradek.iceberg.route-change": "move" }),
  };
}

export function plainOf(cell: Cell, type: Type): Plain {
  if (cell === null) return null;
  if (cell instanceof Uint8Array) return type === "uuid" ? uuidText(cell) : cell.toHex();
  if (typeof type === "string") return typeof cell === "number" ? plainNumber(cell) : `${cell}`;
  const children = childrenOf(type);
  if (type.type === "list") return (cell as Cell[]).map((item) => plainOf(item, children[0]!.type));
  const entries =
    type.type === "map"
      ? (cell as { key: Cell; value: Cell }[]).map(({ key, value }) => [key, plainOf(value, children[1]!.type)])
      : children.map(({ name, type: own }) => [name, plainOf((cell as Record<string, Cell>)[name] ?? null, own)]);
  return Object.fromEntries(entries.filter(([, value]) => value !== null));
}

export async function plainRowsOf(table: Table): Promise<PlainRow[]> {
  const { schema } = table;
  const structOf = (row: Cell[]): Cell =>
    Object.fromEntries(schema.fields.map(({ name }, at) => [name, row[at] as Cell]));
  return (await liveRowsOf(table)).map((row) => plainOf(structOf(row), schema) as PlainRow);
}

export function sinkModel(inspect?: Inspector): Model<Setup, Step> {
  return {
    generate,
    async run(history, context) {
      const { setup, steps } = history;
      const run = new Run(history, settingsOf(setup), context);
      const topic = new HistoryTopic(run.lake, setup);
      await run.apply({ kind: "rebalance", tasks: setup.partitions % 2 === 0 ? 2 : 1 });
      for (const step of steps) {
        if (isSinkStep(step)) await run.apply(step);
        else topic.apply(step);
      }
      await run.finish();
      expect(run.rejected, `Other records were rejected: ${run.reasons}`).toEqual(topic.poisoned);
      for (const name of ROUTED_TABLES) {
        const [table, expected] = [await run.lake.table(name), bySerial(topic.rowsOf(name))];
        const { fields = [] } = table?.schema ?? {};
        const rows = table === null ? [] : await plainRowsOf(table);
        expect(bySerial(rows), `A table has other rows than the model: ${name}`).toEqual(expected);
        if (table === null) continue;
        const stray = fields.filter((field) => POISONS.some((poison) => Object.hasOwn(poison, field.name)));
        expect(
          stray.map((field) => field.name),
          "A rejected record has added a column",
        ).toEqual(["n", "nest"]);
        if (table.metadata.properties?.[RETYPED_AT] !== undefined) context.count("changed a type");
        if (table.metadata.properties?.["odradek.key-log.sink"] !== undefined) context.count("logged keys");
        await inspect?.(table, expected, context);
      }
    },
  };
}
