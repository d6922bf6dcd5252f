/** Rows with a large value change their keys, also back and forth. Partitions are written and read at any pace. */
import { expect } from "bun:test";
import { modelTest, stepsOf } from "../../../../base/testing/model.ts";
import { HELD_MS_MIN } from "./key-change-wait.ts";
import { skippableClock } from "./testing/clock.ts";
import { Lake, TOLERANT, UPSERT } from "./testing/lake.ts";
import { drain, Member } from "./testing/worker.ts";

const KEYS = 4;
const UNAVAILABLE = "__debezium_unavailable_value";
const skipMs = skippableClock();

/**
 * Sends Debezium's events for PostgreSQL. A row whose `large` is null is from before the topic's first record. The
 * events for a partition that has an outage reach it later, in their order.
 */
function sourceOf(lake, partitions, rows) {
  const mustReject = [];
  const mayReject = new Set();
  const delayed = new Map();
  let lsn = 0;
  const send = (id, value, headers = []) => {
    const record = { key: { id }, value, headers, timestamp: 1 };
    if (delayed.has(id % partitions)) delayed.get(id % partitions).push(record);
    else lake.produce([record], id % partitions);
  };
  const nextPlace = (partition) => `${partition}@${lake.log[partition].length + (delayed.get(partition)?.length ?? 0)}`;
  const event = (op, after) => ({ op, before: null, after, source: { lsn } });
  const header = (name, id) => [{ key: `__debezium.${name}`, schema: null, value: new Map([["id", id]]) }];
  const remove = (id, headers) => {
    send(id, event("d", null), headers);
    send(id, null, headers);
    rows.delete(id);
  };
  const move = (id, to) => {
    const { large, moves, wasDelayed } = rows.get(id);
    remove(id, header("newkey", to));
    const place = nextPlace(to % partitions);
    const isDelayed = wasDelayed || delayed.has(id % partitions) || delayed.has(to % partitions);
    rows.set(to, { large, moves: [...moves, place], wasDelayed: isDelayed });
    if (large === null) mustReject.push(place);
    else if (isDelayed) mayReject.add(place);
    send(to, event("c", { id: to, large: UNAVAILABLE }), header("oldkey", id));
  };
  const apply = ({ kind, id, to, partition }) => {
    lsn++;
    if (kind === "write") {
      send(id, event(rows.has(id) ? "u" : "c", { id, large: `value ${lsn}` }));
      rows.set(id, { large: `value ${lsn}`, moves: [] });
    } else if (kind === "delete" && rows.has(id)) remove(id);
    else if (kind === "move" && rows.has(id) && !rows.has(to)) move(id, to);
    else if (kind === "outage" && !delayed.has(partition)) delayed.set(partition, []);
    else if (kind === "recovery" && delayed.has(partition)) {
      lake.produce(delayed.get(partition), partition);
      delayed.delete(partition);
    }
  };
  return { apply, mustReject, mayReject };
}

const model = {
  generate(dice) {
    const partitions = dice.between(2, 3);
    const partition = () => dice.below(partitions);
    const hasOutages = dice.chance(0.5);
    // An outage matters only if the sink keeps up with the other partitions.
    const pace = hasOutages ? 4 : 1;
    return {
      setup: { partitions, hasEarlierRow: dice.chance(0.4), tasks: dice.between(1, 2) },
      steps: stepsOf(dice, 70, [
        [3 * pace, () => ({ kind: "write", id: dice.below(KEYS) })],
        [2, () => ({ kind: "delete", id: dice.below(KEYS) })],
        [24, () => ({ kind: "move", id: dice.below(KEYS), to: dice.below(KEYS) })],
        [6 * pace, () => ({ kind: "read", partition: partition(), count: dice.between(1, 12) })],
        [3 * pace, () => ({ kind: "flush", partition: partition() })],
        [2, () => ({ kind: "wait" })],
        [1, () => ({ kind: "rebalance", tasks: dice.between(1, 2) })],
        [hasOutages ? 4 : 0, () => ({ kind: "outage", partition: partition() })],
        [hasOutages ? 2 : 0, () => ({ kind: "recovery", partition: partition() })],
      ]),
    };
  },

  async run({ setup: { partitions, hasEarlierRow, tasks }, steps }, { count, defer }) {
    const lake = new Lake({ ...UPSERT, ...TOLERANT });
    defer(() => lake.remove());
    const all = Array.from({ length: partitions }, (_, partition) => partition);
    for (const partition of all) lake.produce([], partition);
    const rows = new Map(hasEarlierRow ? [[1, { large: null, moves: [] }]] : []);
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
    for (const partition of all) source.apply({ kind: "recovery", partition });
    await drain(lake, members, () => skipMs(HELD_MS_MIN + 1));
    const rejected = new Set(everyMember.flatMap(({ seen }) => seen.places));
    const certain = [...rejected].filter((place) => !source.mayReject.has(place));
    expect(certain.sort(), "Other records were rejected").toEqual(source.mustReject.sort());
    if (certain.length > 0) count("rejected");
    const found = (await lake.rows()).map(({ id, large }) => `${id}=${large}`);
    // A rejected record can fit when it is read again, so its row may be there. Its value must then be right.
    const expected = [...rows].flatMap(([id, { large, moves, wasDelayed }]) => {
      const isLeftOut = moves.some((place) => rejected.has(place)) && !found.includes(`${id}=${large}`);
      if (wasDelayed && large !== null && !isLeftOut) count("moved in an outage");
      return large === null || isLeftOut ? [] : `${id}=${large}`;
    });
    expect(found.sort()).toEqual(expected.sort());
  },
};

modelTest("a row keeps its large value through all changes of its key", model, {
  seeds: 15,
  longSeeds: 200,
  mustReach: ["paused", "rejected", "moved in an outage"],
});
