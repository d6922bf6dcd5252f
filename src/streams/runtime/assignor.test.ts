import { expect, test } from "bun:test";
import { Prng } from "../../../base/prng.ts";
import { assignTasks } from "./assignor.ts";

const tasksOf = (...counts) =>
  counts.flatMap((count, id) => Array.from({ length: count }, (_, n) => ({ id: `${id}_${n}`, hasState: id > 0 })));
const member = (more = {}) => ({ active: [], standby: [], stored: [], generation: 1, ...more });

test("through random joins and leaves no task has two owners, few move, and two rounds end balanced", () => {
  for (let seed = 0; seed < 100; seed++) {
    const random = new Prng(seed);
    const tasks = tasksOf(1 + random.below(9), 1 + random.below(9), random.below(4));
    const replicas = random.below(3);
    let members = [];
    for (let change = 0; change < 10; change++) {
      const joins = members.length < 2 || random.below(3) > 0;
      if (joins) members.splice(random.below(members.length + 1), 0, member());
      else members.splice(random.below(members.length), 1);
      const before = members;
      for (const _round of [1, 2]) {
        const assigned = assignTasks(tasks, members, replicas);
        for (const [index, { active }] of assigned.entries()) {
          expect(members.some((other, at) => at !== index && other.active.some((id) => active.includes(id)))).toBe(
            false,
          );
        }
        members = assigned.map(member);
      }
      const sizes = members.map(({ active }) => active.length);
      expect(members.flatMap(({ active }) => active).sort()).toEqual(tasks.map(({ id }) => id).sort());
      expect(Math.max(...sizes) - Math.min(...sizes)).toBeLessThanOrEqual(1);
      const moved = before.flatMap(({ active }, index) => active.filter((id) => !members[index].active.includes(id)));
      expect(moved.length).toBeLessThanOrEqual(joins ? Math.ceil(tasks.length / members.length) : 0);
      for (const { id, hasState } of tasks) {
        const copies = members.filter(({ active, standby }) => standby.includes(id) && !active.includes(id));
        expect(copies).toHaveLength(hasState ? Math.min(replicas, members.length - 1) : 0);
      }
    }
  }
});

test("a task without an owner goes to its standby, or else to a member with its files", () => {
  const assigned = assignTasks(
    tasksOf(0, 3),
    [member(), member({ stored: ["1_0", "1_1"] }), member({ standby: ["1_0"] })],
    0,
  );
  expect(assigned.map(({ active }) => active)).toEqual([["1_2"], ["1_1"], ["1_0"]]);
});

test("of two claims to a task, that of the later generation counts", () => {
  const claims = [2, 1].map((generation) => member({ active: ["0_0"], generation }));
  expect(assignTasks(tasksOf(1), claims, 0).map(({ active }) => active)).toEqual([["0_0"], []]);
});

test("a large task moves only to a member that has warmed it up, and the moves end balanced", () => {
  for (let seed = 0; seed < 200; seed++) {
    const random = new Prng(seed);
    const [tasks, replicas] = [tasksOf(0, 1 + random.below(9), random.below(5)), random.below(2)];
    let members = [];
    for (let round = 0; round < 16; round++) {
      const isCalm = round >= 10;
      if (round === 0 || (!isCalm && random.below(3) === 0)) members.push(member({ warm: [] }));
      const assigned = assignTasks(tasks, members, replicas);
      for (const [index, { active }] of members.entries()) {
        for (const id of active.filter((each) => !assigned[index].active.includes(each))) {
          expect(members[assigned.findIndex(({ warmUp }) => warmUp.includes(id))].warm).toContain(id);
        }
      }
      members = assigned.map(({ active, standby, warmUp }, index) => {
        const copies = [...standby, ...warmUp];
        const warm = copies.filter((id) => isCalm || members[index].warm.includes(id) || random.below(2) === 0);
        return member({ active, large: active, standby: copies, warm });
      });
    }
    const sizes = members.map(({ active }) => active.length);
    expect(members.flatMap(({ active }) => active).sort()).toEqual(tasks.map(({ id }) => id).sort());
    expect(Math.max(...sizes) - Math.min(...sizes)).toBeLessThanOrEqual(1);
  }
});
