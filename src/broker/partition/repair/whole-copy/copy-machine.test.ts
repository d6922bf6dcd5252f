import { expect, test } from "bun:test";
import { LOST_DIRECTORY } from "../../../metadata/image.ts";
import { initialState, step } from "./copy-machine.ts";

const copying = (manifest = {}) => initialState({ manifest, isLoaded: true, isMarked: true, hasFormer: true });
const marked = {
  replicas: [1, 2, 3],
  directories: [LOST_DIRECTORY],
  leader: 2,
  isr: [2, 3],
  elr: [],
  lastKnownElr: [],
};
const leaderless = { leader: -1, isr: [], leaderEpoch: 5 };

function observe(state, partition, more = {}) {
  const facts = {
    nodeId: 1,
    nowMs: 0,
    machineOf: (id) => id % 1_000,
    canMarkLost: true,
    log: { minInsync: 2 },
    former: {},
    queueWaitsFor: null,
  };
  return step(state, { type: "observed", facts: { ...facts, ...more, partition: { ...marked, ...partition } } });
}

test.each([
  [{}, {}, ["fsync", "deletePassed"]],
  [{}, { isr: [2] }, []],
  [{}, { isr: [2, 1002] }, []],
  [{ missedElection: true }, {}, []],
  [{ keepsFiles: true }, {}, []],
  [{ suppliedBatch: true }, {}, []],
])("a tight disk costs former segments only if two other replicas have them: %j %j", (manifest, partition, effects) => {
  expect(observe(copying(manifest), partition, { isDiskTight: true }).effects).toEqual(effects);
});

test("a missed election is stored, and keeps former files that the copy is not known to contain", () => {
  const missed = observe(copying(), { ...leaderless, elr: [1, 2] }, { log: null });
  expect([missed.effects[0], missed.state.manifest]).toEqual(["store", { missedElection: true }]);
  const whole = step(copying(missed.state.manifest), { type: "caughtUp" }).state;
  expect(observe(whole, {}).effects).toEqual(["store", "fsync", "setAside"]);
  expect(observe(whole, {}, { former: { isContained: true } }).effects).toEqual(["fsync", "deleteKept"]);
});

test.each([
  [false, [], "deleteKept"],
  [true, [1], "deleteKept"],
  [true, [], "restore"],
])("without a leader, a copy past the former end (compacted: %p, ELR: %j) leads to %s", (isCompacted, elr, effect) => {
  const more = { log: { isCompacted }, former: { canLead: true, isReached: true } };
  expect(observe(copying(), { ...leaderless, elr }, more).effects.at(-1)).toBe(effect);
});

test("a follower stays in service until it is admitted, and returns if its request is withdrawn", () => {
  const idle = initialState({ manifest: {}, isLoaded: true, hasFormer: false });
  const { state } = step(idle, { type: "requested", cause: "corruption", copiesAfterMs: 0 });
  const inSync = { directories: [], isr: [1, 2, 3] };
  expect(observe(state, inSync, { former: null, queueWaitsFor: "others" }).effects).toEqual([]);
  const left = observe(state, inSync, { former: null });
  expect([left.effects, left.state.isLost]).toEqual([["pause", "report"], true]);
  const withdrawn = step(left.state, { type: "withdrawn" });
  expect([withdrawn.effects, step(withdrawn.state, { type: "released" }).state.isLost]).toEqual([["resume"], false]);
  expect(() => step(state, { type: "replaced" })).toThrow("legal transitions");
});

test.each([
  ["corruption", [1, 2, 3], "leaving"],
  ["corruption", [1, 2], "waiting"],
  ["request", [1, 2, 3], "waiting"],
])("a leader that has no room for a copy after a %s, with the ISR %j, is %s", (cause, isr, phase) => {
  const state = initialState({ manifest: { cause }, isLoaded: true, hasFormer: false, hasAbandonedCopy: true });
  const next = observe(state, { directories: [], leader: 1, isr }, { former: null, queueWaitsFor: "space" });
  expect(next.state.phase).toBe(phase);
});

test("an unfinished copy that has lost its mark is marked again", () => {
  const { state, effects } = observe({ ...copying(), isLost: false }, { directories: [] });
  expect([state.isLost, effects]).toEqual([true, ["report"]]);
});
