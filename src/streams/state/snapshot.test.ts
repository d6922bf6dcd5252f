/** A processor's iterator yields the store as it was when the iterator was created. */
import { expect, test } from "bun:test";
import { Dice } from "../../../base/testing/dice.ts";
import { Serdes, Stores, StreamsBuilder, TopologyTestDriver } from "../index.ts";

/** Calls `use` with the store, in a punctuation. */
function inPunctuation(definition, use) {
  const builder = new StreamsBuilder();
  const supplier = (context) => {
    context.schedule(1, "WALL_CLOCK_TIME", () => use(context.getStateStore(definition)));
    return { process() {} };
  };
  builder.stream("in").process(supplier, { stores: [definition] });
  new TopologyTestDriver(builder.build()).advanceWallClockTime(1);
}

const numbers = { keySerde: Serdes.Integer(), valueSerde: Serdes.Integer() };

test.each([10, 400])("a loop that moves %d rows to later keys visits each once", (length) => {
  const visited = [];
  inPunctuation(Stores.keyValueStore("rows", numbers), (store) => {
    for (let key = 0; key < length; key++) store.put(key, key);
    for (const [key, value] of store.all()) {
      if (visited.push(value) > length) break;
      store.delete(key);
      store.put(key + length, value);
    }
  });
  expect(visited).toEqual([...Array(length).keys()]);
});

test.each(["key-value", "window"])(
  "random writes during a loop over a %s store change nothing that it yields",
  (kind) => {
    const isWindowed = kind === "window";
    const definition = isWindowed
      ? Stores.windowStore("rows", { ...numbers, windowSizeMs: 10, retentionMs: 1_000_000 })
      : Stores.keyValueStore("rows", numbers);
    expect.assertions(20);
    inPunctuation(definition, (store) => {
      const dice = new Dice(1, kind);
      const write = () =>
        store.put(dice.below(200), dice.chance(0.3) ? null : dice.below(1_000), dice.below(3) * 400_000);
      const iterate = () => (isWindowed ? store.fetchAll() : store.range(10, 190));
      for (let round = 0; round < 20; round++) {
        const [expected, iterator, actual] = [[...iterate()], iterate(), []];
        for (let count = 0; count < 30; count++) write();
        for (const row of iterator) {
          actual.push(row);
          write();
        }
        expect(actual).toEqual(expected);
      }
    });
  },
);
