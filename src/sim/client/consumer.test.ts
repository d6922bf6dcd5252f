/** The public consumer's interface: batches, commits, seeks, the iterator, events, and a share consumer's outcomes. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { AssignerProtocol, PartitionAssigners } from "../../client/api/index.ts";
import { numbered, Scenario } from "./scenario.ts";

setDefaultTimeout(120_000);
const scenario = (name, script) => test(name, () => Scenario.run(script));
const textOf = ({ message }) => String(message.value);
const reasonOf = async (call) => {
  try {
    await call();
    return "no failure";
  } catch ({ message }) {
    return message;
  }
};
function recorded(consumer, name) {
  const payloads = [];
  consumer.on(consumer.events[name], ({ payload }) => payloads.push(payload));
  return payloads;
}

scenario("eachBatch gets again what it has not resolved, and its batches and events describe the lag", async (s) => {
  await s.send(numbered("m", 4));
  const { consumer } = await s.member();
  const [batches, ends] = [[], recorded(consumer, "END_BATCH_PROCESS")];
  await consumer.run({
    eachBatchAutoResolve: false,
    eachBatch: ({ batch, resolveOffset, uncommittedOffsets }) => {
      resolveOffset(batch.messages[1].offset);
      const [{ offset }] = uncommittedOffsets().topics[0].partitions;
      batches.push([batch.firstOffset(), batch.lastOffset(), batch.offsetLag(), batch.offsetLagLow(), offset].join());
    },
  });
  await s.until(async () => (await s.committed()) === 4);
  expect(batches).toEqual(["0,3,0,3,2", "2,3,0,1,4"]);
  expect(ends[1]).toMatchObject({ partition: 0, highWatermark: "4", batchSize: 2, firstOffset: "2", lastOffset: "3" });
});

for (const [options, commits] of [
  // Each message takes a little longer than the time between two heartbeats.
  [{}, "1,2,3,4,5"],
  [{ autoCommitThreshold: 2 }, "2,4,5"],
  [{ autoCommitInterval: 2_500 }, "3,5"],
  [{ autoCommit: false, autoCommitThreshold: 1 }, ""],
]) {
  scenario(`with ${JSON.stringify(options)}, the commits of a batch are at "${commits}"`, async (s) => {
    await s.send(numbered("m", 5));
    const member = await s.member();
    const events = recorded(member.consumer, "COMMIT_OFFSETS");
    await s.run(member, { ...options, eachMessage: () => s.sleep(1_100) });
    await s.until(() => member.seen.length === 5);
    await member.consumer.disconnect();
    expect(events.map(({ topics }) => topics[0].partitions[0].offset).join()).toBe(commits);
  });
}

scenario("commitOffsetsIfNecessary commits what it is given, and otherwise what is due", async (s) => {
  await s.send(numbered("m", 4));
  const [{ consumer }, committed] = [await s.member(), []];
  await consumer.run({
    autoCommit: false,
    autoCommitThreshold: 2,
    eachBatch: async ({ batch, resolveOffset, commitOffsetsIfNecessary }) => {
      for (const { offset } of batch.messages.slice(0, 3)) {
        resolveOffset(offset);
        await commitOffsetsIfNecessary();
        committed.push(await s.committed());
      }
      await commitOffsetsIfNecessary({ topics: [{ topic: "t", partitions: [{ partition: 0, offset: "1" }] }] });
      committed.push(await s.committed());
    },
  });
  await s.until(() => committed.length === 4);
  expect(committed).toEqual([undefined, 2, 2, 1]);
});

scenario("a seek or a pause in a handler takes effect at the next message", async (s) => {
  await s.send(numbered("m", 5));
  const member = await s.member();
  const { consumer, seen } = member;
  let resume = null;
  await s.run(member, {
    eachMessage: ({ pause }) => {
      if (seen.length === 0) consumer.seek({ topic: "t", partition: 0, offset: "3" });
      if (seen.length === 1) resume = pause();
    },
  });
  await s.sleep(3_000);
  expect([seen, consumer.paused()]).toEqual([["m0", "m3"], [{ topic: "t", partitions: [0] }]]);
  resume();
  await s.until(() => seen.length === 3);
  consumer.seek({ topic: "t", partition: 0, offset: "-2" });
  await s.until(() => seen.length === 8);
  expect([seen, consumer.paused()]).toEqual([["m0", "m3", "m4", ...numbered("m", 5)], []]);
});

scenario("for await commits what the loop has finished, and ends at its signal", async (s) => {
  await s.send(numbered("m", 4));
  const { consumer } = await s.member();
  for await (const payload of consumer) if (textOf(payload) === "m2") break;
  expect(await s.committed()).toBe(2);
  const [controller, seen] = [new AbortController(), []];
  for await (const payload of consumer.messages({ signal: controller.signal })) {
    seen.push(textOf(payload));
    expect(() => consumer.messages()).toThrow("already running");
    controller.abort();
  }
  expect([seen, await s.committed()]).toEqual([["m2"], 3]);
});

scenario("a pattern subscribes, and calls at the wrong time are errors", async (s) => {
  await s.cluster.createTopic("other", 1);
  const { kafka, lines } = s.cluster.process();
  const consumer = kafka.consumer({ groupId: "g", allowAutoTopicCreation: false });
  const joins = recorded(consumer, "GROUP_JOIN");
  expect(await reasonOf(() => consumer.pause([{ topic: "t" }]))).toMatch("call run() first");
  expect(await reasonOf(() => consumer.subscribe({ topic: "missing" }))).toMatch("Cannot subscribe to missing");
  expect(await reasonOf(() => consumer.subscribe({ topics: [7] }))).toMatch("Invalid topic");
  await consumer.subscribe({ topics: [/^oth/g] });
  for (const _ of [1, 2]) await consumer.run({ eachMessage: () => {} });
  expect(joins).toMatchObject([{ isLeader: true, groupProtocol: "RoundRobinAssigner" }]);
  expect([joins[0].memberAssignment, lines.at(-1)]).toEqual([{ other: [0] }, expect.stringMatching("already running")]);
  expect(await reasonOf(() => consumer.subscribe({ topic: "t" }))).toMatch("call stop() first");
  await consumer.stop();
  expect(await reasonOf(() => consumer.commitOffsets([]))).toMatch("not in its group");
});

scenario("an assigner of the application's decides, and can build on a built-in one", async (s) => {
  const onlyLast = (context) => {
    const inner = PartitionAssigners.range(context);
    const assign = async (group) =>
      (await inner.assign(group)).map(({ memberId, memberAssignment }) => {
        const { t } = AssignerProtocol.MemberAssignment.decode(memberAssignment).assignment;
        const assignment = { t: t.slice(-1) };
        return { memberId, memberAssignment: AssignerProtocol.MemberAssignment.encode({ version: 0, assignment }) };
      });
    return { ...inner, assign };
  };
  for (const partition of [0, 1]) await s.send([`m${partition}`], partition);
  const { seen } = await s.start({ config: { partitionAssigners: [onlyLast] } });
  await s.sleep(2_000);
  expect(seen).toEqual(["m1"]);
});

for (const groupProtocol of ["classic", "consumer"]) {
  scenario(`${groupProtocol}: a static member returns without a rebalance`, async (s) => {
    const start = (groupInstanceId) => s.start({ config: { groupProtocol, groupInstanceId } });
    const [stays, leaves] = [await start("a"), await start("b")];
    await s.sleep(3_000);
    const joins = recorded(stays.consumer, "GROUP_JOIN");
    await leaves.consumer.disconnect();
    await s.sleep(2_000);
    const back = await start("b");
    for (const partition of [0, 1]) await s.send(["m"], partition);
    await s.until(() => stays.seen.length + back.seen.length === 2);
    expect([back.seen, joins]).toEqual([["m"], []]);
  });
}

scenario("a share consumer accepts, releases and rejects", async (s) => {
  const consumer = s.cluster.process().kafka.shareConsumer({ groupId: "queue" });
  const seen = [];
  await consumer.subscribe({ topics: ["t"] });
  await consumer.run({
    eachMessage: (payload) => {
      const value = textOf(payload);
      seen.push(`${value} ${payload.deliveryCount}`);
      if (payload.deliveryCount > 1) return;
      if (value.startsWith("release")) payload.release();
      if (value.startsWith("reject")) payload.reject();
      if (value.endsWith("throw")) throw new Error("failed");
    },
  });
  expect(await reasonOf(() => consumer.subscribe({ topics: ["t"] }))).toMatch("call stop() first");
  await s.until(() => s.send(["accept"]).then(() => seen.length > 0));
  await s.send(["release", "reject", "throw", "reject and throw"]);
  await s.sleep(5_000);
  await consumer.disconnect();
  expect(seen.filter((each) => !each.endsWith(" 1")).sort()).toEqual(["release 2", "throw 2"]);
  expect(seen).toContain("reject and throw 1");
});
