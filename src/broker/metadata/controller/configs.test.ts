import { expect, test } from "bun:test";
import { configResourceTypes } from "../../../../protocol/config-resources.ts";
import { type ErrorName, errorName } from "../../../../protocol/errors.ts";
import { LiveConfig } from "../../config/live.ts";
import { parseStatic } from "../../config/static.ts";
import { applyRecords } from "../apply.ts";
import { emptyImage, type MetadataImage } from "../image.ts";
import { type MetadataRecord, record } from "../records/record.ts";
import { type ConfigRules, configRules } from "./config-rules.ts";
import { alterConfigs, incrementalAlterConfigs } from "./configs.ts";

const TOPIC = configResourceTypes.topic;
const BROKER = configResourceTypes.broker;
const GROUP = configResourceTypes.group;

const set = (resourceType: number, resourceName: string, name: string, value: string | null): MetadataRecord =>
  record("ConfigRecord", { resourceType, resourceName, name, value });

/** The bootstrap records, and the topic "orders" with two configs. */
const image: MetadataImage = applyRecords(emptyImage(), [
  record("FeatureLevelRecord", { name: "metadata.version", featureLevel: 30 }),
  record("FeatureLevelRecord", { name: "eligible.leader.replicas.version", featureLevel: 1 }),
  record("TopicRecord", { name: "orders", topicId: "AAAAAAAAAAAAAAAAAAAAEA" }),
  set(TOPIC, "orders", "retention.ms", "5000"),
  set(TOPIC, "orders", "cleanup.policy", "compact"),
  set(BROKER, "", "min.insync.replicas", "1"),
]);

function rules(): ConfigRules {
  return configRules(new LiveConfig(parseStatic({ file: null, workingDirectory: "/" }), { warn: () => {} }));
}

type Change = [name: string, operation: number, value: string | null];
const SET = 0;
const DELETE = 1;
const APPEND = 2;
const SUBTRACT = 3;

interface AlterOptions {
  readonly type?: number;
  readonly name?: string;
  readonly validateOnly?: boolean;
  readonly repeat?: boolean;
  readonly isForwarded?: boolean;
}

function incremental(changes: readonly Change[], options: AlterOptions = {}) {
  const { type = TOPIC, name = "orders", validateOnly = false, repeat = false, isForwarded = true } = options;
  const configs = changes.map(([key, configOperation, value]) => ({ name: key, configOperation, value }));
  const resource = { resourceType: type, resourceName: name, configs };
  const request = { resources: repeat ? [resource, resource] : [resource], validateOnly };
  return incrementalAlterConfigs({ image, nodeId: 1, isForwarded }, request, rules());
}

const errorsOf = ({ reply }: { reply: { responses: { errorCode: number }[] } }): ErrorName[] =>
  reply.responses.map(({ errorCode }) => errorName(errorCode));

test.each([
  ["sets a value", [["segment.bytes", SET, "2000000"]], [set(TOPIC, "orders", "segment.bytes", "2000000")]],
  ["writes no record for an unchanged value", [["retention.ms", SET, "5000"]], []],
  ["removes a value", [["retention.ms", DELETE, null]], [set(TOPIC, "orders", "retention.ms", null)]],
  ["writes no record to delete an unset config", [["segment.bytes", DELETE, null]], []],
  ["appends", [["cleanup.policy", APPEND, "delete"]], [set(TOPIC, "orders", "cleanup.policy", "compact,delete")]],
  ["appends nothing twice", [["cleanup.policy", APPEND, "compact"]], []],
  ["subtracts", [["cleanup.policy", SUBTRACT, "compact"]], [set(TOPIC, "orders", "cleanup.policy", "")]],
  [
    "appends to the default of an unset config",
    [["follower.replication.throttled.replicas", APPEND, "0:1"]],
    [set(TOPIC, "orders", "follower.replication.throttled.replicas", "0:1")],
  ],
  [
    "clears the ELR when min.insync.replicas changes",
    [["min.insync.replicas", SET, "2"]],
    [set(TOPIC, "orders", "min.insync.replicas", "2"), record("ClearElrRecord", { topicName: "orders" })],
  ],
] as [string, Change[], MetadataRecord[]][])("a topic: %s", (_, changes, records) => {
  const result = incremental(changes);
  expect(errorsOf(result)).toEqual(["NONE"]);
  expect(result.records).toEqual(records);
  expect(result.atomic).toBe(true);
});

test("an unchanged broker config is written, so that the broker reloads its files", () => {
  const result = incremental([["min.insync.replicas", SET, "1"]], { type: BROKER, name: "" });
  expect(result.records.map(({ type }) => type)).toEqual(["ConfigRecord", "ClearElrRecord"]);
});

test("validate-only returns the same response without records", () => {
  const result = incremental([["segment.bytes", SET, "2000000"]], { validateOnly: true });
  expect([errorsOf(result), result.records]).toEqual([["NONE"], []]);
});

test("one invalid value leaves the whole resource unchanged", () => {
  const result = incremental([
    ["segment.bytes", SET, "2000000"],
    ["retention.ms", SET, "none"],
  ]);
  expect([errorsOf(result), result.records]).toEqual([["INVALID_CONFIG"], []]);
});

test.each([
  ["a repeated resource", { repeat: true }, ["INVALID_REQUEST"]],
  ["an unknown type", { type: 3 }, ["UNSUPPORTED_VERSION"]],
  ["an unknown topic", { name: "other" }, ["UNKNOWN_TOPIC_OR_PARTITION"]],
  ["an invalid topic name", { name: "../x" }, ["INVALID_TOPIC_EXCEPTION"]],
  ["an unknown broker", { type: BROKER, name: "9" }, ["BROKER_ID_NOT_REGISTERED"]],
  ["a non-numeric broker name", { type: BROKER, name: "x" }, ["INVALID_REQUEST"]],
  ["a group without a name", { type: GROUP, name: "" }, ["INVALID_REQUEST"]],
] as [string, AlterOptions, ErrorName[]][])("%s is rejected", (_, options, errors) => {
  const result = incremental([["segment.bytes", SET, "2000000"]], options);
  expect([errorsOf(result), result.records]).toEqual([errors, []]);
});

test("a value longer than a record can hold is rejected", () => {
  expect(errorsOf(incremental([["retention.ms", SET, " ".repeat(40_000)]]))).toEqual(["INVALID_CONFIG"]);
});

test("AlterConfigs replaces all configs of a resource", () => {
  const resources = [
    { resourceType: TOPIC, resourceName: "orders", configs: [{ name: "segment.ms", value: "60000" }] },
  ];
  const result = alterConfigs({ image, nodeId: 1, isForwarded: true }, { resources, validateOnly: false }, rules());
  expect(errorsOf(result)).toEqual(["NONE"]);
  expect(result.records).toEqual([
    set(TOPIC, "orders", "segment.ms", "60000"),
    set(TOPIC, "orders", "retention.ms", null),
    set(TOPIC, "orders", "cleanup.policy", null),
  ]);
});

test("only the last change to a repeated config is written", () => {
  const { records } = incremental([
    ["retention.ms", SET, "1"],
    ["retention.ms", SET, "2"],
  ]);
  expect(records).toEqual([set(TOPIC, "orders", "retention.ms", "2")]);
});

test("too many records for one operation fail the whole request", () => {
  const changes = (count: number) => Array.from({ length: count }, (_, i): Change => [`plugin.${i}`, SET, "1"]);
  const options = { type: BROKER, name: "" };
  expect(incremental(changes(10_000), options).records).toHaveLength(10_000);
  expect(() => incremental(changes(10_001), { ...options, validateOnly: true })).toThrow("excessively large");
});

test("directories are cordoned through a broker, which knows its paths, and not through the controller", () => {
  const errorsFor = (value: string | null, isForwarded: boolean) =>
    errorsOf(incremental([["cordoned.log.dirs", SET, value]], { type: BROKER, name: "1", isForwarded }));
  expect(errorsFor("/no/such", false)).toEqual(["INVALID_CONFIG"]);
  expect([errorsFor("/no/such", true), errorsFor(" ", false), errorsFor(null, false)]).toEqual([
    ["NONE"],
    ["NONE"],
    ["NONE"],
  ]);
});

test("the balancer's configs also need ALTER on the cluster, as a reassignment does", () => {
  const stored = applyRecords(image, [set(BROKER, "", "odradek.balancer.status", "{}")]);
  const alter = (operation, changes, allowed) => {
    const configs = changes.map(([name, value]) => ({ name, value, configOperation: value === null ? DELETE : SET }));
    const request = { resources: [{ resourceType: BROKER, resourceName: "", configs }], validateOnly: false };
    const access = { isOpen: false, allows: (each) => allowed.includes(each) };
    return operation({ image: stored, nodeId: 1, isForwarded: true }, request, rules(), access);
  };
  const minIsr = ["min.insync.replicas", "1"];
  for (const operation of [incrementalAlterConfigs, alterConfigs]) {
    for (const change of [
      ["odradek.balancer.request", "{}"],
      ["odradek.balancer.status", "[]"],
      ["odradek.balancer.mode", "continuous"],
    ]) {
      const denied = alter(operation, [minIsr, change], ["ALTER_CONFIGS"]);
      expect([errorsOf(denied), denied.records]).toEqual([["CLUSTER_AUTHORIZATION_FAILED"], []]);
      expect(errorsOf(alter(operation, [minIsr, change], ["ALTER_CONFIGS", "ALTER"]))).toEqual(["NONE"]);
    }
    // AlterConfigs removes all other configs, but a job's state is not the caller's to list.
    const other = alter(operation, [minIsr], ["ALTER_CONFIGS"]);
    expect(errorsOf(other)).toEqual(["NONE"]);
    expect(other.records).not.toContainEqual(set(BROKER, "", "odradek.balancer.status", null));
  }
  const removal = alter(incrementalAlterConfigs, [["odradek.balancer.status", null]], ["ALTER_CONFIGS"]);
  expect(errorsOf(removal)).toEqual(["CLUSTER_AUTHORIZATION_FAILED"]);
});

test("with ELR, the cluster's min.insync.replicas cannot be removed", () => {
  const result = incremental([["min.insync.replicas", DELETE, null]], { type: BROKER, name: "" });
  expect([errorsOf(result), result.records]).toEqual([["INVALID_CONFIG"], []]);
});

test.each([
  ["1", "2147483647:2001", null, ["2"]],
  ["1", "0:1,2147483647:1", "*", [null]],
  ["1", "2147483647:2001", "0:1,2147483647:2001", []],
  ["3", "2147483647:2001", null, []],
])(
  "with a minimum of %s, changing the throttled replicas from %s to %p restores %j",
  (minimum, list, value, restored) => {
    const name = "leader.replication.throttled.replicas";
    const moving = applyRecords(image, [
      set(TOPIC, "orders", name, list),
      set(TOPIC, "orders", "min.insync.replicas", minimum),
    ]);
    const configs = [{ name, value, configOperation: value === null ? DELETE : SET }];
    const request = { resources: [{ resourceType: TOPIC, resourceName: "orders", configs }], validateOnly: false };
    const { records } = incrementalAlterConfigs({ image: moving, nodeId: 1, isForwarded: true }, request, rules());
    expect(records.filter((each) => each.value.name === "min.insync.replicas").map((each) => each.value.value)).toEqual(
      restored,
    );
  },
);

test.each([
  ["errors.deadletterqueue.topic.name", "dlq.own", "NONE"],
  ["errors.deadletterqueue.topic.name", "dlq.other", "TOPIC_AUTHORIZATION_FAILED"],
  ["errors.deadletterqueue.topic.name", "", "NONE"],
  ["errors.deadletterqueue.copy.record.enable", "true", "TOPIC_AUTHORIZATION_FAILED"],
  ["consumer.session.timeout.ms", "50000", "NONE"],
])("a group's owner, who may write only to dlq.own, sets %s=%s: %s", (name, value, expected) => {
  const view = { image: applyRecords(image, [set(GROUP, "g", "errors.deadletterqueue.topic.name", "dlq.admin")]) };
  const access = { isOpen: false, allows: (_, type, resource) => type === "GROUP" || resource === "dlq.own" };
  const write = (alter, configs) => {
    const request = { resources: [{ resourceType: GROUP, resourceName: "g", configs }], validateOnly: false };
    return errorName(alter(view, request, rules(), access).reply.responses[0].errorCode);
  };
  const kept = { name: "errors.deadletterqueue.topic.name", value: "dlq.admin" };
  expect(write(incrementalAlterConfigs, [{ name, value, configOperation: SET }])).toBe(expected);
  expect(write(alterConfigs, [...(name === kept.name ? [] : [kept]), { name, value }])).toBe(expected);
});
