import { expect, test } from "bun:test";
import { ZERO_UUID } from "../../../base/uuid.ts";
import { code } from "../../../protocol/errors.ts";
import { SessionFetcher } from "./session-fetch.ts";

const at = (topic, topicId = `id of ${topic}`) => ({
  name: `${topic}-0`,
  topic,
  topicId,
  partition: 0,
  offset: 3,
  leaderEpoch: 0,
});

/** The broker responds for the partitions that a request names, or with the next of `overrides`. */
async function opened(positions) {
  const [requests, overrides] = [[], []];
  const names = (topics) => topics.map(({ topic }) => topic).join("");
  const send = async (_broker, _message, { sessionEpoch, topics, forgottenTopicsData }, { versionMax }) => {
    requests.push(
      `${sessionEpoch} +${names(topics)} -${names(forgottenTopicsData)}${versionMax < 13 ? " by name" : ""}`,
    );
    const partitions = [{ partitionIndex: 0, errorCode: 0, highWatermark: 3, preferredReadReplica: -1 }];
    const responses = topics.map(({ topic, topicId }) =>
      versionMax < 13 ? { topic, partitions } : { topicId, partitions },
    );
    return { errorCode: 0, sessionId: 7, throttleTimeMs: 0, responses, ...overrides.shift() };
  };
  const session = new SessionFetcher({ send }, 1);
  const fetch = async (...own) =>
    [...(await session.fetch(own, { maxBytes: 9 }))]
      .map(([{ topic }, { highWatermark }]) => topic + highWatermark)
      .join();
  await fetch(...positions);
  return { requests, overrides, fetch };
}

const [a, b] = [at("a"), at("b")];

test("only changes are sent, and a new position object gets the last result again", async () => {
  const { requests, fetch } = await opened([a, b]);
  expect([await fetch(a, b), await fetch({ ...a }), await fetch({ ...a, offset: 4 }, b)]).toEqual(["", "a3", "a3,b3"]);
  expect(requests).toEqual(["0 +ab -", "1 + -", "2 + -b", "3 +ab -"]);
});

test("an evicted session is replaced at once, and an error of a full request is thrown", async () => {
  const { requests, overrides, fetch } = await opened([a, b]);
  const lost = { errorCode: code("FETCH_SESSION_ID_NOT_FOUND") };
  overrides.push(lost, {}, lost, lost);
  expect([await fetch(a, b), requests]).toEqual(["a3,b3", ["0 +ab -", "1 + -", "0 +ab -"]]);
  await expect(fetch(a, b)).rejects.toMatchObject({ error: "FETCH_SESSION_ID_NOT_FOUND" });
});

test("a throttled response does not confirm the last result", async () => {
  const { overrides, fetch } = await opened([a]);
  const again = { ...a };
  overrides.push({ throttleTimeMs: 5 });
  expect([await fetch(again), await fetch(again)]).toEqual(["", "a3"]);
});

test("another topic id starts a new session, and topics without ids go by name", async () => {
  const { requests, fetch } = await opened([a, b]);
  await fetch(at("a", "new id"), b);
  expect(await fetch(at("a", ZERO_UUID), at("b", ZERO_UUID))).toBe("a3,b3");
  await fetch(at("a", ZERO_UUID));
  expect(requests.slice(1)).toEqual(["0 +ab -", "0 +ab - by name", "1 + -b by name"]);
});
