/**
 * A task commits the shape of each of its stores with its offsets, as one number. So the group knows which stores are
 * deployed and how their rows are encoded, on any cluster, and a backup or a mirror carries that along.
 */
import { createHash } from "node:crypto";
import { actualSerde } from "../serde-hooks.ts";
import { builtInFormatOf, type Serde } from "../serdes.ts";
import type { StoreSpec } from "../topology/specs.ts";

const MARK_PREFIX = "o.s.";
/** The name of this mark goes on with the hashes of the stores that have rows. One mark for each would not fit. */
const FILLED_PREFIX = "o.f.";
const HASH_CHARACTERS = 8;
/** An offset's metadata has 4,096 bytes by default, and a mark takes 32. */
const MARKED_STORES_MAX = 64;
/** The positions in these lists are stored: add only at the end. */
const LAYOUTS = ["key-value store", "window store", "join's store", "session store"] as const;
const FORMATS = [null, "String", "Long", "Integer", "Double", "Json", "SchemaRegistry"] as const;
const FIELD_VALUES = 16;
const WINDOW_MS_END = 2 ** 40;

const layouts = { keyValue: 0, versioned: 0, expiring: 0, window: 1, duplicates: 2, session: 3 } as const;

export const isStoreMark = (name: string): boolean => name.startsWith(MARK_PREFIX);

/** Stands for the store in the names of its marks. */
export const storeHash = (storeName: string): string =>
  createHash("sha256").update(storeName).digest("base64").slice(0, HASH_CHARACTERS);

export const markOf = (storeName: string): string => MARK_PREFIX + storeHash(storeName);

/** Replaces the marks of the stores that an earlier topology had. */
export function markStores(marks: Map<string, number>, stores: readonly StoreSpec[]): void {
  for (const name of marks.keys()) if (isStoreMark(name)) marks.delete(name);
  for (const store of stores.slice(0, MARKED_STORES_MAX)) marks.set(markOf(store.name), shapeOf(store));
}

/** Before each commit. `storeMarks` are those of the stores that have rows. */
export function markFilled(marks: Map<string, number>, storeMarks: readonly string[]): void {
  for (const name of marks.keys()) if (name.startsWith(FILLED_PREFIX)) marks.delete(name);
  const hashes = storeMarks.filter((mark) => marks.has(mark)).map((mark) => mark.slice(MARK_PREFIX.length));
  marks.set(FILLED_PREFIX + hashes.join(""), 0);
}

/** Whether the store had rows when these marks were committed. Null if it existed, but they do not tell. */
export function wasFilled(marks: ReadonlyMap<string, number>, storeName: string): boolean | null {
  const mark = markOf(storeName);
  if (!marks.has(mark)) return false;
  const lists = [...marks.keys()].filter((name) => name.startsWith(FILLED_PREFIX));
  return lists.length === 0 ? null : lists.some((list) => list.includes(mark.slice(MARK_PREFIX.length)));
}

/** 0 for bytes and for a user's own serde, which may read anything. */
function formatOf(serde: Serde<unknown>): number {
  return Math.max(0, FORMATS.indexOf(builtInFormatOf(actualSerde(serde))));
}

export function shapeOf(store: StoreSpec): number {
  const { keySerde, valueSerde } = store.content ?? store;
  // The key of a window has only its start. A join's rows are single records, whatever its window.
  const windowMs = store.kind === "window" ? (store.windowSizeMs ?? 0) % WINDOW_MS_END : 0;
  const fields = [layouts[store.kind], formatOf(keySerde), formatOf(valueSerde)];
  return fields.reduce((shape, field) => shape * FIELD_VALUES + field, windowMs);
}

function fieldsOf(shape: number) {
  const field = (position: number): number => Math.floor(shape / FIELD_VALUES ** position) % FIELD_VALUES;
  const windowMs = Math.floor(shape / FIELD_VALUES ** 3);
  return { windowMs, layout: LAYOUTS[field(2)], keys: FORMATS[field(1)], values: FORMATS[field(0)] };
}

/** Why the store would misread the rows of the deployed one; null if nothing shows that. */
export function misreading(deployedShape: number, store: StoreSpec): string | null {
  const [was, is] = [fieldsOf(deployedShape), fieldsOf(shapeOf(store))];
  if (was.layout !== is.layout) return `it was a ${was.layout}, and would be a ${is.layout}`;
  if (was.windowMs !== is.windowMs) return `its windows had ${was.windowMs} ms, and would have ${is.windowMs} ms`;
  for (const part of ["keys", "values"] as const) {
    if (!was[part] || !is[part] || was[part] === is[part]) continue;
    return `its ${part} were written as ${was[part]}, and would be read as ${is[part]}`;
  }
  return null;
}
