/**
 * Searches the sources for extensions of Apache Kafka's formats that are not declared (CONTRIBUTING.md says where).
 * compat-tests/apache/extensions/ searches the files of real nodes.
 */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { topicRows } from "../src/broker/config/rows/topic.ts";
import { brokerConfigs, clientMetricsConfigs, groupConfigs, isOwn } from "../src/broker/config/table.ts";
import { ownMetadata } from "../src/broker/metadata/records/own-metadata.ts";
import { CANARY_SETTING, ownTopicSettings } from "../src/broker/metadata/records/setting-copies.ts";
import { isApacheFile } from "../storage/testing/apache-files.ts";
import { allExtensions } from "./docs/extensions.ts";
import { isProductSource, trackedFiles } from "./tidy.ts";

/** Names that are in no format of Apache Kafka. */
const unrelated = new Set([
  ...["odradek-lag-monitor", "odradek-balancer", "odradek-doctor", "odradek-http", "odradek-mirror-"], // client ids
  ...["odradek-", "odradek-purpose", "__odradek_masked", "__odradek_withheld"], // only in HTTP
  "odradek.connect.user.info.", // settings in a node's file
  "odradek-backup.json",
  "odradek-node", // a user
  "__odradek_recovery_point", // a transactional id that is only described
  "odradek-broker", // a znode
]);

const declared = new Set(allExtensions.flatMap(({ name }) => name.split(/[*/:]/)));
const isSetting = (name) =>
  [...brokerConfigs.keys()].some((each) => each === name || (name.endsWith(".") && `${each}.`.startsWith(name)));
const matches = (text, pattern) => Array.from(text.matchAll(pattern), ([all, name]) => name ?? all);

function undeclaredIn(file, source) {
  const text = source.replace(/^\s*(\/?\*|\/\/).*$/gm, "");
  const isStorage = /^(storage|src\/broker)\//.test(file);
  const isNode = isStorage || /^src\/(node|services)\//.test(file);
  const names = [
    ...matches(text, /["`](__odradek[\w.]+)/g),
    ...matches(text, /const \w*(?:MARK|MARK_PREFIX|PROTOCOL_NAME) = "(o[\w.-]+)"/g),
    ...(file.startsWith("src/connect/worker/") ? matches(text, /const \w+ = "(odradek_\w+)"/g) : []),
    ...(isNode ? matches(text, /["`/}](odradek[.-][a-z\d.-]*)/g) : []),
    ...(isStorage ? matches(text, /\bodradek[A-Z]\w+/g) : []),
    ...(isStorage ? matches(text, /const \w*FILE\b[^=\n]*= "(.+)"/g).filter((name) => !isApacheFile(name)) : []),
  ];
  // The servers of a ZooKeeper ensemble have a protocol of their own.
  const codecs = /^(protocol|src\/services\/zookeeper\/quorum)\//.test(file)
    ? []
    : matches(text, /\.openTag\(|OWN_\w+_FROM \+|\bflexibleFrom: \w+,|\bkey: 2\d_?\d{3}\b/g);
  return [...names.filter((name) => !declared.has(name) && !unrelated.has(name) && !isSetting(name)), ...codecs];
}

test("every own file, mark, setting prefix, feature, header, tagged field and API is declared", () => {
  const found = trackedFiles()
    .filter(isProductSource)
    .flatMap((file) => undeclaredIn(file, readFileSync(file, "utf8")).map((name) => `${file}: ${name}`));
  expect(found).toEqual([]);
});

test.each([
  ["storage/log/a.ts", 'disk.open(path + "/odradek.hints")'],
  ["storage/log/a.ts", 'const HINTS_FILE = "hints";'],
  ["src/broker/raft/a.ts", "JSON.stringify({ odradekLease })"],
  ["src/services/a.ts", 'const PREFIX = "odradek.lineage.";'],
  ["src/connect/a.ts", 'const HEADER = "__odradek.origin";'],
  ["src/broker/a.ts", "to.openTag(20_004)"],
  ["src/client/a.ts", "({ key: OWN_KEYS_FROM + 150 })"],
])("an undeclared one in %s is found: %s", (file, source) => expect(undeclaredIn(file, source)).toHaveLength(1));

test("every own setting that Apache Kafka would drop gets a copy", () => {
  const restored = ownMetadata.filter(({ fate }) => fate === "restored").map(({ name }) => name);
  expect(new Set(restored)).toEqual(new Set([...ownTopicSettings, CANARY_SETTING]));
  const withoutCopies = [...topicRows.map(({ name }) => name), ...groupConfigs.keys(), ...clientMetricsConfigs.keys()];
  expect(withoutCopies.filter(isOwn)).toEqual([]);
});
