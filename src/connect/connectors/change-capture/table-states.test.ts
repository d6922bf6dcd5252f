import { expect, test } from "bun:test";
import { parseSettings } from "../../settings/parse-settings.ts";
import { beginsReading, readingHeader, readingOf } from "../sink-support/readings.ts";
import { CAPTURE_SETTINGS } from "./capture-settings.ts";
import { HiddenColumns } from "./hidden-columns.ts";
import { agreesWith } from "./reading-state.ts";
import { RECORD_SETTINGS } from "./record-settings.ts";
import { TableStates } from "./table-states.ts";
import { Warnings } from "./warnings.ts";

const table = (name) => ({ schema: "s", name });

function open(offset = {}, mode = "warn") {
  const rawConfig = { "topic.prefix": "p", "odradek.reread.mode": mode };
  const config = parseSettings({ ...CAPTURE_SETTINGS, ...RECORD_SETTINGS }, rawConfig);
  let reported = [];
  const setTables = (tables) => {
    reported = tables.map((each) => `${each.table} ${each.state}`);
  };
  const context = { rawConfig, log() {}, setMetric() {}, setWarning() {}, setTables };
  const states = new TableStates(
    {
      config,
      context,
      warnings: new Warnings(context),
      hooks: { marks: new Map(), hidden: new HiddenColumns(config, rawConfig, () => {}) },
    },
    offset,
  );
  return {
    states,
    reported: () => reported,
    stamp: () => ({ ...states.stamped({ records: [], offset: {} }), reported }),
  };
}

test("the states in an offset of 0.6 continue", () => {
  const tables = [
    { ...table("a"), missed: "it was truncated" },
    { ...table("b"), id: 5, work: "rows", after: ["2"], cause: "it was requested" },
    { ...table("c"), isDropped: true },
    { ...table("d"), id: 4 },
  ];
  const offset = { odradek_readings: JSON.stringify({ tables, requests: [["p.s.b", "1"]] }) };
  const { reported, offset: next } = open(offset).stamp();
  expect(reported).toEqual(["s.a incomplete", "s.b snapshotting"]);
  expect(JSON.parse(next.odradek_readings)).toMatchObject(JSON.parse(offset.odradek_readings));
  expect(open(offset, "auto").stamp().reported).toEqual(["s.a snapshotting", "s.b snapshotting"]);
});

test("only a snapshot's first record is marked as that, and none after a restart", () => {
  const { states, stamp } = open();
  states.begin(table("a"), "it was requested");
  const [{ id }, topic, restarted] = [states.get(table("a")), "p.s.a", open(stamp().offset).states];
  const records = [id - 1, id, id].map((id) => ({ topic, headers: [readingHeader({ phase: "open", id, topic })] }));
  const marked = (by) =>
    by.stamped({ records, offset: {} }).records.map((each) => beginsReading(each, readingOf(each)));
  expect(marked(states)).toEqual([false, true, false]);
  expect([...marked(states), ...marked(restarted)]).not.toContain(true);
});

test("the states of 10,000 tables fit into an offset", () => {
  const { states, stamp } = open();
  for (let n = 0; n < 10_000; n++) states.changed(table(`t${n}`), "Replication slot debezium no longer exists");
  const { offset } = stamp();
  expect(offset.odradek_readings.length).toBeLessThan(100_000);
  expect(open(offset).stamp().reported).toHaveLength(10_000);
});

test("the tables of the first snapshot are not complete until it has ended", async () => {
  const { states, reported } = open();
  const seen = [];
  async function* batches() {
    seen.push(reported());
    for (const isLast of [false, true]) yield { records: [], offset: { snapshot_completed: isLast } };
  }
  for await (const _ of states.snapshot(batches(), [table("a"), table("b")], [table("a")])) seen.push(reported());
  expect(seen).toEqual([["s.a snapshotting"], ["s.a snapshotting"], []]);
});

test.each(["warn", "ignore"])("in the mode %s, a change starts a snapshot again that sinks are waiting for", (mode) => {
  const tables = [
    { ...table("read"), id: 5, work: "rows", after: ["2"] },
    { ...table("announced"), id: 5, openKeySchema: "{}" },
    { ...table("ended"), id: 5 },
  ];
  const { states } = open({ odradek_readings: JSON.stringify({ tables, requests: [] }) }, mode);
  for (const each of tables) states.changed(each, "it was truncated");
  expect(states.entries.map(({ id, work, after }) => [id > 5, work, after])).toEqual([
    [true, "rows", undefined],
    [true, "rows", undefined],
    [false, undefined, undefined],
  ]);
});

test("a count may differ from the rows that were read only by the keys that the stream has added or removed", () => {
  const tally = { read: 100, added: 3, removed: 2, isRepeated: false };
  expect([97, 98, 103, 104].map((count) => agreesWith(tally, count))).toEqual([false, true, true, false]);
});
