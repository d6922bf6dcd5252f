import { expect, test } from "bun:test";
import { checkHistory } from "./source-history.ts";

const topics = ["a", "b"].map((name) => ({ name, topicId: `id of ${name}`, errorCode: 0 }));

/** Of a source with ZooKeeper, which has no metadata log. */
function newMirror() {
  let nowMs = 0;
  const history = { topics: topics.map(({ name, topicId }) => [name, topicId]), metadataOffset: 0, timeMs: 0 };
  const mirror = {
    name: "m",
    row: { sourceClusterId: "c", state: "running", settings: {} },
    doubtedSinceMs: null,
    isDue: () => false,
    patch: async (changes) => Object.assign(mirror.row, changes),
    context: {
      state: { get: () => history, write: async () => {} },
      ports: { clock: { ticksMs: () => nowMs, nowMs: () => nowMs }, logger: { error: () => {} } },
    },
  };
  const check = (timeMs, listed) => {
    nowMs = timeMs;
    const metadata = async (names) => ({ clusterId: "c", topics: names?.map(() => ({ errorCode: 3 })) ?? listed });
    return checkHistory(mirror, { metadata });
  };
  return { row: mirror.row, check };
}

test("a mirror only waits for a source that lists no topics just after each restart, as Kafka 2.8 does", async () => {
  const { row, check } = newMirror();
  for (const restartMs of [0, 60_000]) {
    await expect(check(restartMs, [])).rejects.toThrow("waits for the source");
    await check(restartMs + 1_000, topics);
  }
  expect(row.state).toBe("running");
});

test("it pauses if the topics stay away", async () => {
  const { row, check } = newMirror();
  await expect(check(0, [])).rejects.toThrow("waits for the source");
  await expect(check(10_000, [])).rejects.toThrow("no longer has any of the topics");
  expect(row.state).toBe("paused");
});
