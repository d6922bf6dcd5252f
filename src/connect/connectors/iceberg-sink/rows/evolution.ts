/** Adds and widens a table's columns, so that it holds records of a shape. */
import { DataError } from "../../../api/errors.ts";
import { columnNameOf, sameNames } from "../format/schema-rules.ts";
import type { Column, StructType, Type } from "../format/types.ts";
import { isPromotion } from "../format/widening.ts";
import type { Shape } from "./shapes.ts";

export const COLUMNS_MAX = 2_000;

class Evolution {
  lastId: number;
  readonly #widens: boolean;

  constructor(lastId: number, widens: boolean) {
    this.lastId = lastId;
    this.#widens = widens;
  }

  /** `type` itself if it needs no change, or if Iceberg allows none that would help. */
  evolve(type: Type, shape: Shape, isTable = false): Type {
    if (typeof type === "string" || typeof shape === "string")
      return this.#widens && typeof shape === "string" && isPromotion(type, shape) ? shape : type;
    if (type.type === "struct" && shape.type === "struct") return this.#struct(type, shape.fields, isTable);
    if (type.type === "list" && shape.type === "list") {
      const element = this.evolve(type.element, shape.element);
      return element === type.element ? type : { ...type, element };
    }
    if (type.type !== "map" || shape.type !== "map") return type;
    const value = this.evolve(type.value, shape.value);
    return value === type.value ? type : { ...type, value };
  }

  #struct(type: StructType, shapes: ReadonlyMap<string, Shape>, isTable: boolean): StructType {
    const fields = [...type.fields];
    const indexOf = columnFinder(fields);
    const added = new Map<string, string>();
    for (const [name, shape] of shapes) {
      const at = indexOf(name);
      if (at === undefined) {
        if (added.has(name.toLowerCase()))
          throw new DataError(sameNames(name, added.get(name.toLowerCase()) as string));
        added.set(name.toLowerCase(), name);
        fields.push({
          id: this.#nextId(),
          name: isTable ? columnNameOf(name) : name,
          required: false,
          type: this.#create(shape),
        });
        continue;
      }
      const column = fields[at] as Column;
      const evolved = this.evolve(column.type, shape);
      if (evolved !== column.type) fields[at] = { ...column, type: evolved };
    }
    return fields.every((column, at) => column === type.fields[at]) ? type : { type: "struct", fields };
  }

  #create(shape: Shape): Type {
    if (typeof shape === "string") return shape;
    if (shape.type === "struct") return this.#struct({ type: "struct", fields: [] }, shape.fields, false);
    const id = this.#nextId();
    if (shape.type === "list") {
      return { type: "list", "element-id": id, "element-required": false, element: this.#create(shape.element) };
    }
    return {
      type: "map",
      "key-id": id,
      "value-id": this.#nextId(),
      "value-required": false,
      key: this.#create(shape.key),
      value: this.#create(shape.value),
    };
  }

  #nextId(): number {
    if (this.lastId >= COLUMNS_MAX) throw new DataError(`The table would have more than ${COLUMNS_MAX} columns`);
    return ++this.lastId;
  }
}

/** A field goes to the column of its name, or else to one whose name differs in case, or was changed by `columnNameOf`. */
export function columnFinder(columns: readonly Column[]): (name: string) => number | undefined {
  const exact = new Map(columns.map(({ name }, at) => [name, at]));
  const folded = new Map(columns.map(({ name }, at) => [name.toLowerCase(), at]));
  return (name) => exact.get(name) ?? folded.get(name.toLowerCase()) ?? folded.get(columnNameOf(name).toLowerCase());
}

/** Null if nothing changes. `widens`: the shape is a schema's, and not a guess from a value. @throws DataError */
export function evolve(
  type: StructType,
  lastId: number,
  shape: Shape,
  widens: boolean,
): { fields: readonly Column[]; lastId: number } | null {
  const evolution = new Evolution(lastId, widens);
  const evolved = evolution.evolve(type, shape, true) as StructType;
  return evolved === type ? null : { fields: evolved.fields, lastId: evolution.lastId };
}
