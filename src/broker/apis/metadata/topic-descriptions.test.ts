import { expect, test } from "bun:test";
import { atOnce } from "../../../../base/slices.ts";
import { applyRecords } from "../../metadata/apply.ts";
import { createTopics } from "../../metadata/controller/topics.ts";
import { record } from "../../metadata/records/record.ts";
import { after, call, clusterImage, controllerState, topic } from "../../metadata/testing/controller-fixture.ts";
import { knownListing, listTopics } from "./topic-descriptions.ts";

const state = controllerState(clusterImage([{ id: 1 }]));
const topics = ["a", "b", "secret"].map((name) => topic(name));
const { image } = after(state, createTopics(state, { topics, timeoutMs: 1_000, validateOnly: false }, call()));
const client = { apiVersion: 12, listener: "PLAINTEXT", output: {} };
const list = (of, view = client, mayDescribe = (_) => true, operations = null) =>
  atOnce(listTopics(of, view, mayDescribe, operations));
const names = (listed) => listed.map(({ name }) => name).sort();

test("clients share one list, but each gets only the topics that it may describe", () => {
  const all = list(image);
  expect(list(image)).toBe(all);
  expect(knownListing(image, client)).toBe(all);
  expect(names(list(image, client, (name) => name !== "secret"))).toEqual(["a", "b"]);
  expect(knownListing(image, client)).toBeNull();
  expect(names(list(image, client, (name) => name !== "a"))).toEqual(["b", "secret"]);
  expect(list(image)).toEqual(all);
});

test("one client's permissions, listener and version do not reach another", () => {
  const usual = list(image);
  expect(
    list(
      image,
      client,
      () => true,
      () => 8,
    )[0].topicAuthorizedOperations,
  ).toBe(8);
  expect(list(image, { ...client, listener: "OTHER" })[0].partitions[0].errorCode).toBe(72);
  expect(list(image, { ...client, listener: "OTHER", apiVersion: 5 })[0].partitions[0].errorCode).toBe(5);
  expect(list(image)).toBe(usual);
});

test("a deleted topic and a fenced broker show at once", () => {
  list(image);
  const without = applyRecords(image, [record("RemoveTopicRecord", { topicId: image.topicsByName.get("a").id })]);
  expect([knownListing(without, client), names(list(without))]).toEqual([null, ["b", "secret"]]);
  const fenced = applyRecords(without, [record("FenceBrokerRecord", { id: 1, epoch: 101 })]);
  expect(list(fenced)[0].partitions[0].offlineReplicas).toEqual([1]);
});
