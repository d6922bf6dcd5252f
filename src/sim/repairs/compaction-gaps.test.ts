/** Broker 3 returns to a partition that the other two have compacted meanwhile. */
import { expect, test } from "bun:test";
import { NO_TEST_TIMEOUT } from "../../../base/testing/model.ts";
import { Writer } from "../mirror/writer.ts";
import { filesOf } from "./model.ts";
import { ReplicaPair } from "./pair.ts";

const copiesIn = ({ lines }) => lines.filter((line) => line.includes("t-0: Copying the replica")).length;

/** `prepare` runs before broker 3 starts again, and `meanwhile` after that. Returns how often a log was copied. */
function copiesAfterAbsence({ value = "new", configs = {}, prepare = async () => {}, meanwhile = async () => {} }) {
  const pair = new ReplicaPair();
  const [first, second, third] = pair.machines;
  const history = async () => {
    const writer = await new Writer(pair.client).init();
    for (let n = 0; n < 200; n++) await writer.send("t", 0, [[`key ${n}`, "old"]]);
    await third.stop();
    await writer.send("t", 0, [["key 0", value]]);
    for (let n = 0; n < 3; n++) await writer.send("t", 0, [["key 1", String(n)]]);
    for (const each of [first, second]) await pair.compact(each);
    await prepare(pair);
    third.start();
    await meanwhile(pair);
    await pair.until(() => pair.replica(second)?.role.isr.includes(3));
    expect(pair.keys(third).length).toBe(value === null ? 199 : 200);
    if (value === null) expect(pair.replica(third).log.compaction.lastExpiredOffset).toBeGreaterThanOrEqual(200);
  };
  pair.run({ "cleanup.policy": "compact", ...configs }, history, [1, 2, 3]);
  return copiesIn(pair);
}

const restartBoth = (change) => async (pair) => {
  const both = pair.machines.slice(0, 2);
  for (const each of both) {
    await each.stop();
    change(each);
    each.start();
    await pair.until(() => each.node.isUp && both.every((one) => pair.replica(one)?.role.isr.length === 2));
  }
};

/** As a leader of Apache Kafka or of 0.8. */
async function reportNoMarks(pair) {
  pair.replica(pair.machines[0]).followers.grantCopyLease = () => false;
}

async function killLeaderDuringCopy(pair) {
  const [first, , third] = pair.machines;
  await pair.until(() => copiesIn(pair) === 1 && pair.replica(third)?.logEndOffset > 2);
  first.node.end("process");
}

const eraseMarks = ({ node }) => node.disk.erase("/data/t-0/odradek.expired");
function corruptMarks(machine) {
  for (const position of [13, 14, 15]) filesOf(machine, /t-0\/odradek.expired$/)[0].flipBit(position, 0);
}

test.each([
  ["only overwritten values", 0, {}],
  ["only overwritten values, and the others restart", 0, { prepare: restartBoth(() => {}) }],
  ["a tombstone", 1, { value: null }],
  ["a tombstone, and the others restart", 1, { value: null, prepare: restartBoth(() => {}) }],
  ["a tombstone that another release has removed", 1, { value: null, prepare: restartBoth(eraseMarks) }],
  ["a tombstone, and the marks are corrupt", 1, { value: null, prepare: restartBoth(corruptMarks) }],
  ["a tombstone, and the leader changes during the copy", 1, { value: null, meanwhile: killLeaderDuringCopy }],
  ["some seconds under a leader without marks", 0, { prepare: reportNoMarks }],
  [
    "more than delete.retention.ms under a leader without marks",
    1,
    { value: null, configs: { "delete.retention.ms": "10" }, prepare: reportNoMarks },
  ],
])(
  "a follower that has missed %s is copied %i times",
  (_, copies, absence) => expect(copiesAfterAbsence(absence)).toBe(copies),
  NO_TEST_TIMEOUT,
);
