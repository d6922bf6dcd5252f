import { expect, test } from "bun:test";
import { Dice } from "../../../../base/testing/dice.ts";
import { possibleNumbers } from "./column-numbers.ts";

/** "id - note" has the columns 1 and 3. */
const tableOf = (text) => new Map(text.split(" ").flatMap((name, at) => (/^-?$/.test(name) ? [] : [[at + 1, name]])));

test.each([
  ["id card note", "id x note", "id pan note", "1 2 3"],
  ["id card note", "id note card", "id card note", "1 2 3"],
  ["id card note", "id note extra", "id - note extra", "1 3 4"],
  ["id card note", "id card note", "id - note extra", "1 2 3"],
  ["id card note", "id x note", "id - note extra", "1 2,3 3,4"],
  ["id card note", "id card note ssn", "id card note tax more", "1 2 3 4"],
  ["id card note", "id card note", "", "1 2 3"],
])("between (%s) and the present, a message (%s) of a table that is now (%s) has %s", (earlier, sent, now, numbers) => {
  const known = { earlier: tableOf(earlier), present: tableOf(now), columnCount: 3, unpublished: [] };
  known.presentCount = now === "" ? null : now.split(" ").length;
  expect(possibleNumbers(sent.split(" "), known).join(" ")).toBe(numbers);
});

test("a column's own number is always possible, if migrations use no name twice", () => {
  for (let seed = 0; seed < 2000; seed++) {
    const dice = new Dice(seed, "columns");
    const columns = tableOf("a b c d");
    let [count, names] = [4, 0];
    const migrate = () => {
      for (let steps = dice.below(4); steps > 0; steps--) {
        const [kind, number] = [dice.below(3), dice.pick([...columns.keys()])];
        if (kind === 0 && columns.size > 1) columns.delete(number);
        else columns.set(kind === 1 ? ++count : number, `n${names++}`);
      }
      return new Map(columns);
    };
    const [earlier, columnCount, sent, present] = [migrate(), count, migrate(), migrate()];
    const possible = possibleNumbers([...sent.values()], {
      earlier,
      present,
      columnCount,
      presentCount: count,
      unpublished: [],
    });
    // Nothing is known about a column that was added and dropped between the two times.
    const lacking = [...sent.keys()].filter(
      (number, at) => (earlier.has(number) || present.has(number)) && !possible[at].includes(number),
    );
    expect([seed, lacking]).toEqual([seed, []]);
  }
});
