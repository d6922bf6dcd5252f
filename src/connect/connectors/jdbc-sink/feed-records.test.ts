import { expect, test } from "bun:test";
import { foreignFeeds } from "./feed-records.ts";

/** Each record is a connector, a topic, its id and the transforms. */
test.each([
  ["a lone sink whose topic was created again", "a t 1 -,a t 2 -", ""],
  ["a sink that was renamed twice", "a t 2 -,b t 2 -,b t 1 -,c t 1 -", ""],
  ["another region's topic", "a t 1 -,b u 2 -", "b"],
  ["a topic of the same name in another cluster", "a t 1 -,b t 2 -", "b"],
  ["a sink that filters the same topic in another way", "a t 1 x,b t 1 y", "b"],
  ["a sink of the same name with another topic", "a t 1 -,a u 2 -", "a"],
])("the other feeds of the sink a and the topic t, with %s", (_, text, expected) => {
  const records = text.split(",").map((each) => {
    const [holder, topic, topicId, transforms] = each.split(" ");
    return { holder, topic, topicId, transforms };
  });
  expect(foreignFeeds(records, "a", "t").map(({ holder }) => holder)).toEqual(expected ? [expected] : []);
});
