import { expect, test } from "bun:test";
import { LeaderWriter } from "./leader-writer.ts";

const end = { topicId: "id", leaderEpoch: 3, offset: 10 };
const records = [
  { key: null, value: null },
  { key: null, value: null },
];

/** On broker 1, with a log that appends at `baseOffset`. */
function writerOf({ id = "id", leader = 1, leaderEpoch = 3, baseOffset = 10 }) {
  const appended = [];
  const topic = { append: async (_, batch) => appended.push(batch) && baseOffset };
  const metadata = () => ({ id, partitions: new Map([[0, { leader, leaderEpoch }]]) });
  return { appended, writer: new LeaderWriter(topic, { name: "t", nodeId: 1, metadata }) };
}

test("an append returns the new end, or null if another producer came first", async () => {
  expect(await writerOf({}).writer.append(end, records)).toEqual({ ...end, offset: 12 });
  expect(await writerOf({ baseOffset: 11 }).writer.append(end, records)).toBeNull();
});

test.each([{ leader: 2 }, { leaderEpoch: 4 }, { id: "another" }])(
  "nothing is appended after a change to %o",
  async (change) => {
    const { writer, appended } = writerOf(change);
    await expect(writer.append(end, records)).rejects.toMatchObject({ error: "NOT_LEADER_OR_FOLLOWER" });
    expect(appended).toEqual([]);
  },
);

test("an update starts when the previous one has ended, also if that failed", async () => {
  const { writer } = writerOf({});
  const first = Promise.withResolvers();
  const started = [];
  const failed = writer.enqueue(() => started.push(1) && first.promise).catch((error) => error);
  const second = writer.enqueue(async () => started.push(2));
  await new Promise(setImmediate);
  expect(started).toEqual([1]);
  first.reject("failure");
  expect([await failed, await second]).toEqual(["failure", 2]);
});
