/** Rows with a large value change their keys, also back and forth, while the partitions are read at any pace. */
import { expect } from "bun:test";
import { modelTest, stepsOf } from "../../../../base/testing/model.ts";
import { HELD_MS_MIN } from "./key-change-wait.ts";
import { skippableClock } from "./testing/clock.ts";
import { Lake, TOLERANT, UPSERT } from "./testing/lake.ts";
import { drain, Member } from "./testing/worker.ts";

const KEYS = 4;
const UNAVAILABLE = "__debezium_unavailable_value";
const skipMs = skippableClock();

/** Sends Debezium's events for PostgreSQL. A null in `rows` is a row from before the topic's first record. */
function sourceOf(lake, partitions, rows) {
  const expectedRejections = [];
  let lsn = 0;
  const send = (id, value, headers = []) =>
    lake.produce([{ key: { id }, value, headers, timestamp: 1 }], id % partitions);
  const event = (op, after) => ({ op, before: null, after, source: { lsn } });
  const header = (name, id) => [{ key: `__debezium.${name}`, schema: null, value: new Map([["id", id]]) }];
  const remove = (id, headers) => {
    send(id, event("d", null), headers);
    send(id, null, headers);
    rows.delete(id);
  };
  const apply = ({ kind, id, to }) => {
    lsn++;
    if (kind === "write") {
      send(id, event(rows.has(id) ? "u" : "c", { id, large: `value ${lsn}` }));
      rows.set(id, `value ${lsn}`);
    } else if (kind === "delete" && rows.has(id)) remove(id);
    else if (kind === "move" && rows.has(id) && !rows.has(to)) {
      rows.set(to, rows.get(id));
      remove(id, header("newkey", to));
      if (rows.get(to) === null) expectedRejections.push(`${to % partitions}@${lake.log[to % partitions].length}`);
      send(to, event("c", { id: to, large: UNAVAILABLE }), header("oldkey", id));
    }
  };
  return { apply, expectedRejections };
}

const model = {
  generate(dice) {
    const partitions = dice.between(2, 3);
    const partition = () => dice.below(partitions);
    return {
      setup: { partitions, hasEarlierRow: dice.chance(0.4), tasks: dice.between(1, 2) },
      steps: stepsOf(dice, 70, [
        [3, () => ({ kind: "write", id: dice.below(KEYS) })],
        [2, () => ({ kind: "delete", id: dice.below(KEYS) })],
        [24, () => ({ kind: "move", id: dice.below(KEYS), to: dice.below(KEYS) })],
        [6, () => ({ kind: "read", partition: partition(), count: dice.between(1, 12) })],
        [3, () => ({ kind: "flush", partition: partition() })],
        [2, () => ({ kind: "wait" })],
        [1, () => ({ kind: "rebalance", tasks: dice.between(1, 2) })],
      ]),
    };
  },

  async run({ setup: { partitions, hasEarlierRow, tasks }, steps }, { count, defer }) {
    const lake = new Lake({ ...UPSERT, ...TOLERANT });
    defer(() => lake.remove());
    const all = Array.from({ length: partitions }, (_, partition) => partition);
    for (const partition of all) lake.produce([], partition);
    const rows = new Map(hasEarlierRow ? [[1, null]] : []);
    const source = sourceOf(lake, partitions, rows);
    const everyMember = [];
    let members = [];
    const rebalance = async (size) => {
      members = [];
      for (const own of Map.groupBy(all, (each) => each % size).values()) members.push(await Member.join(lake, own));
      everyMember.push(...members);
    };
    await rebalance(tasks);
    source.apply({ kind: "write", id: 0 });
    await drain(lake, members);
    for (const step of steps) {
      const member = members.find((each) => each.partitions.includes(step.partition));
      if (step.kind === "read") await member.read(step.partition, step.count);
      else if (step.kind === "flush") await member.flush();
      else if (step.kind === "wait") skipMs(HELD_MS_MIN + 1);
      else if (step.kind === "rebalance") await rebalance(step.tasks);
      else source.apply(step);
      if (member?.seen.warning?.includes("waits for the deletion")) count("paused");
    }
    await drain(lake, members, () => skipMs(HELD_MS_MIN + 1));
    const rejected = new Set(everyMember.flatMap(({ seen }) => seen.places));
    expect([...rejected].sort(), "Other records were rejected").toEqual(source.expectedRejections.sort());
    if (rejected.size > 0) count("rejected");
    const expected = [...rows].flatMap(([id, large]) => (large === null ? [] : `${id}=${large}`));
    expect((await lake.rows()).map(({ id, large }) => `${id}=${large}`).sort()).toEqual(expected.sort());
  },
};

modelTest("a row keeps its large value through all changes of its key", model, {
  seeds: 15,
  longSeeds: 200,
  mustReach: ["paused", "rejected"],
});
