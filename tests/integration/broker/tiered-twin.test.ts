/** A second node that was started from a copy of the first one's files, and uses the same store. */
import { expect, test } from "bun:test";
import { DeleteTopics } from "../../../protocol/generated/delete-topics.ts";
import { logsIn, readAll, start, tiered, tierOf, until } from "./support/tiered-node.ts";

const deleteTopic = (node) => node.call(DeleteTopics, 5, { topics: [], topicNames: ["t"], timeoutMs: 1_000 });

async function runTogether(...nodes) {
  for (let ms = 0; ms < 5_000; ms += 50) for (const node of nodes) await node.clock.run(50);
}

test("the copy deletes no object, both nodes report it, and the original goes on alone", async () => {
  const { node, store, written } = await tiered();
  const objects = logsIn(store);
  const copy = await start(store, node.disk.crashImage("none"));
  expect((await deleteTopic(copy)).responses).toMatchObject([{ errorCode: 0 }]);
  await runTogether(node, copy);
  for (const each of [node, copy]) {
    expect(tierOf(each).status).toMatchObject({ hasTwin: true, error: expect.stringContaining("from a copy") });
    expect(each.lines.join("\n")).toContain("No remote segment is deleted");
  }
  await runTogether(copy); // as while the original restarts
  expect(logsIn(store)).toEqual(objects);
  expect((await readAll(node)).equals(written)).toBe(true);
  await copy.stop();
  await deleteTopic(node);
  await until(node, () => logsIn(store).length === 0);
  expect(tierOf(node).status.error).toBeNull();
});

test("a restart is not taken for a copy", async () => {
  const { node, store } = await tiered();
  await node.stop();
  const again = await start(store, node.disk);
  await deleteTopic(again);
  await until(again, () => logsIn(store).length === 0);
  expect(again.lines.join("\n")).not.toContain("from a copy");
});

test("a store that rejects the node's object stops deletions, and the status says so", async () => {
  const { node, store } = await tiered();
  await node.stop();
  store.before = (_, key) => {
    if (key.startsWith("odradek-nodes/")) throw new Error("Access denied");
  };
  const again = await start(store, node.disk);
  await deleteTopic(again);
  await runTogether(again);
  expect(logsIn(store)).not.toEqual([]);
  expect(String(tierOf(again).status.error)).toMatch(/No remote segment is deleted.*odradek-nodes.*Access denied/);
  store.before = () => {};
  await until(again, () => logsIn(store).length === 0);
  expect(tierOf(again).status.error).toBeNull();
});
