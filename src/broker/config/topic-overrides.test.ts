import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { configResourceTypes } from "../../../protocol/config-resources.ts";
import { defaultValue, parseValue } from "../../common/config/value.ts";
import { minInsyncOfEach } from "../metadata/candidates.ts";
import { configRules } from "../metadata/controller/config-rules.ts";
import { electionOf } from "../metadata/controller/leader-updates.ts";
import { configKey, configOf, emptyImage } from "../metadata/image.ts";
import { hasTieredTopics } from "../metadata/state-topics.ts";
import { LiveConfig } from "./live.ts";
import { checkOwnTopicChange } from "./own-topics.ts";
import { parseStatic } from "./static.ts";
import { brokerConfigs, groupConfigs, topicConfigs } from "./table.ts";
import { validateTopicConfigs } from "./topic-rules.ts";

const { topic: TOPIC, broker: BROKER, group: GROUP } = configResourceTypes;
const startWith = (...overrides) => parseStatic({ file: null, overrides, workingDirectory: "/work" });
const plain = startWith();

function nodeWith(resourceType, resourceName, name, text, start = plain) {
  const resource = { resourceType, resourceName, values: new Map([[name, text]]) };
  const empty = emptyImage();
  const image = { ...empty, configs: empty.configs.with(configKey(resourceType, resourceName), resource) };
  const live = new LiveConfig(start, { warn() {} });
  live.apply((type, of) => configOf(image, type, of), [resource]);
  return { live, image, rules: configRules(live) };
}

/** A valid value, and another than the default wherever the row allows one. */
function sampleOf(row) {
  const { value, text } = defaultValue(row);
  const others = [!value, "0.25", Number(value) + 1, Number(value) - 1, row.min, "0:1,1:2", "earliest", "50%"];
  const isValid = (each) => {
    try {
      return parseValue(row, each).text !== text;
    } catch {
      return false;
    }
  };
  return [...(row.oneOf ?? []), ...others].map(String).find(isValid) ?? text;
}

/** What Apache's ConfigDef reads as the same value. */
function spellingsOf({ type, distinct }, text) {
  const padded = [` ${text} `, `\t${text}\r\n`, `\x01${text}`];
  if (type === "boolean") return [...padded, text.toUpperCase(), text[0].toUpperCase() + text.slice(1)];
  if (type === "double") return [...padded, `${text}d`, `${text}F`, `+${text}e0`];
  if (type === "list") return [...padded, text.replaceAll(",", " , "), ...(distinct ? [`${text},${text}`] : [])];
  if (["int", "short", "long"].includes(type)) return [...padded, text.replace(/^-?/, (sign) => `${sign || "+"}00`)];
  return padded;
}

const effective = ({ rules, image }) => [...topicConfigs.keys()].map((name) => rules.effective(image, "t", name));
const dynamicRows = [...brokerConfigs.values()].filter(({ dynamic }) => dynamic !== "read-only");

test.each([
  ["topic", TOPIC, "t", [...topicConfigs.values()]],
  ["group", GROUP, "g", [...groupConfigs.values()]],
  ["broker", BROKER, "1", dynamicRows],
  ["cluster", BROKER, "", dynamicRows.filter(({ dynamic }) => dynamic === "cluster-wide")],
])("every dynamic %s setting means the same to brokers and controllers in each spelling", (_, type, resource, rows) => {
  for (const row of rows) {
    const sample = sampleOf(row);
    if (sample === null) continue; // a class, of which none can be loaded
    const seen = (text) => {
      const node = nodeWith(type, resource, row.name, text);
      const { live, image } = node;
      const values = [live, live.topic("t"), live.group("g")].map((level) => level.values.get(row.name));
      return { name: row.name, values, effective: effective(node), minInsync: minInsyncOfEach(image, "t", [1, 2, 3]) };
    };
    const expected = seen(sample);
    for (const text of spellingsOf(row, sample)) expect(seen(text)).toEqual(expected);
  }
});

test.each(["True", " TRUE "])("unclean.leader.election.enable=%j allows the election at every level", (text) => {
  const name = "unclean.leader.election.enable";
  const nodes = [
    nodeWith(TOPIC, "t", name, text),
    nodeWith(BROKER, "", name, text),
    nodeWith(BROKER, "1", name, text),
    nodeWith(TOPIC, "other", name, "false", startWith([name, text])),
  ];
  expect(nodes.map(({ rules, image }) => electionOf(rules, image, "t", {}))).toEqual(Array(4).fill("unclean"));
});

test("the guards of tiered and own topics know every spelling", () => {
  const { live, image } = nodeWith(TOPIC, "t", "remote.storage.enable", " True");
  expect(hasTieredTopics({ ...image, topicsByName: new Map([["t", {}]]) })).toBe(true);
  expect(() => validateTopicConfigs(configOf(image, TOPIC, "t"), new Map(), live.values)).toThrow("disable remote");
  const policy = (text) => new Map([["cleanup.policy", text]]);
  expect(() => checkOwnTopicChange("_schemas", policy("compact, compact"), policy("delete"))).toThrow("must have");
  checkOwnTopicChange("__remote_log_metadata", new Map(), new Map([["retention.ms", "-01"]]));
});

test("no source of the broker or the node compares a text with a boolean's spelling", () => {
  const cwd = join(import.meta.dir, "../..");
  const files = [...new Bun.Glob("{broker,node}/**/*.ts").scanSync({ cwd })].filter((file) => !/test/.test(file));
  expect(files.length).toBeGreaterThan(100);
  const comparison = /[=!]== "(true|false)"|\/(true|false)\/i/;
  expect(files.filter((file) => comparison.test(readFileSync(join(cwd, file), "utf8")))).toEqual([]);
});

test("Apache's in-memory topology plugin is accepted with a warning, and any other class is not", () => {
  const name = "group.streams.topology.description.plugin.class";
  const { notes } = startWith([name, "org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin"]);
  expect(notes.join()).toContain(name);
  expect(() => startWith([name, "com.example.Plugin"])).toThrow("com.example.Plugin");
});
