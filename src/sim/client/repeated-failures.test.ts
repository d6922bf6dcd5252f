/** Only an outage is retried without a limit. Any other failure of a handler ends in a CRASH. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { KafkaError } from "../../../protocol/errors.ts";
import { protocolError } from "../../client/api/translate-errors.ts";
import { RegistryRequestError } from "../../common/schemas/codec/registry-client.ts";
import { groupProtocols } from "./client-cluster.ts";
import { numbered, Scenario } from "./scenario.ts";

setDefaultTimeout(120_000);

for (const [protocol, config] of Object.entries(groupProtocols)) {
  test(`${protocol}: a group that commits its collected offsets every ten messages finishes after a rebalance`, () =>
    Scenario.run(async (s) => {
      const start = async () => {
        const member = await s.member({ config });
        const offsets = new Map();
        let count = 0;
        const eachMessage = async ({ topic, partition, message }) => {
          await s.sleep(50);
          offsets.set(partition, { topic, partition, offset: String(Number(message.offset) + 1) });
          if (++count < 10) return;
          await member.consumer.commitOffsets([...offsets.values()]);
          count = 0;
        };
        return s.run(member, { autoCommit: false, eachMessage });
      };
      for (const partition of [0, 1]) await s.send(numbered(`${partition}a`, 10), partition);
      const members = [await start()];
      await s.until(() => members[0].seen.length === 20);
      members.push(await start());
      await s.until(() => members.every(({ consumer }) => consumer.assignment().length === 1));
      for (const partition of [0, 1]) await s.send(numbered(`${partition}b`, 50), partition);
      await s.until(async () => (await s.committed(0)) === 60 && (await s.committed(1)) === 60);
      expect(members.flatMap(({ seen }) => seen)).toHaveLength(120);
      expect(members.flatMap(({ crashes }) => crashes)).toEqual([]);
    }));
}

test("collected offsets are committed although one of them is of a topic that was deleted", () =>
  Scenario.run(async (s) => {
    await s.cluster.createTopic("u", 1);
    const member = await s.start({ topics: ["t", "u"], autoCommit: false });
    await Promise.all([s.send(["a"]), s.send(["b"], 0, "u")]);
    await s.until(() => member.seen.length === 2);
    await s.cluster.deleteTopic("u");
    await member.consumer.commitOffsets(["t", "u"].map((topic) => ({ topic, partition: 0, offset: "1" })));
    expect(await s.committed()).toBe(1);
    expect(member.lines.join()).toContain("u-0");
  }));

const lasting = {
  "a late commit without a rebalance": () => protocolError(new KafkaError("ILLEGAL_GENERATION")),
  "credentials that the registry rejects": () => new RegistryRequestError("Unauthorized", 401, 401),
  "a URL that is no registry": () => new RegistryRequestError("not a schema registry", 404),
};
const retryTopics = { delays: [], deadLetterTopic: "dead" };
for (const [name, failure] of Object.entries(lasting)) {
  for (const options of [{}, { concurrency: 4 }, { retryTopics }]) {
    test(`${name} ends in a CRASH, and in no dead letter (${Object.keys(options)})`, () =>
      Scenario.run(async (s) => {
        let isFixed = false;
        const member = await s.start({ ...options, eachMessage: () => isFixed || Promise.reject(failure()) });
        await s.send(["a"]);
        await s.until(() => member.crashes.length > 0);
        expect(member.crashes[0].restart).toBe(true);
        isFixed = true;
        await s.until(() => member.seen.length === 1);
      }));
  }
}

test("a registry that is down for minutes causes no CRASH", () =>
  Scenario.run(async (s) => {
    const backMs = s.nowMs + 120_000;
    const eachMessage = () => s.nowMs >= backMs || Promise.reject(new RegistryRequestError("Bad gateway", 502));
    const member = await s.start({ eachMessage });
    await s.send(["a"]);
    await s.until(() => member.seen.length === 1);
    expect(member.crashes).toEqual([]);
  }));
