/** Kafka's znodes under a chroot, as a cache with a recursive watch sees them. */
import { expect, spyOn, test } from "bun:test";
import { emptyImage } from "../../../broker/metadata/image.ts";
import { Fixture, node, settle } from "../testing/fixture.ts";
import { KafkaMount } from "./mount.ts";

const TOPICS = "/kafka/brokers/topics";

function topic(name, partitionCount, leader = 1) {
  const replicas = { replicas: [1, 2], isr: [1, 2], addingReplicas: [], removingReplicas: [] };
  const partition = { ...replicas, leader, leaderEpoch: leader, partitionEpoch: leader };
  return { name, id: name, partitions: new Map(Array.from({ length: partitionCount }, (_, id) => [id, partition])) };
}

async function serve() {
  const fixture = new Fixture();
  const server = await fixture.start();
  const mount = new KafkaMount({ store: { chroot: "/kafka" } });
  for (const path of ["/kafka", "/kafka/brokers"]) await server.write("create", node(path));
  server.serve(mount);
  const { client, events } = await fixture.connect();
  const show = async (...topics) => {
    const byName = new Map(topics.map((each) => [each.name, each]));
    mount.show({ ...emptyImage(), topicsByName: byName, topicsById: byName });
    await settle();
    return events.splice(0).map((event) => event.replace(TOPICS, ""));
  };
  return { mount, client, show };
}

test("cversion changes with the children, and only with them", async () => {
  const { client, show } = await serve();
  const versions = [];
  for (const names of ["", "a", "ad", "bc", "cb"]) {
    await show(...[...names].map((name) => topic(name, 1)));
    versions.push((await client.request("exists", { path: TOPICS, watch: false })).stat.cversion);
  }
  expect(versions.map((each) => versions.indexOf(each))).toEqual([0, 1, 2, 3, 3]);
});

test("a recursive watch gets the changes of one topic, and the others are not read again", async () => {
  const { mount, client, show } = await serve();
  const wide = topic("wide", 500);
  await show(wide);
  for (const path of ["/", `${TOPICS}/a/partitions`]) await client.request("addWatch", { path, mode: 1 });
  const read = spyOn(mount, "read");
  const paths = ["/a", "/a/partitions", "/a/partitions/0", "/a/partitions/0/state"];
  expect(await show(wide, topic("a", 1))).toEqual(paths.map((path) => `1 ${path}`));
  expect(await show(wide, topic("a", 1))).toEqual([]);
  expect(await show(wide, topic("a", 1, 2))).toEqual(["3 /a/partitions/0/state"]);
  expect(await show(wide)).toEqual(paths.toReversed().map((path) => `2 ${path}`));
  expect(read.mock.calls.length).toBeLessThan(100);
  expect(await show(topic("wide", 500, 2))).toHaveLength(500);
  expect(await show()).toHaveLength(1_002);
});
