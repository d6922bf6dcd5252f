/**
 * Random topologies whose final tables depend neither on the cache nor on the partition of a key: sums are commutative,
 * no window closes, and streams look up only tables that no stream feeds. A key is `{ id, shop, region? }` and a value
 * `{ n, extra? }`; the optional fields come with the second version of their schemas.
 */
import { JoinWindows, SessionWindows, StreamsBuilder, Suppressed, TimeWindows } from "../../../../src/streams/index.ts";

const FOREVER_MS = 1e9;
export const KEYS = 5;

const amount = (value) => (value === null ? 0 : value.n + (value.extra ?? 0));
const keyFor = (value) => (value.n % 2 === 0 ? { id: amount(value) % KEYS, shop: 1 } : { shop: 1, id: value.n % KEYS });
const pair = (left, right) => ({ n: (amount(left) * 7 + amount(right) + 1) % 1_000 });
const add = (sum, value) => ({ n: amount(sum) + amount(value) });
const subtract = (sum, value) => ({ n: amount(sum) - amount(value) });
const unwindowed = (table, serdes) =>
  table.groupBy(({ key }, value) => [key, value], serdes).reduce(add, subtract, serdes);

/** By name: the kinds that it takes and gives, and its code. A table of the kind "a" depends on a stream. */
const operators = {
  selectKey: ["s", "s", (_serdes, stream) => stream.selectKey((_key, value) => keyFor(value))],
  copy: ["s", "s", (_serdes, stream) => stream.map((key, value) => [{ ...key }, { ...value }])],
  lookUp: ["st", "s", (serdes, stream, table) => stream.leftJoin(table, pair, serdes)],
  lookUpGlobal: ["sg", "s", (_serdes, stream, table) => stream.leftJoin(table, (_key, value) => keyFor(value), pair)],
  lookUpGlobalByKey: ["sg", "s", (_serdes, stream, table) => stream.leftJoin(table, (key) => key, pair)],
  streamJoin: [
    "ss",
    "s",
    (serdes, left, right) =>
      left.join(right, pair, JoinWindows.ofTimeDifferenceAndGrace(8, FOREVER_MS), {
        ...serdes,
        otherValueSerde: serdes.valueSerde,
      }),
  ],
  sum: ["s", "a", (serdes, stream) => stream.groupByKey(serdes).reduce(add, serdes)],
  windows: [
    "s",
    "a",
    (serdes, stream) =>
      unwindowed(stream.groupByKey(serdes).windowedBy(TimeWindows.ofSizeAndGrace(20, FOREVER_MS)).reduce(add), serdes),
  ],
  sessions: [
    "s",
    "a",
    (serdes, stream) => {
      const windows = SessionWindows.ofInactivityGapAndGrace(10, FOREVER_MS);
      const sessions = stream.groupByKey(serdes).windowedBy(windows).reduce(add);
      return unwindowed(
        sessions.mapValues(() => ({ n: 1 })),
        serdes,
      );
    },
  ],
  filter: ["T", "T", (_serdes, table) => table.filter((_key, value) => amount(value) % 4 !== 0)],
  mapValues: [
    "T",
    "T",
    (serdes, table) => table.mapValues((value, key) => ({ ...value, n: value.n + (key.region ?? 0) }), serdes),
  ],
  suppress: ["T", "T", (_serdes, table) => table.suppress(Suppressed.untilTimeLimit(0))],
  join: ["TT", "T", (serdes, left, right, store) => left.outerJoin(right, pair, { ...serdes, store })],
  foreignJoin: ["TT", "T", (serdes, left, right) => left.leftJoin(right, keyFor, pair, serdes)],
  regroup: [
    "T",
    "T",
    (serdes, table) =>
      table
        .groupBy((_key, value) => [keyFor(value), value], serdes)
        .reduce(add, subtract, serdes)
        // Whether a group that has emptied ever had a row depends on the cache.
        .filter((_key, value) => amount(value) !== 0)
        // So does whether a group's only member is still its value, with `extra`, or has been through `subtract`.
        .mapValues((value) => ({ n: amount(value) }), serdes),
  ],
};

/** Lines of `[operator, ...the lines that it takes]`, or of `[kind of source, whether it is repartitioned]`. */
export function randomProgram(dice) {
  const [lines, kinds] = [[], []];
  const push = (kind, line) => kinds.push(kind) && lines.push(line) - 1;
  const take = (wanted) => {
    const found = [...kinds.keys()].filter(
      (at) => kinds[at] === wanted || (wanted === "T" && "ta".includes(kinds[at])),
    );
    if (found.length > 0 && dice.chance(0.65)) return dice.chance(0.6) ? found.at(-1) : dice.pick(found);
    const kind = wanted.toLowerCase();
    return push(kind, [{ s: "stream", t: "table", g: "global" }[kind], dice.chance(0.4)]);
  };
  for (let count = dice.between(2, 5); count > 0; count--) {
    const name = dice.pick([...Object.keys(operators), "selectKey", "lookUp", "foreignJoin"]);
    const [takes, gives] = operators[name];
    const inputs = [...takes].map(take);
    const tableKind = inputs.some((at) => kinds[at] === "a") ? "a" : "t";
    push(gives === "T" ? tableKind : gives, [name, ...inputs]);
  }
  return lines;
}

export const isSource = ([name]) => !(name in operators);

/** `serdesOf(topic)` reads a topic. The table of each line N goes to the topic outN; that of a stream has its sums. */
export function topologyOf(program, serdesOf) {
  const builder = new StreamsBuilder();
  const results = [];
  for (const [at, line] of program.entries()) {
    const [name, ...rest] = line;
    const topic = `in${at}`;
    const serdes = isSource(line) ? serdesOf(topic) : results[rest[0]].serdes;
    const topics = isSource(line) ? [topic] : rest.flatMap((input) => [...results[input].topics]);
    // As the manual says, a join of two tables that come from the same one needs a store, with any serdes.
    const store = new Set(topics).size < topics.length ? `store${at}` : undefined;
    const stream = () => (rest[0] ? builder.stream(topic, serdes).repartition() : builder.stream(topic, serdes));
    const sources = {
      stream,
      table: () => (rest[0] ? stream().toTable() : builder.table(topic, serdes)),
      global: () => builder.globalTable(topic, serdes),
    };
    const result =
      sources[name]?.() ?? operators[name][2](serdes, ...rest.map((input) => results[input].result), store);
    results.push({ result, serdes, topics: new Set(topics) });
    if (name === "global") continue;
    const table = "toStream" in result ? result : result.groupByKey(serdes).reduce(add, serdes);
    table.toStream().to(`out${at}`, serdes);
  }
  return builder.build();
}
