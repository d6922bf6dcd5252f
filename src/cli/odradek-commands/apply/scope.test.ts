/** Which objects `--scope` lets `--prune` delete. */
import { expect, test } from "bun:test";
import type { Change } from "../../../services/apply/plan.ts";
import { emptiedScopes, scopeOf } from "./scope.ts";

test("a pattern matches whole names of its kind, in which only * is special", () => {
  const { isPruned, prunedKinds } = scopeOf(
    ["topic:shop.*", "topic:a*z", "user:bob"],
    new Set(["KafkaTopic/shop.kept"]),
  );
  const topics = ["shop.a", "shop.", "az", "a\nz", "old.shop.a", "shopXa", "shop", "aza", "shop.kept", "bob"];
  expect(topics.filter((name) => isPruned("KafkaTopic", name))).toEqual(["shop.a", "shop.", "az", "a\nz"]);
  expect(["bob", "bobby", "jimbob", "shop.a"].filter((name) => isPruned("KafkaUser", name))).toEqual(["bob"]);
  expect([...prunedKinds]).toEqual(["KafkaTopic", "KafkaUser"]);
});

test.each(["topic", "topic:", "group:a", " topic:a", "*"])("%j is no scope", (word) => {
  expect(() => scopeOf([word], new Set())).toThrow("--scope must be KIND:PATTERN");
});

test("deleting a kind of which the files declare nothing needs a confirmation", () => {
  const change = (action: Change["action"], kind: Change["kind"]): Change => ({ action, kind, name: "x", details: [] });
  const changes = [change("delete", "KafkaTopic"), change("delete", "KafkaUser"), change("update", "Schema")];
  expect(emptiedScopes(changes, new Set(["KafkaUser/a"]), ["topic:x"])).toEqual([]);
  expect(emptiedScopes(changes, new Set(["KafkaUser/a"]), ["topic:*", "user:x"])).toEqual([
    "The files declare no KafkaTopic, so every topic in the scope is deleted: 1 in all.",
  ]);
});
