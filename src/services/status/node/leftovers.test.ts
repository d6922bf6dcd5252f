import { expect, test } from "bun:test";
import { atOnce } from "../../../../base/slices.ts";
import { configResourceTypes } from "../../../../protocol/config-resources.ts";
import { FACTOR_FLOOR_SETTING } from "../../../broker/config/replication-defaults.ts";
import { configKey, emptyImage } from "../../../broker/metadata/image.ts";
import { leftoverRules } from "../verdict/leftover-rules.ts";
import { leftoversIn } from "./leftovers.ts";

const LIST = "leader.replication.throttled.replicas";
const RATE = { "leader.replication.throttled.rate": "10" };

/** The topic "t" has one partition, on broker 1 of two. */
function commandsFor({ ofTopic = {}, ofBrokers = {}, addingReplicas = [] }) {
  const configsOf = (type, byName) =>
    Object.entries(byName).map(([name, own]) => [configKey(type, name), { values: new Map(Object.entries(own)) }]);
  const partitions = new Map([[0, { replicas: [1], addingReplicas, removingReplicas: [] }]]);
  const image = {
    ...emptyImage(),
    brokers: new Map([1, 2].map((id) => [id, {}])),
    topicsByName: new Map([["t", { name: "t", partitions }]]),
    configs: new Map([
      ...configsOf(configResourceTypes.topic, { t: ofTopic }),
      ...configsOf(configResourceTypes.broker, ofBrokers),
    ]),
  };
  const nodes = [1, 2].map((id) => ({ id, isFenced: false, report: {} }));
  const facts = { nodes, connection: "", mayDescribe: () => true, leftovers: atOnce(leftoversIn(image)) };
  return leftoverRules(facts).flatMap(({ commands }) => commands.map((each) => each.split(" --delete-config")[0]));
}

test("a throttle is left over once its reassignment has ended, unless it is meant for all replicas", () => {
  const throttled = { ofTopic: { [LIST]: "0:1" }, ofBrokers: { 2: RATE } };
  expect(commandsFor(throttled)).toEqual(["odradek configs --alter --topic t", "odradek configs --alter --broker 2"]);
  expect(commandsFor({ ...throttled, addingReplicas: [2] })).toEqual([]);
  expect(commandsFor({ ...throttled, ofTopic: { [LIST]: "*" } })).toEqual([]);
});

test("a drain is unfinished while its broker has replicas", () => {
  const cordon = { "cordoned.log.dirs": "*" };
  expect(commandsFor({ ofBrokers: { 1: cordon, 2: cordon } })).toEqual(["odradek brokers undrain 1 --wait"]);
});

test("a shrink is unfinished while the defaults of three nodes remain", () => {
  const off = { "odradek.balancer.growth.enable": "false" };
  expect(commandsFor({ ofBrokers: { "": off } })).toEqual([]);
  expect(commandsFor({ ofBrokers: { "": { ...off, [FACTOR_FLOOR_SETTING]: "3" } } })).toEqual([
    "odradek cluster grow --internal-only",
  ]);
});
