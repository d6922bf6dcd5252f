/** What a running client remembers, when its cluster or its topic is replaced by one with the same name. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { numbered, Scenario } from "./scenario.ts";

setDefaultTimeout(120_000);

async function startService(s, config = {}) {
  const producer = s.cluster.process().kafka.producer(config);
  await producer.connect();
  const send = (value) => producer.send({ topic: "t", messages: [{ partition: 0, value }] });
  return { producer, send };
}

for (const keepsClusterId of [false, true]) {
  for (const sendsInOutage of [false, true]) {
    test(`no record is lost to an equal producer id (same cluster id: ${keepsClusterId}, a send waits: ${sendsInOutage})`, () =>
      Scenario.run(async (s) => {
        const running = await startService(s, { retry: { retries: Infinity } });
        await running.send("old");
        s.cluster.site.nodes[0].end("process");
        const waiting = sendsInOutage ? [running.send("waiting")] : [];
        await s.cluster.startOver({ keepsClusterId });
        // The scenario's own producer had the first id.
        await startService(s);
        const restarted = await startService(s);
        await s.cluster.createTopic("t", 2);
        const sent = sendsInOutage ? ["waiting"] : [];
        for (const value of numbered("r", 3)) await restarted.send(sent[sent.push(value) - 1]);
        await Promise.all(waiting);
        for (const value of numbered("v", 20)) await (sent.push(value) % 2 ? running : restarted).send(value);
        expect(s.values("t").sort()).toEqual(sent.sort());
      }));
  }
}

test("a transaction does not outlive its cluster, and the next one commits", () =>
  Scenario.run(async (s) => {
    const { producer } = await startService(s, { transactionalId: "x" });
    const send = (transaction, value) => transaction.send({ topic: "t", messages: [{ partition: 0, value }] });
    const first = await producer.transaction();
    await send(first, "old");
    await s.cluster.startOver();
    await s.cluster.createTopic("t", 2);
    expect(await send(first, "stray").catch((error) => error)).toBeInstanceOf(Error);
    await first.abort().catch(() => {});
    const second = await producer.transaction();
    await send(second, "new");
    await second.commit();
    await s.until(() => s.values("t")?.length > 0);
    expect(s.values("t")).toEqual(["new"]);
  }));

test("a consumer reads the new cluster's topic from its beginning, also beyond its old position", () =>
  Scenario.run(async (s) => {
    const member = await s.start({ fromBeginning: false });
    await s.send(numbered("a", 3));
    await s.until(() => member.seen.length === 3);
    member.consumer.pause([{ topic: "t" }]);
    await s.cluster.startOver();
    await s.cluster.createTopic("t", 2);
    await s.send(numbered("b", 5));
    member.consumer.resume([{ topic: "t" }]);
    await s.until(() => member.seen.includes("b4"));
    expect(member.seen).toEqual([...numbered("a", 3), ...numbered("b", 5)]);
  }));
