/**
 * Finds out which of a table's columns a Relation message has. The message has the names of its time, in the order of
 * the columns' numbers, but not those numbers. The source knows the table as it was some time before the message, and
 * as it is now. No I/O.
 */

export interface KnownColumns {
  /** The names by number, before the message and now. One is empty if the table was not known then, or is gone. */
  readonly earlier: ReadonlyMap<number, string>;
  readonly present: ReadonlyMap<number, string>;
  /** The highest number that the table had used at the earlier time. 0 if `earlier` may be from after the message. */
  readonly columnCount: number;
  /** The same for the present. Null if the table is gone. */
  readonly presentCount: number | null;
  /** The present names of the columns that messages lack. */
  readonly unpublished: readonly string[];
}

/**
 * For each of `names`, the numbers that it may have. Say the table had 1 id, 2 card and 3 note, and now has 1 id,
 * 3 note and 4 extra. A message with (id, note, extra) is explained without any rename, and so has 1, 3 and 4. In one
 * with (id, x, note), `note` is 3 and `x` is 2, or else `x` is 3 and `note` is 4.
 */
export function possibleNumbers(names: readonly string[], known: KnownColumns): number[][] {
  const { earlier, present, columnCount, presentCount, unpublished } = known;
  const highest = presentCount ?? Math.max(columnCount, ...earlier.keys()) + names.length;
  const slots = Array.from({ length: highest }, (_, at) => at + 1).filter(
    (number) => number > columnCount || earlier.has(number),
  );
  const published = slots.filter((number) => present.has(number) && !unpublished.includes(present.get(number) ?? ""));
  const lasting = published.filter((number) => number <= columnCount);
  // The publication may have had another list of columns.
  const required = lasting.length <= names.length ? lasting : [];

  const explanations = [numbersByName(names, earlier, present), numbersByName(names, present, earlier)].filter(
    (numbers) => numbers !== null && required.every((number) => numbers.includes(number)),
  ) as number[][];
  if (explanations.length > 0)
    return names.map((_, at) => [...new Set(explanations.map((each) => each[at] as number))]);

  // A column that still exists was there when one with a higher number was.
  const lower = required.length === lasting.length ? published : [];
  const countsBelow = slots.map((number) => lower.filter((each) => each < number).length);
  const countsAbove = slots.map((number) => required.filter((each) => each > number).length);
  return names.map((_, at) =>
    slots.filter((_, slot) => {
      const [below, above, later] = [countsBelow[slot] as number, countsAbove[slot] as number, names.length - 1 - at];
      return below <= at && at <= slot && above <= later && later < slots.length - slot;
    }),
  );
}

/** Takes each name from `first`, or else from a column that only `second` has. Null unless the numbers then rise. */
function numbersByName(
  names: readonly string[],
  first: ReadonlyMap<number, string>,
  second: ReadonlyMap<number, string>,
): number[] | null {
  const candidates = [...[...second].filter(([number]) => !first.has(number)), ...first];
  const byName = new Map(candidates.map(([number, name]) => [name, number]));
  const numbers = names.map((name) => byName.get(name) ?? 0);
  return numbers.every((number, at) => number > (numbers[at - 1] ?? 0)) ? numbers : null;
}
